//! Reads the form of a reassignment, and carries the previewed plan to the request that starts it.

use client::admin::{Assignment, BrokerDescription, PlanFacts, PlanGoal, TopicPartition, plan_reassignment};
use serde::Deserialize;
use std::collections::BTreeSet;

/// The form as the user has filled it in.
#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct PlanForm {
    pub goal: Goal,
    /// Broker IDs with commas between them.
    pub brokers: String,
    /// Topic names with commas between them, or empty for all.
    pub topics: String,
    /// The partition index, for [`Goal::Move`].
    pub partition: String,
    /// Whether the user has asked for a preview.
    pub preview: bool,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Goal {
    #[default]
    Balance,
    Add,
    Drain,
    /// Sets the replicas of one partition.
    Move,
}

/// The planned change of one partition.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Move {
    pub partition: TopicPartition,
    pub from: Vec<i32>,
    pub to: Vec<i32>,
}

impl PlanForm {
    pub fn topics(&self) -> Vec<String> {
        items(&self.topics).map(str::to_owned).collect()
    }

    /// The changes that reach the form's goal. `current` has the partitions of the form's topics.
    pub fn plan(
        &self,
        current: &Assignment,
        brokers: &[BrokerDescription],
        facts: &PlanFacts,
    ) -> Result<Vec<Move>, String> {
        let named = || ids(&self.brokers).ok_or("Enter different broker IDs, such as 1, 2, 3.");
        let planned = |goal| {
            plan_reassignment(current, brokers, facts, &goal)
                .map_err(|why| format!("There is no plan: {why}."))
        };
        let plan = match self.goal {
            Goal::Balance => planned(PlanGoal::Balance)?,
            Goal::Add => planned(PlanGoal::Add(named()?))?,
            Goal::Drain => planned(PlanGoal::Drain(named()?))?,
            Goal::Move => Assignment::from([(self.partition(current)?, registered(named()?, brokers)?)]),
        };
        let moves =
            plan.into_iter().map(|(partition, to)| Move { from: current[&partition].clone(), partition, to });
        Ok(moves.filter(|planned| planned.from != planned.to).collect())
    }

    fn partition(&self, current: &Assignment) -> Result<TopicPartition, String> {
        let [topic] = self.topics().try_into().map_err(|_| "Enter one topic.")?;
        let index = self.partition.trim().parse().map_err(|_| "Enter the partition's number.")?;
        match TopicPartition::new(topic, index) {
            partition if current.contains_key(&partition) => Ok(partition),
            partition => Err(format!("Partition {partition} does not exist.")),
        }
    }
}

impl Move {
    /// The number of replicas that must copy the partition.
    pub fn copies(&self) -> u64 {
        self.to.iter().filter(|id| !self.from.contains(id)).count() as u64
    }
}

fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split([',', ' ']).filter(|item| !item.is_empty())
}

/// Parses a list of one or more different IDs.
fn ids(list: &str) -> Option<Vec<i32>> {
    let ids: Vec<i32> = items(list).map(|id| id.parse().ok()).collect::<Option<_>>()?;
    (!ids.is_empty() && BTreeSet::from_iter(&ids).len() == ids.len()).then_some(ids)
}

fn registered(ids: Vec<i32>, brokers: &[BrokerDescription]) -> Result<Vec<i32>, String> {
    match ids.iter().find(|id| brokers.iter().all(|broker| broker.id != **id)) {
        Some(id) => Err(format!("Broker {id} does not exist.")),
        None => Ok(ids),
    }
}

/// The moves as `topic:partition:1.2:1.3`, with spaces between them.
pub(super) fn encode(moves: &[Move]) -> String {
    let replicas = |ids: &[i32]| ids.iter().map(i32::to_string).collect::<Vec<_>>().join(".");
    let entry = |Move { partition, from, to }: &Move| {
        format!("{}:{}:{}:{}", partition.topic, partition.partition, replicas(from), replicas(to))
    };
    moves.iter().map(entry).collect::<Vec<_>>().join(" ")
}

/// The inverse of [`encode`].
pub(super) fn decode(text: &str) -> Option<Vec<Move>> {
    let replicas = |list: &str| ids(&list.replace('.', ","));
    let entry = |entry: &str| {
        let [topic, partition, from, to] = entry.split(':').collect::<Vec<_>>().try_into().ok()?;
        let partition = TopicPartition::new(topic, partition.parse().ok()?);
        Some(Move { partition, from: replicas(from)?, to: replicas(to)? })
    };
    text.split(' ').map(entry).collect()
}

#[cfg(test)]
#[path = "plan_form_test.rs"]
mod tests;

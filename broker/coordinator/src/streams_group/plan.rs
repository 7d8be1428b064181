//! Applies a topology to the cluster's topics: its tasks, and the internal topics that they need.

use super::messages::{Status, TaskId, internal_topics, topic_names};
use super::topology::{
    PartitionCounts, TASKS_MAX, copartitioned, in_kafka_order, inputs, repartition_counts, validate,
};
use crate::cluster::{ClusterView, TopicMetadata, metadata_hash};
use records::streams_group::{StreamsGroupTopologyValue, TopicInfo};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Maximum number of topics that a status message names.
const NAMES_MAX: usize = 3;

/// Why a group cannot run.
type Problem = (Status, String);

/// What a topology needs, given the cluster's topics.
#[derive(Debug, Default)]
pub(super) struct Plan {
    /// The hash of the topology's topics that exist.
    pub(super) metadata_hash: i64,
    /// The partition counts of those topics.
    pub(super) existing: BTreeMap<Arc<str>, i32>,
    /// The tasks of each subtopology. Empty if a problem prevents counting them.
    pub(super) subtopologies: BTreeMap<Arc<str>, TaskRange>,
    pub(super) task_count: usize,
    /// The internal topics that do not exist, with their partition counts.
    pub(super) missing: Arc<[TopicInfo]>,
    /// While there is a problem, no task is assigned.
    pub(super) problem: Option<Problem>,
}

/// The tasks of one subtopology.
#[derive(Clone, Copy, Debug)]
pub(super) struct TaskRange {
    pub(super) count: i32,
    /// Whether the tasks have changelogs. Only such tasks get standbys.
    pub(super) is_stateful: bool,
}

/// The topics of a topology that exist.
pub(super) fn existing_topics(
    topology: &StreamsGroupTopologyValue,
    cluster: &dyn ClusterView,
) -> Vec<TopicMetadata> {
    let names: BTreeSet<&String> = topic_names(topology).collect();
    names.into_iter().filter_map(|name| cluster.topic(name)).collect()
}

impl Plan {
    /// `record_bytes_max` limits the record of a member that has all tasks.
    pub(super) fn new(
        topology: &StreamsGroupTopologyValue,
        topics: &[TopicMetadata],
        record_bytes_max: usize,
    ) -> Plan {
        let existing = topics.iter().map(|topic| (topic.name.clone(), topic.partitions)).collect();
        let mut plan = Plan { metadata_hash: metadata_hash(topics), existing, ..Plan::default() };
        plan.problem = plan.complete(topology, record_bytes_max).err();
        plan
    }

    pub(super) fn has(&self, task: &TaskId) -> bool {
        self.subtopologies.get(&task.subtopology).is_some_and(|it| (0..it.count).contains(&task.partition))
    }

    pub(super) fn is_stateful(&self, task: &TaskId) -> bool {
        self.subtopologies.get(&task.subtopology).is_some_and(|it| it.is_stateful)
    }

    /// The stateful or the stateless tasks to assign, in ascending order.
    pub(super) fn tasks(&self, stateful: bool) -> Vec<TaskId> {
        let mut tasks = Vec::new();
        for (id, range) in &self.subtopologies {
            if self.problem.is_none() && range.is_stateful == stateful {
                tasks.extend((0..range.count).map(|partition| TaskId { subtopology: id.clone(), partition }));
            }
        }
        tasks
    }

    fn complete(&mut self, topology: &StreamsGroupTopologyValue, bytes_max: usize) -> Result<(), Problem> {
        let sources = topology.subtopologies.iter().flat_map(|it| &it.source_topics).map(String::as_str);
        let absent: BTreeSet<&str> = sources.filter(|name| !self.existing.contains_key(*name)).collect();
        if !absent.is_empty() {
            let message = format!("Source topics {} are missing.", summary(absent.into_iter()));
            return Err((Status::MissingSourceTopics, message));
        }
        validate(topology).map_err(mispartitioned)?;
        let mut wanted = repartition_counts(topology, |topic| self.existing[topic]);
        // The classic protocol may have derived another count. Any count works, unless the topology fixes it
        // or joins the topic with another.
        for topic in topology.subtopologies.iter().flat_map(|it| &it.repartition_source_topics) {
            if let Some(count) = self.existing.get(&*topic.name).filter(|_| topic.partitions == 0) {
                wanted.insert(&topic.name, *count);
            }
        }
        self.copartition(topology, &mut wanted)?;
        let mut subtopologies = BTreeMap::new();
        for it in &topology.subtopologies {
            let count = inputs(it).map(|topic| self.count(topic, &wanted)).max().expect("validated");
            wanted.extend(it.state_changelog_topics.iter().map(|topic| (&*topic.name, count)));
            let range = TaskRange { count, is_stateful: !it.state_changelog_topics.is_empty() };
            subtopologies.insert(Arc::<str>::from(&*it.subtopology_id), range);
        }
        let task_count = subtopologies.values().map(|range| range.count as usize).sum();
        // A task has a partition and an epoch. A subtopology can be in four of the record's lists.
        let bytes = 8 * task_count + 4 * subtopologies.keys().map(|id| id.len() + 16).sum::<usize>();
        if task_count > TASKS_MAX || bytes > bytes_max {
            return Err(mispartitioned(format!(
                "The topology has {task_count} tasks. A group has at most {TASKS_MAX}, which must fit into a \
                 record of {bytes_max} bytes."
            )));
        }
        self.missing = self.missing_topics(topology, &wanted)?;
        (self.subtopologies, self.task_count) = (subtopologies, task_count);
        if self.missing.is_empty() {
            return Ok(());
        }
        let names = summary(self.missing.iter().map(|topic| &*topic.name));
        Err((Status::MissingInternalTopics, format!("Internal topics are missing: {names}")))
    }

    /// The partition count that an input topic has, or will be created with.
    fn count(&self, topic: &str, wanted: &PartitionCounts) -> i32 {
        self.existing.get(topic).copied().unwrap_or_else(|| wanted[topic])
    }

    /// Gives the topics of each copartition group one partition count. Only the repartition topics without a
    /// fixed count can adapt.
    fn copartition<'a>(
        &self,
        topology: &'a StreamsGroupTopologyValue,
        wanted: &mut PartitionCounts<'a>,
    ) -> Result<(), Problem> {
        for it in in_kafka_order(topology) {
            let adaptable = it.repartition_source_topics.iter().filter(|topic| topic.partitions == 0);
            let adaptable: BTreeSet<&str> = adaptable.map(|topic| &*topic.name).collect();
            for group in &it.copartition_groups {
                let topics = copartitioned(it, group).expect("validated").into_iter();
                let counts = topics.map(|topic| (topic, self.count(topic, wanted)));
                let (free, fixed): (Vec<_>, Vec<_>) =
                    counts.partition(|(topic, _)| adaptable.contains(topic));
                if let Some([(a, of_a), (b, of_b)]) = fixed.windows(2).find(|pair| pair[0].1 != pair[1].1) {
                    return Err(mispartitioned(format!(
                        "Topics {a} and {b} must be copartitioned, but have {of_a} and {of_b} partitions."
                    )));
                }
                let largest =
                    free.iter().max_by_key(|(topic, count)| (self.existing.contains_key(*topic), count));
                if let Some(&(_, count)) = fixed.first().or(largest) {
                    wanted.extend(free.iter().map(|(topic, _)| (*topic, count)));
                }
            }
        }
        Ok(())
    }

    fn missing_topics(
        &self,
        topology: &StreamsGroupTopologyValue,
        wanted: &PartitionCounts,
    ) -> Result<Arc<[TopicInfo]>, Problem> {
        let mut missing = BTreeMap::new();
        for topic in topology.subtopologies.iter().flat_map(internal_topics) {
            let (name, partitions) = (&*topic.name, wanted[&*topic.name]);
            match self.existing.get(name) {
                None => drop(missing.insert(name, TopicInfo { partitions, ..topic.clone() })),
                Some(found) if *found != partitions => {
                    let message =
                        format!("Internal topic {name} has {found} partitions, but needs {partitions}.");
                    return Err(mispartitioned(message));
                }
                Some(_) => {}
            }
        }
        Ok(missing.into_values().collect())
    }
}

fn mispartitioned(message: String) -> Problem {
    (Status::IncorrectlyPartitionedTopics, message)
}

/// The first few of a list of topics, and the number of the others, for a message.
pub fn summary<'a>(names: impl ExactSizeIterator<Item = &'a str>) -> String {
    let others = names.len().saturating_sub(NAMES_MAX);
    let first = names.take(NAMES_MAX).collect::<Vec<_>>().join(", ");
    if others == 0 { first } else { format!("{first} and {others} more") }
}

#[cfg(test)]
#[path = "plan_test.rs"]
mod tests;

//! Computes the target assignment: selects the assignor, and prepares its input.

use super::group::{ConsumerGroup, PARTITION_BYTES};
use super::member::regex;
use super::members::Members;
use super::messages::Partitions;
use super::{range, uniform};
use crate::cluster::{ClusterView, TopicMetadata};
use crate::step_context::StepContext;
use model::{PartitionIndex, PartitionKey};
use std::collections::{BTreeMap, BTreeSet};

/// The assignors of Kafka that run on the broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Assignor {
    Uniform,
    Range,
}

/// The input of an assignor. Topics and subscriptions are referred to by their position.
pub(super) struct GroupSpec<'a> {
    pub(super) topics: Vec<TopicMetadata>,
    /// The different sets of topics that members subscribe to, each in ascending order. Most groups have one.
    pub(super) subscriptions: Vec<Vec<usize>>,
    pub(super) members: Vec<MemberSpec<'a>>,
}

pub(super) struct MemberSpec<'a> {
    pub(super) instance: Option<&'a str>,
    pub(super) subscription: usize,
    /// The member's previous target.
    pub(super) previous: &'a Partitions,
}

impl Assignor {
    const ALL: [Assignor; 2] = [Assignor::Uniform, Assignor::Range];

    pub(super) fn name(self) -> &'static str {
        match self {
            Assignor::Uniform => "uniform",
            Assignor::Range => "range",
        }
    }

    /// The assignors in `group.consumer.assignors`, which lists names or Kafka's classes. The first is the
    /// default. Other classes are skipped, and a list of only such classes enables all assignors.
    pub(super) fn enabled(cluster: &dyn ClusterView) -> Vec<Assignor> {
        let find = |entry: &String| {
            let class = entry.strip_prefix("org.apache.kafka.coordinator.group.assignor.");
            let name = class.and_then(|class| class.strip_suffix("Assignor")).unwrap_or(entry);
            Assignor::ALL.into_iter().find(|assignor| assignor.name().eq_ignore_ascii_case(name))
        };
        let listed: Vec<_> =
            cluster.broker_config("group.consumer.assignors").list().iter().filter_map(find).collect();
        if listed.is_empty() { Assignor::ALL.to_vec() } else { listed }
    }

    /// The enabled assignor that most members prefer. The order of the config breaks a tie.
    pub(super) fn preferred(members: &Members, cluster: &dyn ClusterView) -> Assignor {
        let enabled = Assignor::enabled(cluster).into_iter().rev();
        enabled.max_by_key(|assignor| members.assignors.get(assignor.name())).expect("one is enabled")
    }

    /// Returns each member's partitions. Every partition of a subscribed topic goes to one of its
    /// subscribers.
    pub(super) fn assign(self, spec: &GroupSpec<'_>) -> Vec<Partitions> {
        match self {
            Assignor::Uniform => uniform::assign(spec),
            Assignor::Range => range::assign(spec),
        }
    }
}

impl GroupSpec<'_> {
    pub(super) fn key(&self, topic: usize, index: i32) -> PartitionKey {
        PartitionKey { topic: self.topics[topic].id, index: PartitionIndex(index) }
    }

    /// For each topic, the subscriptions that contain it.
    pub(super) fn subscriptions_by_topic(&self) -> Vec<Vec<usize>> {
        let mut by_topic = vec![Vec::new(); self.topics.len()];
        for (subscription, topics) in self.subscriptions.iter().enumerate() {
            topics.iter().for_each(|topic| by_topic[*topic].push(subscription));
        }
        by_topic
    }
}

impl ConsumerGroup {
    /// Computes the targets if the group epoch is ahead of them, at most once per assignment interval.
    pub(super) fn assign_if_due(&mut self, context: &mut StepContext) {
        let is_too_soon =
            self.assigned_at.is_some_and(|at| context.now < at + self.config.assignment_interval);
        if self.assignment_epoch >= self.epoch || is_too_soon {
            return;
        }
        let added = self.partition_count.saturating_sub(self.admitted_count) * PARTITION_BYTES;
        if !context.memory.admits_growth(added, self.members.len()) {
            return;
        }
        self.admitted_count = self.partition_count;
        let targets = Assignor::preferred(&self.members, context.cluster).assign(&self.spec(context.cluster));
        for (id, target) in self.members.ids().into_iter().zip(targets) {
            if target != self.members[&id].target {
                self.members.set_target(&id, target);
                self.write_target(&id, context);
            }
        }
        (self.assignment_epoch, self.assigned_at) = (self.epoch, Some(context.now));
        self.write_assignment_epoch(context.wall.0, context);
    }

    fn spec(&self, cluster: &dyn ClusterView) -> GroupSpec<'_> {
        let topics = self.subscribed_topics(cluster);
        let position = |name: &String| topics.binary_search_by(|topic| (*topic.name).cmp(name)).ok();
        let (mut subscriptions, mut members, mut known) = (Vec::new(), Vec::new(), BTreeMap::new());
        for (_, member) in self.members.iter() {
            let (names, regex) = (&member.metadata.subscribed_topic_names, regex(&member.metadata));
            let subscription = *known.entry((names, regex)).or_insert_with(|| {
                let all: BTreeSet<usize> =
                    names.iter().chain(self.regexes.topics(regex)).filter_map(position).collect();
                subscriptions.push(all.into_iter().collect());
                subscriptions.len() - 1
            });
            let instance = member.metadata.instance_id.as_deref();
            members.push(MemberSpec { instance, subscription, previous: &member.target });
        }
        GroupSpec { topics, subscriptions, members }
    }
}

#[cfg(test)]
#[path = "assignment_prop.rs"]
mod properties;

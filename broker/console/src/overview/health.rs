//! The counts of the overview, and the problems that they show.

use client::admin::{BrokerDescription, TopicDescription};

/// The state of the brokers, and of the topics that the principal may describe.
pub(super) struct Health {
    pub brokers: usize,
    pub offline_brokers: Vec<i32>,
    /// Without the topics that the broker creates for itself, whose names start with `_`.
    pub user_topics: usize,
    pub topics: usize,
    pub partitions: usize,
    pub offline_partitions: usize,
    pub under_replicated: usize,
    pub has_controller: bool,
}

impl Health {
    pub fn of(brokers: &[BrokerDescription], topics: &[TopicDescription], has_controller: bool) -> Health {
        let partitions = || topics.iter().flat_map(|topic| &topic.partitions);
        Health {
            brokers: brokers.len(),
            offline_brokers: brokers
                .iter()
                .filter(|broker| broker.is_fenced)
                .map(|broker| broker.id)
                .collect(),
            user_topics: topics.iter().filter(|topic| !topic.name.starts_with('_')).count(),
            topics: topics.len(),
            partitions: partitions().count(),
            offline_partitions: partitions().filter(|it| it.leader.is_none()).count(),
            under_replicated: partitions().filter(|it| it.in_sync.len() < it.replicas.len()).count(),
            has_controller,
        }
    }

    /// The text and the tone of the page's badge.
    pub fn summary(&self) -> (&'static str, &'static str) {
        if !self.has_controller || self.offline_partitions > 0 {
            ("Unhealthy", "bad")
        } else if !self.offline_brokers.is_empty() || self.under_replicated > 0 {
            ("Degraded", "warn")
        } else {
            ("Healthy", "ok")
        }
    }
}

#[cfg(test)]
#[path = "health_test.rs"]
mod tests;

//! The counts of the overview, and the problems that they show.

use client::admin::{BrokerDescription, DiskState, StorageStatus, TopicDescription};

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
    /// The broker and the path of each offline log directory.
    pub offline_directories: Vec<(i32, String)>,
    pub full_disks: Vec<i32>,
    pub low_disks: Vec<i32>,
    /// The brokers that have not opened the logs of all their replicas, and have no offline directory.
    pub with_logs_not_open: Vec<i32>,
    pub with_corrupt_logs: Vec<i32>,
    /// Each broker that fails to use its object store, with the error.
    pub store_failures: Vec<(i32, String)>,
}

impl Health {
    /// A partition counts as offline if its leader has not opened its log. `topics` omit the replicas that
    /// are being added.
    pub fn of(
        brokers: &[BrokerDescription],
        topics: &[TopicDescription],
        storage: &StorageStatus,
        has_controller: bool,
    ) -> Health {
        let disks =
            |wanted| storage.disks().filter(|(_, state, _)| *state == wanted).map(|it| it.0).collect();
        let leaders_not_open = topics.iter().flat_map(|topic| {
            topic.partitions.iter().zip(topic.topic_partitions()).filter(|(at, name)| {
                let not_open = storage.not_open.get(name);
                at.leader.zip(not_open).is_some_and(|(leader, not_open)| not_open.contains(&leader))
            })
        });
        let has_corrupt_log = |id: &i32| storage.corrupt.keys().any(|(_, broker)| broker == id);
        let has_log_not_open = |id: &i32| {
            !storage.has_offline_directory(*id)
                && storage.not_open.values().any(|brokers| brokers.contains(id))
        };
        let offline = storage.all_directories().filter(|(_, directory)| directory.is_offline);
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
            offline_partitions: partitions().filter(|it| it.leader.is_none()).count()
                + leaders_not_open.count(),
            under_replicated: partitions().filter(|it| it.in_sync.len() < it.replicas.len()).count(),
            has_controller,
            offline_directories: offline
                .map(|(broker, directory)| (broker, directory.path.clone()))
                .collect(),
            full_disks: disks(DiskState::Full),
            low_disks: disks(DiskState::Low),
            with_logs_not_open: brokers.iter().map(|broker| broker.id).filter(has_log_not_open).collect(),
            with_corrupt_logs: brokers.iter().map(|broker| broker.id).filter(has_corrupt_log).collect(),
            store_failures: storage.store_failures.clone().into_iter().collect(),
        }
    }

    /// The text and the tone of the page's badge.
    pub fn summary(&self) -> (&'static str, &'static str) {
        if !self.has_controller || self.offline_partitions > 0 || !self.full_disks.is_empty() {
            ("Unhealthy", "bad")
        } else if !self.offline_brokers.is_empty()
            || !self.offline_directories.is_empty()
            || self.under_replicated > 0
            || !self.with_logs_not_open.is_empty()
            || !self.with_corrupt_logs.is_empty()
            || !self.store_failures.is_empty()
        {
            ("Degraded", "warn")
        } else {
            ("Healthy", "ok")
        }
    }
}

#[cfg(test)]
#[path = "health_test.rs"]
mod tests;

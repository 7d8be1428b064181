//! Finds the disks that are full and the replicas whose logs are corrupt or not open, from DescribeLogDirs.

use super::{Admin, LogDirDescription, LogDirDescriptions, TopicDescription, TopicPartition};
use balancer::DiskState;
use futures_util::future::BoxFuture;
use model::time::Duration;
use protocol::messages::describe_corrupt_logs::{DescribeCorruptLogsRequest, obstacle};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The time that a broker gets to open the log of a new replica.
const OPENING_TIMEOUT: Duration = Duration::from_millis(500);

/// What the brokers report about their disks and logs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StorageStatus {
    /// The log directories of the registered brokers, including the fenced ones.
    pub directories: LogDirDescriptions,
    /// The brokers that have a replica of a partition and have not opened its log.
    pub not_open: BTreeMap<TopicPartition, Vec<i32>>,
    /// The open logs that are known to be corrupt, by partition and broker.
    pub corrupt: BTreeMap<(TopicPartition, i32), RepairState>,
    /// The error of each broker that fails to use its object store.
    pub store_failures: BTreeMap<i32, String>,
    /// Why the schema registry of a broker cannot use `_schemas`.
    pub registry_failure: Option<String>,
}

/// The state of the repair of an open log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RepairState {
    /// It needs no operator.
    Running,
    /// The disk has no space for the new files.
    NoSpace,
    /// No running replica has a usable copy.
    NoCopy,
    /// The partition has no other replica.
    OnlyReplica,
    /// Reads keep failing with an error that is no sign of damage.
    NoAccess,
}

impl RepairState {
    /// Its name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            RepairState::Running => "running",
            RepairState::NoSpace => "no_space",
            RepairState::NoCopy => "no_copy",
            RepairState::OnlyReplica => "only_replica",
            RepairState::NoAccess => "no_access",
        }
    }

    /// A description, with the operator's next step.
    pub fn advice(self) -> &'static str {
        match self {
            RepairState::Running => "the broker is repairing it",
            RepairState::NoAccess => "reads keep failing; check the permissions of the files, and the mount",
            RepairState::NoSpace => "the repair waits for disk space; free some on that broker",
            RepairState::NoCopy => {
                "no running replica has a usable copy; start all replicas, restore the file, or run `tidemark log salvage`"
            }
            RepairState::OnlyReplica => {
                "it is the only replica; stop the node, and restore the file or run `tidemark log salvage`"
            }
        }
    }
}

impl StorageStatus {
    /// The state and the usable bytes of the fullest disk of each broker that reported one.
    pub fn disks(&self) -> impl Iterator<Item = (i32, DiskState, u64)> + '_ {
        self.directories.iter().filter_map(|(broker, directories)| {
            let disks =
                directories.iter().flatten().filter_map(|it| Some((it.disk_state()?, it.usable_bytes?)));
            disks
                .max_by_key(|(state, usable)| (*state, Reverse(*usable)))
                .map(|(state, usable)| (*broker, state, usable))
        })
    }

    /// Each directory that a broker has reported, with the broker's ID.
    pub fn all_directories(&self) -> impl Iterator<Item = (i32, &LogDirDescription)> {
        self.directories.iter().flat_map(|(broker, own)| own.iter().flatten().map(move |it| (*broker, it)))
    }

    /// Whether a broker has reported more than one directory.
    pub fn has_several_directories(&self, broker: i32) -> bool {
        matches!(self.directories.get(&broker), Some(Ok(own)) if own.len() > 1)
    }

    /// Whether a broker has an offline directory. The replicas in it count as not open.
    pub fn has_offline_directory(&self, broker: i32) -> bool {
        matches!(self.directories.get(&broker), Some(Ok(own)) if own.iter().any(|it| it.is_offline))
    }

    /// Whether no directory is offline or full, all logs are open and intact, and no object store or
    /// registry fails.
    pub fn is_healthy(&self) -> bool {
        self.not_open.is_empty()
            && self.corrupt.is_empty()
            && self.store_failures.is_empty()
            && self.registry_failure.is_none()
            && self.all_directories().all(|(_, directory)| !directory.is_offline)
            && self.disks().all(|(_, state, _)| state != DiskState::Full)
    }
}

impl Admin {
    /// Completes the `live` brokers' directories with those of the fenced brokers, which get `fenced_timeout`
    /// to respond, and finds the replicas of `topics` that a live broker has not opened.
    pub fn storage_status<'a>(
        &'a mut self,
        topics: &'a [TopicDescription],
        live: LogDirDescriptions,
        fenced_timeout: Duration,
    ) -> BoxFuture<'a, StorageStatus> {
        Box::pin(async move {
            let mut not_open = replicas_without_log(topics, &live);
            if !not_open.is_empty() {
                // A topic may have been created, moved or deleted between the two requests.
                self.runtime.sleep_until(self.runtime.now() + OPENING_TIMEOUT).await;
                if let (Ok(directories), Ok(topics)) =
                    (self.describe_log_dirs(None).await, self.topics().await)
                {
                    let again = replicas_without_log(&topics, &directories);
                    not_open.retain(|replica| again.contains(replica));
                }
            }
            let mut status = StorageStatus::default();
            for (partition, broker) in not_open {
                status.not_open.entry(partition).or_default().push(broker);
            }
            // A broker that does not respond to DescribeLogDirs already has an error in `live`.
            let brokers = Vec::from_iter(live.iter().filter(|(_, it)| it.is_ok()).map(|(broker, _)| *broker));
            let requests =
                brokers.iter().map(|it| (*it, DescribeCorruptLogsRequest::of(Vec::new()))).collect();
            let responses = self.call_brokers(requests).await;
            let mut responses = Vec::from_iter(brokers.into_iter().zip(responses));
            status.directories = self.fenced_log_dirs(None, fenced_timeout).await;
            // A broker that is fenced for a full disk may also lack the space for a repair.
            if status.directories.values().any(Result::is_ok) {
                let (mut fenced, request) =
                    (self.fenced_endpoints().await, DescribeCorruptLogsRequest::of(Vec::new()));
                fenced.retain(|broker, _| matches!(status.directories.get(broker), Some(Ok(_))));
                responses.extend(self.call_endpoints(fenced, &request, fenced_timeout).await);
            }
            for (broker, response) in responses {
                let Ok(response) = response else { continue };
                if !response.store_failure.is_empty() {
                    status.store_failures.insert(broker, response.store_failure);
                }
                if !response.registry_failure.is_empty() {
                    status.registry_failure = Some(response.registry_failure);
                }
                for log in response.corrupt_logs {
                    let state = match log.obstacle {
                        obstacle::NO_SPACE => RepairState::NoSpace,
                        obstacle::NO_COPY => RepairState::NoCopy,
                        obstacle::NO_ACCESS => RepairState::NoAccess,
                        obstacle::ONLY_REPLICA => RepairState::OnlyReplica,
                        _ => RepairState::Running,
                    };
                    status
                        .corrupt
                        .insert((TopicPartition::new(&log.topic, log.partition_index), broker), state);
                }
            }
            status.directories.extend(live);
            status
        })
    }
}

/// The replicas that the metadata assigns to a broker that has responded without their logs.
fn replicas_without_log(
    topics: &[TopicDescription],
    directories: &LogDirDescriptions,
) -> BTreeSet<(TopicPartition, i32)> {
    let mut open = BTreeSet::new();
    for (broker, directories) in directories {
        for log in directories.iter().flatten().flat_map(|directory| &directory.replicas) {
            open.insert((log.partition.topic.as_str(), log.partition.partition, *broker));
        }
    }
    let mut missing = BTreeSet::new();
    for (topic, at) in topics.iter().flat_map(|topic| topic.partitions.iter().map(move |at| (topic, at))) {
        for broker in at.replicas.iter().filter(|broker| matches!(directories.get(broker), Some(Ok(_)))) {
            if !open.contains(&(topic.name.as_str(), at.index, *broker)) {
                missing.insert((TopicPartition::new(&topic.name, at.index), *broker));
            }
        }
    }
    missing
}

#[cfg(test)]
#[path = "disks_test.rs"]
mod tests;

//! Describes the log directories of brokers, and moves replicas between the directories of one broker.

use super::routing::{KEYS_PER_REQUEST, by_topic};
use super::{
    Admin, AdminError, ConfigChange, ConfigResource, CopyProgress, DiskState, ReplicaLog, TopicDescription,
    TopicPartition, check, copy_headroom,
};
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::describe_log_dirs::{
    DescribableLogDirTopic, DescribeLogDirsRequest, DescribeLogDirsResponse,
};
use std::collections::BTreeMap;

/// The broker config that limits the moves between its directories.
const RATE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";

/// A log directory of one broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogDirDescription {
    /// The directory's absolute path.
    pub path: String,
    /// Whether the broker has reported an error for it. It then has no sizes and no replicas.
    pub is_offline: bool,
    /// Whether it is in `cordoned.log.dirs`, so that it gets no new replicas.
    pub is_cordoned: bool,
    /// The size of its file system.
    pub total_bytes: Option<u64>,
    /// The bytes of its file system that records may still use.
    pub usable_bytes: Option<u64>,
    /// The current replicas, sorted.
    pub replicas: Vec<ReplicaLog>,
    /// The unfinished copies of the replicas that are moving here, sorted.
    pub future_replicas: Vec<ReplicaLog>,
}

/// The log directories of each broker.
pub type LogDirDescriptions = BTreeMap<i32, Result<Vec<LogDirDescription>, AdminError>>;

/// A directory for each of some replicas, by partition and broker.
pub type DirectoryAssignment = BTreeMap<(TopicPartition, i32), String>;

/// A result for each of some replicas, by partition and broker.
pub type PerReplica = BTreeMap<(TopicPartition, i32), Result<(), AdminError>>;

/// A replica that is moving between two directories of its broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirectoryMove {
    /// The partition.
    pub partition: TopicPartition,
    /// The broker ID.
    pub broker: i32,
    /// The directory of the current replica, unless its log is not open.
    pub from: Option<String>,
    /// The directory of the future replica.
    pub to: String,
    /// The sizes of the future and of the current replica.
    pub progress: CopyProgress,
    /// Whether the rest of the copy exceeds the space that the target has for copies.
    pub lacks_space: bool,
}

impl LogDirDescription {
    /// The state of its disk, if the broker reported the sizes.
    pub fn disk_state(&self) -> Option<DiskState> {
        Some(DiskState::of(self.total_bytes?, self.usable_bytes?))
    }

    /// The size of all its logs, including the future replicas.
    pub fn stored_bytes(&self) -> u64 {
        self.replicas.iter().chain(&self.future_replicas).map(|log| log.bytes).sum()
    }

    /// The bytes that copies of replicas may use, if the broker reported the sizes.
    pub fn room(&self) -> Option<u64> {
        Some(self.usable_bytes?.saturating_sub(copy_headroom(self.total_bytes?)))
    }

    /// The current replica of a partition, if it is in this directory.
    pub fn replica(&self, at: &TopicPartition) -> Option<&ReplicaLog> {
        self.replicas.binary_search_by(|log| log.partition.cmp(at)).ok().map(|found| &self.replicas[found])
    }
}

impl DirectoryMove {
    /// The moves of all brokers that have responded, sorted by broker and partition.
    pub fn all(directories: &LogDirDescriptions) -> Vec<DirectoryMove> {
        let of_broker = |(broker, own): (&i32, &Result<Vec<_>, _>)| {
            DirectoryMove::of_broker(*broker, own.as_deref().unwrap_or_default())
        };
        directories.iter().flat_map(of_broker).collect()
    }

    /// The moves between the `directories` of one broker, sorted by partition.
    pub fn of_broker(broker: i32, directories: &[LogDirDescription]) -> Vec<DirectoryMove> {
        let mut moves = Vec::new();
        for target in directories {
            for future in &target.future_replicas {
                let current = directories.iter().find_map(|it| Some((it, it.replica(&future.partition)?)));
                let total_bytes = current.map_or(future.bytes, |(_, log)| log.bytes);
                let copied_bytes = future.bytes.min(total_bytes);
                moves.push(DirectoryMove {
                    partition: future.partition.clone(),
                    broker,
                    from: current.map(|(source, _)| source.path.clone()),
                    to: target.path.clone(),
                    progress: CopyProgress { copied_bytes, total_bytes },
                    lacks_space: target.room().is_some_and(|room| total_bytes - copied_bytes > room),
                });
            }
        }
        moves.sort_by(|a, b| a.partition.cmp(&b.partition));
        moves
    }

    /// The partition and the broker.
    pub fn replica(&self) -> (TopicPartition, i32) {
        (self.partition.clone(), self.broker)
    }
}

impl Admin {
    /// The log directories of each live broker, with the replicas of one topic or of all topics.
    pub fn describe_log_dirs<'a>(
        &'a mut self,
        topic: Option<&'a TopicDescription>,
    ) -> BoxFuture<'a, Result<LogDirDescriptions, AdminError>> {
        Box::pin(async move { self.log_dirs_of(topic.map(all_partitions)).await })
    }

    /// Like [`Admin::describe_log_dirs`], for the fenced brokers. One with a full disk still responds. Each
    /// gets `timeout` for its connection and for its response.
    pub fn fenced_log_dirs<'a>(
        &'a mut self,
        topic: Option<&'a TopicDescription>,
        timeout: Duration,
    ) -> BoxFuture<'a, LogDirDescriptions> {
        Box::pin(async move {
            let endpoints = self.fenced_endpoints().await;
            let request = DescribeLogDirsRequest { topics: topic.map(all_partitions) };
            descriptions(self.call_endpoints(endpoints, &request, timeout).await)
        })
    }

    /// The log directories of some brokers, with all their replicas.
    pub async fn log_dirs_of_brokers(&mut self, brokers: &[i32]) -> LogDirDescriptions {
        let requests = brokers.iter().map(|id| (*id, DescribeLogDirsRequest { topics: None })).collect();
        descriptions(brokers.iter().copied().zip(self.call_brokers(requests).await))
    }

    pub(crate) async fn log_dirs_of(
        &mut self,
        topics: Option<Vec<DescribableLogDirTopic>>,
    ) -> Result<LogDirDescriptions, AdminError> {
        Ok(descriptions(self.call_all_brokers(&DescribeLogDirsRequest { topics }).await?))
    }

    /// Starts to move replicas to the given directories. A move to the current directory cancels a move. The
    /// client repeats the request for a replica that its broker has not created yet.
    pub async fn move_to_directories(&mut self, plan: &DirectoryAssignment) -> PerReplica {
        let (mut pending, mut results, mut retries) = (plan.clone(), PerReplica::new(), self.retries());
        loop {
            results.extend(self.alter_replica_log_dirs(&pending).await);
            let not_yet = Some(ErrorCode::ReplicaNotAvailable);
            pending
                .retain(|replica, _| results[replica].as_ref().is_err_and(|error| error.code() == not_yet));
            if pending.is_empty() || !retries.wait_for_next(&self.runtime).await {
                return results;
            }
        }
    }

    /// Sends AlterReplicaLogDirs once. A broker that lacks a replica returns REPLICA_NOT_AVAILABLE, and
    /// creates it in that directory if a reassignment adds it.
    pub async fn alter_replica_log_dirs(&mut self, plan: &DirectoryAssignment) -> PerReplica {
        let mut by_target: BTreeMap<(i32, &String), Vec<&TopicPartition>> = BTreeMap::new();
        for ((at, broker), path) in plan {
            by_target.entry((*broker, path)).or_default().push(at);
        }
        let (mut batches, mut requests) = (Vec::new(), Vec::new());
        for ((broker, path), partitions) in &by_target {
            for batch in partitions.chunks(KEYS_PER_REQUEST) {
                let topic = |name, partitions| AlterReplicaLogDirTopic { name, partitions };
                let topics = by_topic(batch.iter().copied(), |at| at.partition, topic);
                let dirs = vec![AlterReplicaLogDir { path: (*path).clone(), topics }];
                batches.push((*broker, batch));
                requests.push((*broker, AlterReplicaLogDirsRequest { dirs }));
            }
        }
        let mut results = PerReplica::new();
        for ((broker, batch), response) in batches.into_iter().zip(self.call_brokers(requests).await) {
            let mut codes = BTreeMap::new();
            for topic in response.iter().flat_map(|response| &response.results) {
                let key = |index| TopicPartition::new(&topic.topic_name, index);
                codes.extend(topic.partitions.iter().map(|at| (key(at.partition_index), at.error_code)));
            }
            for at in batch {
                let result = match (&response, codes.get(*at)) {
                    (Err(error), _) => Err(error.clone()),
                    (Ok(_), None) => Err(AdminError::omitted()),
                    (Ok(_), Some(code)) => check(*code, None),
                };
                results.insert(((*at).clone(), broker), result);
            }
        }
        results
    }

    /// The limit for moves between a broker's directories, if it is a dynamic config of that broker.
    pub async fn directory_throttle(&mut self, broker: i32) -> Result<Option<u64>, AdminError> {
        let resource = ConfigResource::Broker(broker);
        let configs = self.describe_configs(&resource).await?;
        let own = configs.into_iter().find(|it| it.name == RATE && it.is_set_on(&resource));
        Ok(own.and_then(|config| config.value?.parse().ok()))
    }

    /// Sets or deletes that limit.
    pub async fn set_directory_throttle(&mut self, broker: i32, rate: Option<u64>) -> Result<(), AdminError> {
        let change = match rate {
            Some(rate) => ConfigChange::Set(RATE.to_owned(), rate.min(i64::MAX.unsigned_abs()).to_string()),
            None => ConfigChange::Delete(RATE.to_owned()),
        };
        self.alter_configs(&ConfigResource::Broker(broker), &[change], false).await
    }
}

fn all_partitions(topic: &TopicDescription) -> Vec<DescribableLogDirTopic> {
    let partitions = topic.partitions.iter().map(|partition| partition.index).collect();
    vec![DescribableLogDirTopic { topic: topic.name.clone(), partitions }]
}

fn descriptions(
    responses: impl IntoIterator<Item = (i32, Result<DescribeLogDirsResponse, AdminError>)>,
) -> LogDirDescriptions {
    responses.into_iter().map(|(broker, response)| (broker, response.and_then(parse))).collect_by_insert()
}

fn parse(response: DescribeLogDirsResponse) -> Result<Vec<LogDirDescription>, AdminError> {
    check(response.error_code, None)?;
    let mut directories = Vec::new();
    for result in response.results {
        let is_offline = result.error_code != 0;
        let size = |bytes: i64| u64::try_from(bytes).ok().filter(|_| !is_offline);
        let mut directory = LogDirDescription {
            path: result.log_dir,
            is_offline,
            is_cordoned: result.is_cordoned,
            total_bytes: size(result.total_bytes),
            usable_bytes: size(result.usable_bytes),
            ..LogDirDescription::default()
        };
        for topic in result.topics {
            for log in topic.partitions {
                let logs =
                    if log.is_future_key { &mut directory.future_replicas } else { &mut directory.replicas };
                logs.push(ReplicaLog {
                    partition: TopicPartition::new(&topic.name, log.partition_index),
                    bytes: log.partition_size.max(0).unsigned_abs(),
                    offset_lag: log.offset_lag,
                });
            }
        }
        for logs in [&mut directory.replicas, &mut directory.future_replicas] {
            logs.sort_unstable_by(|a, b| a.partition.cmp(&b.partition));
        }
        directories.push(directory);
    }
    Ok(directories)
}

#[cfg(test)]
#[path = "directories_test.rs"]
mod tests;

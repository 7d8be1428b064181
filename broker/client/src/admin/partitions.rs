//! Adds partitions, lists their offsets and deletes their records.

use super::routing::{Batched, Parsed, by_topic};
use super::topics::description;
use super::{Admin, AdminError, TopicDescription, check};
use futures_util::future::BoxFuture;
use model::{CollectByInsert, Uuid};
use protocol::ErrorCode;
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsResponse, DeleteRecordsTopic,
};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
};
use protocol::messages::metadata::MetadataRequestTopic;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// A partition, identified by its topic's name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TopicPartition {
    /// The topic name.
    pub topic: String,
    /// The partition index.
    pub partition: i32,
}

impl TopicPartition {
    /// Names a partition.
    pub fn new(topic: impl Into<String>, partition: i32) -> TopicPartition {
        TopicPartition { topic: topic.into(), partition }
    }
}

impl fmt::Display for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}

/// One result for each partition of a call.
pub type PerPartition<T> = BTreeMap<TopicPartition, Result<T, AdminError>>;

/// The offset that [`Admin::list_offsets`] looks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetSpec {
    /// The log start offset.
    Earliest,
    /// The high watermark.
    Latest,
    /// The last stable offset.
    LastStable,
    /// The record with the highest timestamp.
    MaxTimestamp,
    /// The first record at or after a time, in milliseconds since the Unix epoch.
    Timestamp(i64),
}

/// An offset that a leader has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListedOffset {
    /// The offset.
    pub offset: i64,
    /// The record's timestamp, if the search was by time.
    pub timestamp_ms: Option<i64>,
}

/// The offsets that a consumer can read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OffsetRange {
    /// The log start offset.
    pub start: i64,
    /// The high watermark. It is not below `start`.
    pub end: i64,
}

/// A result for each topic.
type PerTopic<T> = BTreeMap<String, Result<T, AdminError>>;

impl Admin {
    /// Describes several topics with one request.
    pub fn topics_named<'a>(
        &'a mut self,
        names: &'a [String],
    ) -> BoxFuture<'a, Result<PerTopic<TopicDescription>, AdminError>> {
        Box::pin(async move {
            let topic =
                |name: &String| MetadataRequestTopic { topic_id: Uuid::ZERO, name: Some(name.clone()) };
            let requested = names.iter().map(topic).collect();
            let topics = self.metadata(Some(requested), false).await?.topics.into_iter();
            Ok(topics.filter_map(|topic| Some((topic.name.clone()?, description(topic)))).collect_by_insert())
        })
    }

    /// Raises a topic's partition count to `total`.
    pub fn add_partitions<'a>(
        &'a mut self,
        topic: &'a str,
        total: i32,
    ) -> BoxFuture<'a, Result<(), AdminError>> {
        Box::pin(async move {
            let request = CreatePartitionsRequest {
                topics: vec![CreatePartitionsTopic {
                    name: topic.to_owned(),
                    count: total,
                    assignments: None,
                }],
                timeout_ms: self.timeout_ms(),
                validate_only: false,
            };
            let (response, was_repeated) = self
                .call_controller(&request, |response| {
                    response.results.first().map_or(0, |topic| topic.error_code)
                })
                .await?;
            let result = response.results.into_iter().next().ok_or_else(AdminError::omitted)?;
            if was_repeated
                && ErrorCode::from_code(result.error_code) == ErrorCode::InvalidPartitions
                && usize::try_from(total) == Ok(self.topic(topic).await?.partitions.len())
            {
                return Ok(());
            }
            check(result.error_code, result.error_message)
        })
    }

    /// Looks up one offset in each partition. The result is `None` if no record matches a search by time.
    pub fn list_offsets<'a>(
        &'a mut self,
        partitions: &'a [TopicPartition],
        spec: OffsetSpec,
    ) -> BoxFuture<'a, Result<PerPartition<Option<ListedOffset>>, AdminError>> {
        Box::pin(async move {
            self.list_offsets_in(partitions.iter().cloned().collect_by_insert(), None, spec).await
        })
    }

    /// Like [`Admin::list_offsets`], with the topics that the caller has just described, sorted by name.
    pub(super) async fn list_offsets_in(
        &mut self,
        partitions: BTreeSet<TopicPartition>,
        known: Option<&[TopicDescription]>,
        spec: OffsetSpec,
    ) -> Result<PerPartition<Option<ListedOffset>>, AdminError> {
        let timestamp = match spec {
            OffsetSpec::Latest | OffsetSpec::LastStable => -1,
            OffsetSpec::Earliest => -2,
            OffsetSpec::MaxTimestamp => -3,
            OffsetSpec::Timestamp(ms) => ms.max(0),
        };
        self.list_offsets_at(partitions, known, timestamp, spec == OffsetSpec::LastStable).await
    }

    /// Like [`Admin::list_offsets_in`], with the request's own value for `timestamp`.
    pub(super) async fn list_offsets_at(
        &mut self,
        partitions: BTreeSet<TopicPartition>,
        known: Option<&[TopicDescription]>,
        timestamp: i64,
        is_read_committed: bool,
    ) -> Result<PerPartition<Option<ListedOffset>>, AdminError> {
        let timeout_ms = self.timeout_ms();
        let build = |partitions: &[TopicPartition]| ListOffsetsRequest {
            replica_id: -1,
            isolation_level: i8::from(is_read_committed),
            topics: by_topic(
                partitions,
                |at| ListOffsetsPartition { partition_index: at.partition, timestamp, ..Default::default() },
                |name, partitions| ListOffsetsTopic { name, partitions },
            ),
            timeout_ms,
        };
        let call = Batched { newest_version: i16::MAX, build: &build, parse: &listed_offsets };
        self.call_leaders(partitions, known, &call).await
    }

    /// The log end offsets of the leaders, which include the records that are not committed yet. A consumer
    /// gets them only as the end of the current leader epoch.
    pub(super) async fn log_ends(
        &mut self,
        name: &str,
        indexes: &[i32],
    ) -> Result<PerPartition<i64>, AdminError> {
        let topic = self.topic(name).await?;
        let requested = |at: &TopicPartition| {
            let epoch = topic.partition(at.partition).map_or(-1, |partition| partition.leader_epoch);
            OffsetForLeaderPartition {
                partition: at.partition,
                current_leader_epoch: epoch,
                leader_epoch: epoch,
            }
        };
        let build = |partitions: &[TopicPartition]| OffsetForLeaderEpochRequest {
            replica_id: -1,
            topics: by_topic(partitions, requested, |topic, partitions| OffsetForLeaderTopic {
                topic,
                partitions,
            }),
        };
        let partitions = indexes.iter().map(|index| TopicPartition::new(name, *index)).collect_by_insert();
        let call = Batched { newest_version: i16::MAX, build: &build, parse: &epoch_ends };
        self.call_leaders(partitions, Some(std::slice::from_ref(&topic)), &call).await
    }

    /// The log start offset and the high watermark of each partition.
    pub fn offset_ranges<'a>(
        &'a mut self,
        partitions: &'a [TopicPartition],
    ) -> BoxFuture<'a, Result<PerPartition<OffsetRange>, AdminError>> {
        Box::pin(async move {
            let starts = self.list_offsets(partitions, OffsetSpec::Earliest).await?;
            let ends = self.list_offsets(partitions, OffsetSpec::Latest).await?;
            let offset = |listed: Result<Option<ListedOffset>, AdminError>| {
                listed?.map(|listed| listed.offset).ok_or_else(AdminError::omitted)
            };
            // Both maps have the same keys.
            let ranges = starts.into_iter().zip(ends.into_values()).map(|((partition, start), end)| {
                let range =
                    offset(start).and_then(|start| Ok(OffsetRange { start, end: offset(end)?.max(start) }));
                (partition, range)
            });
            Ok(ranges.collect_by_insert())
        })
    }

    /// Deletes each partition's records before an offset, or all records for -1. Returns the new log start
    /// offsets.
    pub async fn delete_records(
        &mut self,
        before: &BTreeMap<TopicPartition, i64>,
    ) -> Result<PerPartition<i64>, AdminError> {
        // The leader responds at its timeout, which must come before the client's.
        let timeout_ms = self.timeout_ms() / 2;
        let build = |partitions: &[TopicPartition]| DeleteRecordsRequest {
            topics: by_topic(
                partitions,
                |at| DeleteRecordsPartition { partition_index: at.partition, offset: before[at] },
                |name, partitions| DeleteRecordsTopic { name, partitions },
            ),
            timeout_ms,
        };
        let call = Batched { newest_version: i16::MAX, build: &build, parse: &log_start_offsets };
        self.call_leaders(before.keys().cloned().collect_by_insert(), None, &call).await
    }
}

fn listed_offsets(response: ListOffsetsResponse) -> Parsed<TopicPartition, Option<ListedOffset>> {
    let mut parsed = Vec::new();
    for topic in response.topics {
        for at in topic.partitions {
            let timestamp_ms = (at.timestamp >= 0).then_some(at.timestamp);
            let listed = (at.offset >= 0).then_some(ListedOffset { offset: at.offset, timestamp_ms });
            let partition = TopicPartition::new(&topic.name, at.partition_index);
            parsed.push((partition, check(at.error_code, None).map(|()| listed)));
        }
    }
    parsed
}

fn epoch_ends(response: OffsetForLeaderEpochResponse) -> Parsed<TopicPartition, i64> {
    let mut parsed = Vec::new();
    for topic in response.topics {
        for at in topic.partitions {
            let end = Some(at.end_offset).filter(|end| *end >= 0).ok_or_else(AdminError::omitted);
            parsed
                .push((TopicPartition::new(&topic.topic, at.partition), check(at.error_code, None).and(end)));
        }
    }
    parsed
}

fn log_start_offsets(response: DeleteRecordsResponse) -> Parsed<TopicPartition, i64> {
    let mut parsed = Vec::new();
    for topic in response.topics {
        for at in topic.partitions {
            let partition = TopicPartition::new(&topic.name, at.partition_index);
            parsed.push((partition, check(at.error_code, None).map(|()| at.low_watermark)));
        }
    }
    parsed
}

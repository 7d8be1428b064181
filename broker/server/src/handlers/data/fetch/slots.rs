//! The partitions of one fetch: resolves and authorizes them, and queries their shards.

use super::session::{REPORT_ONLY, TopicName};
use crate::context::Context;
use crate::handlers::common::{RequestContext, denial, find_topic};
use crate::security::Access;
use controller::Topic;
use model::security::AclOperation;
use model::{BrokerEpoch, BrokerId, LeaderEpoch, Offset, PartitionIndex, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::fetch::FetchPartition;
use shard::messages::Message;
use shard::messages::fetch::{Fetch, FetchPart, Fetched, PartitionRead, ReplicaFetch, ServingReplicas};
use shard::watchers::Watcher;
use std::sync::Arc;
use tokio::sync::oneshot;

/// The first version that identifies topics by ID.
const IDS_FROM: i16 = 13;

/// What the client of a fetch may read.
pub(super) enum Readable {
    /// The client is a follower.
    Everything,
    /// The client is a consumer, and may read the topics on which it has Read.
    Topics(Access),
    /// The client claims to be a follower, but lacks ClusterAction.
    Nothing,
}

impl Readable {
    fn denies(&self, known: Option<&Arc<Topic>>, name: &str, by_id: bool) -> bool {
        match self {
            Readable::Everything => false,
            Readable::Topics(access) => {
                denial::is_topic_denied(access, AclOperation::Read, known, name, by_id)
            }
            Readable::Nothing => true,
        }
    }

    /// Replaces the result of each slot that the client may no longer read.
    pub(super) fn withhold_denied(
        &self,
        context: &Context,
        slots: &[FetchSlot],
        found: &mut [Result<PartitionRead, ErrorCode>],
    ) {
        let image = context.image();
        for (slot, found) in slots.iter().zip(found) {
            let Ok(part) = &slot.part else { continue };
            match image.topic(part.partition.topic) {
                Some(topic) if !self.denies(Some(topic), &topic.name, false) => {}
                Some(_) => *found = Err(ErrorCode::TopicAuthorizationFailed),
                // A deleted topic has no name to authorize.
                None => *found = Err(ErrorCode::UnknownTopicOrPartition),
            }
        }
    }
}

/// How a fetch reads each of its partitions.
#[derive(Clone, Copy)]
pub(super) struct ReadOptions {
    /// The follower's ID and broker epoch. `None` for a consumer.
    pub(super) follower: Option<(BrokerId, Option<BrokerEpoch>)>,
    pub(super) served_by: ServingReplicas,
    pub(super) read_committed: bool,
}

/// One requested partition. Slots are in the order in which they are served.
pub(super) struct FetchSlot {
    pub(super) topic: TopicName,
    pub(super) index: i32,
    /// The query for the partition's shard, or the error if the partition is unknown or denied.
    pub(super) part: Result<FetchPart, ErrorCode>,
    /// The replication throttle that its bytes count against.
    pub(super) throttled: Option<crate::quotas::Limit>,
}

/// The records of one partition that a delayed fetch has read from disk, counted and dropped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct CountedRead {
    pub(super) bytes: usize,
    /// One past the last record counted, if there was one.
    pub(super) to: Option<Offset>,
}

impl CountedRead {
    /// The rest of `part` after the counted records. The earlier read has already checked the logs for
    /// divergence.
    pub(super) fn remainder(self, part: FetchPart) -> FetchPart {
        let (from, last) = self.to.map_or((part.from, part.last), |to| (to, LeaderEpoch::UNKNOWN));
        FetchPart { from, last, bytes_max: part.bytes_max.saturating_sub(self.bytes), ..part }
    }
}

/// Resolves the requested partitions against the metadata image, and appends them to `slots`.
pub(super) fn add_slots(
    context: &Context,
    request_ctx: &RequestContext,
    readable: &Readable,
    ReadOptions { follower, served_by, read_committed }: ReadOptions,
    requested: impl ExactSizeIterator<Item = (TopicName, FetchPartition)>,
    slots: &mut Vec<FetchSlot>,
) {
    let image = context.image();
    // As in Kafka, every negative epoch means none.
    let epoch = |epoch| LeaderEpoch(epoch).max(LeaderEpoch::UNKNOWN);
    slots.reserve(requested.len());
    let (by_id, mut is_denied, first) = (request_ctx.version >= IDS_FROM, false, slots.len());
    for (topic, partition) in requested {
        let known = find_topic(&image, &topic.name, topic.id);
        // Consecutive partitions of a topic share one decision.
        if slots[first..].last().is_none_or(|last| last.topic != topic) {
            is_denied = readable.denies(known, &topic.name, by_id);
        }
        let index = PartitionIndex(partition.partition);
        let part = match known {
            _ if is_denied => Err(ErrorCode::TopicAuthorizationFailed),
            Some(topic) if topic.partitions.contains_key(&index) => Ok(FetchPart {
                slot: slots.len(),
                partition: PartitionKey { topic: topic.id, index },
                epoch: epoch(partition.current_leader_epoch),
                from: Offset(partition.fetch_offset),
                last: epoch(partition.last_fetched_epoch),
                bytes_max: usize::try_from(partition.partition_max_bytes).unwrap_or(0),
                replica: follower.map(|(id, broker)| ReplicaFetch {
                    id,
                    broker,
                    start: Offset(partition.log_start_offset),
                    durable: (partition.durable_offset >= 0).then_some(Offset(partition.durable_offset)),
                    is_report: partition.partition_max_bytes == REPORT_ONLY,
                    throttled: false,
                }),
                served_by,
                read_committed,
            }),
            None if by_id => Err(ErrorCode::UnknownTopicId),
            _ => Err(ErrorCode::UnknownTopicOrPartition),
        };
        slots.push(FetchSlot { topic, index: index.0, part, throttled: None });
    }
}

/// Queries the shards for the records after those already `counted`. Returns one result for each slot.
pub(super) async fn query_shards(
    context: &Context,
    slots: &[FetchSlot],
    counted: &[CountedRead],
    mut watchers: Vec<(usize, Watcher)>,
    bytes_max: usize,
) -> Vec<Result<PartitionRead, ErrorCode>> {
    let mut by_shard: Vec<(Vec<FetchPart>, Vec<_>)> = Vec::new();
    by_shard.resize_with(context.shards.count(), Default::default);
    watchers.sort_unstable_by_key(|(slot, _)| std::cmp::Reverse(*slot));
    for part in slots.iter().filter_map(|slot| slot.part.as_ref().ok()) {
        let (parts, own) = &mut by_shard[context.shards.shard_of(part.partition)];
        own.extend(
            watchers.pop_if(|(slot, _)| *slot == part.slot).map(|(_, watcher)| (parts.len(), watcher)),
        );
        parts.push(counted.get(part.slot).copied().unwrap_or_default().remainder(*part));
    }
    let mut receivers = Vec::new();
    for (shard, (parts, watchers)) in
        by_shard.into_iter().enumerate().filter(|(_, (parts, _))| !parts.is_empty())
    {
        let (reply, receiver) = oneshot::channel();
        context.shards.send(shard, Message::Fetch(Fetch { parts, watchers, bytes_max, reply })).await;
        receivers.push(receiver);
    }
    // The slots of a stopped shard keep this error.
    let mut found: Vec<Result<PartitionRead, ErrorCode>> =
        slots.iter().map(|slot| Err(slot.part.err().unwrap_or(ErrorCode::KafkaStorageError))).collect();
    for receiver in receivers {
        for Fetched { slot, result } in receiver.await.unwrap_or_default() {
            found[slot] = result;
        }
    }
    found
}

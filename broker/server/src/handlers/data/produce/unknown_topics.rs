//! Keeps an idempotent producer's batches in order while this broker learns of their topic.
//!
//! Each request for an unknown topic waits for the metadata. So the first batch may be rejected, and the
//! topic may appear while the pipelined second one waits. The leader accepts any first batch of an unknown
//! producer, and would then reject every retry of the real first batch. The shard's sequence gate cannot
//! prevent this, because the shard has no partition yet.

use model::time::Duration;
use model::{Instant, ProducerId, Uuid};
use protocol::ErrorCode;
use records::batch::{BatchHeader, crc32c};
use std::collections::BTreeMap;

/// Time after a rejection in which the batches that were pipelined behind it arrive.
const PIPELINED_WITHIN: Duration = Duration::from_secs(2);
/// Maximum number of rejections that one connection remembers. Further ones are not tracked.
const REJECTIONS_MAX: usize = 1000;

/// The batches of one connection that were rejected because their partition was unknown.
#[derive(Default)]
pub(super) struct UnknownTopics(BTreeMap<Key, Rejected>);

/// A hash of the topic, the partition index, the producer and its epoch. A collision costs one retry.
type Key = (u32, i32, ProducerId, i16);

struct Rejected {
    /// The lowest base sequence.
    first: i32,
    until: Instant,
}

/// A partition as a request identifies it.
#[derive(Clone, Copy)]
pub(super) struct RequestedPartition<'a> {
    pub(super) name: &'a str,
    pub(super) id: Uuid,
    pub(super) index: i32,
}

impl UnknownTopics {
    /// Records that `batch` was rejected with `code`.
    pub(super) fn rejected(
        &mut self,
        partition: RequestedPartition,
        batch: &[u8],
        code: ErrorCode,
        now: Instant,
    ) {
        if !matches!(code, ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId) {
            return;
        }
        let Some((key, sequence)) = identify(partition, batch) else { return };
        if self.0.len() < REJECTIONS_MAX || self.0.contains_key(&key) {
            let first = self.0.get(&key).map_or(sequence, |earlier| earlier.first.min(sequence));
            self.0.insert(key, Rejected { first, until: now + PIPELINED_WITHIN });
        }
    }

    /// Rejects a batch that must be retried after an earlier one.
    pub(super) fn check(&mut self, partition: RequestedPartition, batch: &[u8]) -> Result<(), ErrorCode> {
        if self.0.is_empty() {
            return Ok(());
        }
        let Some((key, sequence)) = identify(partition, batch) else { return Ok(()) };
        if self.0.get(&key).is_some_and(|rejected| sequence > rejected.first) {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        self.0.remove(&key);
        Ok(())
    }

    /// Drops the expired rejections.
    pub(super) fn expire(&mut self, now: Instant) {
        self.0.retain(|_, rejected| now < rejected.until);
    }
}

/// The key and the base sequence of an idempotent producer's batch.
fn identify(partition: RequestedPartition, batch: &[u8]) -> Option<(Key, i32)> {
    let header = BatchHeader::parse(batch).ok().filter(BatchHeader::has_producer_id)?;
    let topic = crc32c(partition.name.as_bytes()) ^ crc32c(&partition.id.0);
    Some(((topic, partition.index, header.producer_id, header.producer_epoch), header.base_sequence))
}

#[cfg(test)]
#[path = "unknown_topics_test.rs"]
mod tests;

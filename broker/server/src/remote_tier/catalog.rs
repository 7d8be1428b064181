//! The remote segments that this broker has read from `__remote_log_metadata`.

use bytes::Bytes;
use client::producer::murmur2;
use model::{Offset, PartitionIndex, PartitionKey, TopicId};
use records::batch::{BatchError, BatchHeader, check_crc, records, split};
use records::remote_log::RemoteLogRecord;
use std::collections::{BTreeMap, BTreeSet};
use tiering::{InvalidRecord, RemoteLogs, partitioning_key};
use tracing::{debug, warn};

/// The topic that lists the remote segments of all partitions.
pub const METADATA_TOPIC: &str = "__remote_log_metadata";

/// A broker reads only the partitions of the topic that it needs, and keeps all of their segments.
#[derive(Default)]
pub struct Catalog {
    /// The topic's ID and its number of partitions, once it exists.
    topic: Option<(TopicId, usize)>,
    /// The next offset to read from each of its partitions.
    positions: BTreeMap<PartitionIndex, Offset>,
    /// The partitions that have been read to their end at least once.
    loaded: BTreeSet<PartitionIndex>,
    pub logs: RemoteLogs,
}

impl Catalog {
    /// Forgets everything if the topic has been replaced.
    pub fn set_topic(&mut self, id: TopicId, partitions: usize) {
        if self.topic != Some((id, partitions)) {
            *self = Catalog { topic: Some((id, partitions)), ..Catalog::default() };
        }
    }

    /// The partition of the topic that has the records about `key`.
    pub fn partition_for(&self, key: PartitionKey) -> Option<PartitionKey> {
        let (topic, partitions) = self.topic?;
        let index = (murmur2(&partitioning_key(key)) as usize).checked_rem(partitions)?;
        Some(PartitionKey { topic, index: PartitionIndex(index as i32) })
    }

    /// Whether the segments of `key` are known, although perhaps not the latest ones.
    pub fn knows(&self, key: PartitionKey) -> bool {
        self.partition_for(key).is_some_and(|it| self.loaded.contains(&it.index))
    }

    /// `None` for a partition of a former topic.
    pub fn position(&self, partition: PartitionKey) -> Option<Offset> {
        self.topic.filter(|(id, _)| *id == partition.topic)?;
        Some(self.positions.get(&partition.index).copied().unwrap_or_default())
    }

    /// Continues at the log start offset of a partition whose first records have been deleted.
    pub fn skip_to(&mut self, partition: PartitionKey, start: Offset) {
        if self.position(partition).is_some_and(|position| position < start) {
            self.positions.insert(partition.index, start);
        }
    }

    /// Replays the batches of a fetch from the position. Returns whether the partition is read up to `end`.
    pub fn replay(
        &mut self,
        partition: PartitionKey,
        batches: Bytes,
        end: Offset,
    ) -> Result<bool, BatchError> {
        let Some(mut position) = self.position(partition) else { return Ok(false) };
        // A response can end within a batch.
        for batch in split(batches).map_while(Result::ok) {
            let header = check_crc(&batch).and(BatchHeader::parse(&batch))?;
            let all = records(&batch).collect::<Result<Vec<_>, _>>()?;
            for record in all.into_iter().filter(|it| it.offset >= position && !header.is_control()) {
                let decoded = RemoteLogRecord::decode(record.value.unwrap_or_default());
                match decoded.map_or(Err(InvalidRecord::Malformed), |it| self.logs.replay(&it)) {
                    Ok(()) => {}
                    Err(InvalidRecord::Malformed) => {
                        warn!(partition = %partition.index, offset = %record.offset, "skipping a malformed record of {METADATA_TOPIC}");
                    }
                    Err(error) => debug!(%error, "a record of {METADATA_TOPIC} has no effect"),
                }
            }
            position = position.max(header.next_offset());
            self.positions.insert(partition.index, position);
        }
        self.loaded.extend((position >= end).then_some(partition.index));
        Ok(position >= end)
    }
}

#[cfg(test)]
#[path = "catalog_test.rs"]
mod tests;

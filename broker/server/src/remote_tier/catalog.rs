//! The remote segments that this broker has read from `__remote_log_metadata`.

use bytes::Bytes;
use client::producer::murmur2;
use model::{Offset, PartitionIndex, PartitionKey, TopicId, Uuid};
use records::batch::{BatchError, BatchHeader, Record, check_crc, records, split};
use records::remote_log::RemoteLogRecord;
use std::collections::{BTreeMap, BTreeSet};
use tiering::{InvalidRecord, Lineage, RemoteLogs, SegmentState, partitioning_key};
use tracing::{debug, warn};

/// The topic that lists the remote segments of all partitions.
pub const METADATA_TOPIC: &str = model::REMOTE_LOG_METADATA_TOPIC;

/// A broker reads only the partitions of the topic that it needs, and keeps all of their segments.
#[derive(Default)]
pub struct Catalog {
    /// The topic's ID and its number of partitions, once it exists.
    topic: Option<(TopicId, usize)>,
    /// The next offset to read from each of its partitions.
    positions: BTreeMap<PartitionIndex, Offset>,
    /// The CRC of the batch that ends at each position.
    last_crcs: BTreeMap<PartitionIndex, u32>,
    /// Grows whenever the topic turns out to have lost records.
    pub losses: u64,
    /// The partitions that have been read to their end at least once.
    loaded: BTreeSet<PartitionIndex>,
    pub logs: RemoteLogs,
    /// The tokens in the topic's first partition.
    pub lineage: Lineage,
}

impl Catalog {
    /// Forgets everything if the topic has been replaced.
    pub fn set_topic(&mut self, id: TopicId, partitions: usize) {
        if self.topic != Some((id, partitions)) {
            *self = Catalog { topic: Some((id, partitions)), losses: self.losses + 1, ..Catalog::default() };
        }
    }

    /// The partition of the topic that has the records about `key`.
    pub fn partition_for(&self, key: PartitionKey) -> Option<PartitionKey> {
        partition_in(self.topic?, key)
    }

    /// Whether the segments of `key` are known, although perhaps not the latest ones.
    pub fn knows(&self, key: PartitionKey) -> bool {
        self.partition_for(key).is_some_and(|it| self.is_loaded(it))
    }

    /// Whether a partition of the topic has been read to its end at least once.
    pub fn is_loaded(&self, partition: PartitionKey) -> bool {
        self.loaded.contains(&partition.index)
    }

    /// `None` for a partition of a former topic.
    pub fn position(&self, partition: PartitionKey) -> Option<Offset> {
        self.topic.filter(|(id, _)| *id == partition.topic)?;
        Some(self.positions.get(&partition.index).copied().unwrap_or_default())
    }

    /// The CRC of the last batch that was read. A partition that lacks this batch has been truncated, even
    /// if it has grown again since.
    pub fn last_crc(&self, partition: PartitionKey) -> Option<u32> {
        self.position(partition).and(self.last_crcs.get(&partition.index).copied())
    }

    /// Forgets the records of a partition that has lost some, and continues at its log start offset. So the
    /// leaders notice which segments they have to list again.
    pub fn start_again(&mut self, partition: PartitionKey, start: Offset) {
        let Some(topic) = self.topic.filter(|(id, _)| *id == partition.topic) else { return };
        self.logs.forget(|key| partition_in(topic, key) == Some(partition));
        if partition.index == PartitionIndex(0) {
            self.lineage = Lineage::default();
        }
        self.positions.insert(partition.index, start);
        self.last_crcs.remove(&partition.index);
        self.loaded.remove(&partition.index);
        self.losses += 1;
    }

    /// Replays a fetch from the position. Returns whether the partition is read up to `end`.
    pub fn replay(&mut self, partition: PartitionKey, fetched: &Decoded, end: Offset) -> bool {
        let Some(mut position) = self.position(partition) else { return false };
        for (offset, record) in fetched.records.iter().filter(|(offset, _)| *offset >= position) {
            record.iter().for_each(|it| self.lineage.replay(it));
            match record.as_ref().map_or(Err(InvalidRecord::Malformed), |it| self.logs.replay(it)) {
                Ok(()) => {}
                Err(InvalidRecord::Malformed) => {
                    warn!(partition = %partition.index, %offset, "skipping a malformed record of {METADATA_TOPIC}");
                }
                Err(error) => debug!(%error, "a record of {METADATA_TOPIC} has no effect"),
            }
        }
        if let Some((_, crc)) = fetched.batches.last().filter(|_| fetched.next > position) {
            self.last_crcs.insert(partition.index, *crc);
        }
        position = position.max(fetched.next);
        self.positions.insert(partition.index, position);
        self.loaded.extend((position >= end).then_some(partition.index));
        position >= end
    }
}

fn partition_in((topic, partitions): (TopicId, usize), key: PartitionKey) -> Option<PartitionKey> {
    let index = (murmur2(&partitioning_key(key)) as usize).checked_rem(partitions)?;
    Some(PartitionKey { topic, index: PartitionIndex(index as i32) })
}

/// The records of one fetch. Decoding takes longer than the replay, and needs no lock.
#[derive(Default)]
pub struct Decoded {
    /// Each with its offset, and `None` if it is malformed.
    records: Vec<(Offset, Option<RemoteLogRecord>)>,
    /// The end and the CRC of each whole batch.
    pub batches: Vec<(Offset, u32)>,
    /// The offset after the last whole batch.
    pub next: Offset,
}

impl Decoded {
    pub fn new(batches: Bytes) -> Result<Decoded, BatchError> {
        let mut decoded = Decoded::default();
        // A response can end within a batch.
        for batch in split(batches).map_while(Result::ok) {
            let header = check_crc(&batch).and(BatchHeader::parse(&batch))?;
            for record in records(&batch).filter(|_| !header.is_control()) {
                let Record { offset, value, .. } = record?;
                decoded.records.push((offset, RemoteLogRecord::decode(value.unwrap_or_default()).ok()));
            }
            decoded.batches.push((header.next_offset(), header.crc));
            decoded.next = decoded.next.max(header.next_offset());
        }
        Ok(decoded)
    }

    /// The segments whose copies these records start.
    pub fn started(&self) -> impl Iterator<Item = Uuid> {
        self.records.iter().filter_map(|(_, record)| match record {
            Some(RemoteLogRecord::Segment(record)) => Some(record.remote_log_segment_id.id),
            _ => None,
        })
    }

    /// The segments whose deletion these records finish.
    pub fn deleted(&self) -> impl Iterator<Item = Uuid> {
        self.records.iter().filter_map(|(_, record)| {
            let Some(RemoteLogRecord::Update(record)) = record else { return None };
            let is_deleted = record.remote_log_segment_state == SegmentState::DeleteFinished as i8;
            is_deleted.then_some(record.remote_log_segment_id.id)
        })
    }
}

#[cfg(test)]
#[path = "catalog_test.rs"]
mod tests;

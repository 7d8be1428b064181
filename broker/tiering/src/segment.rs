//! One attempt to copy a segment to the store, and the records that change its state.

use bytes::Bytes;
use model::{BrokerId, EpochEnd, EpochStart, LeaderEpoch, Offset, PartitionKey, Timestamp, Uuid};
use records::remote_log::{
    RemoteLogRecord, RemoteLogSegmentIdEntry, RemoteLogSegmentMetadataRecord,
    RemoteLogSegmentMetadataUpdateRecord, RemotePartitionDeleteMetadataRecord, SegmentLeaderEpochEntry,
    TopicIdPartitionEntry,
};
use std::ops::Range;
use std::sync::Arc;

/// The state of a partition whose segments have all been deleted.
pub(crate) const PARTITION_DELETE_FINISHED: i8 = 2;

/// A partition with its topic's name, which the records and the objects' keys contain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicPartition {
    pub name: Arc<str>,
    pub key: PartitionKey,
}

impl TopicPartition {
    /// The record that ends the deletion of a deleted topic's partition.
    pub fn deleted(&self, by: Author) -> RemoteLogRecord {
        RemoteLogRecord::PartitionDelete(RemotePartitionDeleteMetadataRecord {
            topic_id_partition: self.entry(),
            broker_id: by.broker.0,
            event_timestamp_ms: by.now.0,
            remote_partition_delete_state: PARTITION_DELETE_FINISHED,
        })
    }

    /// A record that changes nothing, because no segment has this `id`. A broker that has read it back knows
    /// every record that was committed before.
    pub fn barrier(&self, id: Uuid, by: Author) -> RemoteLogRecord {
        self.update(id, None, SegmentState::DeleteFinished, by)
    }

    pub(crate) fn update(
        &self,
        id: Uuid,
        custom: Option<&[u8]>,
        state: SegmentState,
        by: Author,
    ) -> RemoteLogRecord {
        RemoteLogRecord::Update(RemoteLogSegmentMetadataUpdateRecord {
            remote_log_segment_id: RemoteLogSegmentIdEntry { topic_id_partition: self.entry(), id },
            broker_id: by.broker.0,
            event_timestamp_ms: by.now.0,
            custom_metadata: custom.map(Bytes::copy_from_slice),
            remote_log_segment_state: state as i8,
        })
    }

    fn entry(&self) -> TopicIdPartitionEntry {
        TopicIdPartitionEntry {
            name: self.name.to_string(),
            id: self.key.topic.0,
            partition: self.key.index.0,
        }
    }
}

/// The bytes whose hash selects a partition's partition of `__remote_log_metadata`: Java's `Objects.hash` of
/// the topic ID's low half, its high half and the index.
pub fn partitioning_key(PartitionKey { topic, index }: PartitionKey) -> [u8; 4] {
    let id = u128::from_be_bytes(topic.0.0);
    let [low, high] = [id as u64, (id >> 64) as u64].map(|half| (half ^ (half >> 32)) as i32);
    [low, high, index.0]
        .into_iter()
        .fold(1i32, |hash, it| hash.wrapping_mul(31).wrapping_add(it))
        .to_be_bytes()
}

/// The broker that writes a record, and its wall clock.
#[derive(Clone, Copy, Debug)]
pub struct Author {
    pub broker: BrokerId,
    pub now: Timestamp,
}

/// The states, with Kafka's numbers. Only a finished copy may be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SegmentState {
    CopyStarted = 0,
    CopyFinished = 1,
    DeleteStarted = 2,
    DeleteFinished = 3,
}

impl SegmentState {
    pub(crate) fn from_code(code: i8) -> Option<SegmentState> {
        use SegmentState::*;
        [CopyStarted, CopyFinished, DeleteStarted, DeleteFinished].into_iter().find(|it| *it as i8 == code)
    }

    pub(crate) fn may_become(self, next: SegmentState) -> bool {
        use SegmentState::*;
        matches!(
            (self, next),
            (CopyStarted | CopyFinished, CopyFinished | DeleteStarted)
                | (DeleteStarted, DeleteStarted | DeleteFinished)
        )
    }
}

/// A segment in the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteSegment {
    /// Each attempt has a new ID, so no object is ever overwritten with other content.
    pub id: Uuid,
    pub start: Offset,
    /// The base offset of the next segment.
    pub end: Offset,
    pub max_timestamp: Timestamp,
    pub bytes: u32,
    /// The start of each leader epoch that has offsets in the segment. There is at least one.
    pub epochs: Box<[EpochStart]>,
    /// False if its transaction index is known to be empty.
    pub may_have_aborts: bool,
    /// Kafka's custom metadata. Tidemark stores the manifest's checksum there.
    pub custom: Option<Box<[u8]>>,
    pub state: SegmentState,
}

impl RemoteSegment {
    /// The record that must be committed before the first object is written.
    pub fn started(&self, partition: &TopicPartition, by: Author) -> RemoteLogRecord {
        let epoch =
            |it: &EpochStart| SegmentLeaderEpochEntry { leader_epoch: it.epoch.0, offset: it.start.0 };
        RemoteLogRecord::Segment(RemoteLogSegmentMetadataRecord {
            remote_log_segment_id: RemoteLogSegmentIdEntry {
                topic_id_partition: partition.entry(),
                id: self.id,
            },
            start_offset: self.start.0,
            end_offset: self.end.0 - 1,
            broker_id: by.broker.0,
            max_timestamp_ms: self.max_timestamp.0,
            event_timestamp_ms: by.now.0,
            segment_leader_epochs: self.epochs.iter().map(epoch).collect(),
            segment_size_in_bytes: i32::try_from(self.bytes).expect("a segment is less than 2 GiB"),
            custom_metadata: None,
            remote_log_segment_state: SegmentState::CopyStarted as i8,
            txn_index_empty: !self.may_have_aborts,
        })
    }

    /// The record that gives the segment a later state.
    pub fn changed(&self, partition: &TopicPartition, state: SegmentState, by: Author) -> RemoteLogRecord {
        partition.update(self.id, self.custom.as_deref(), state, by)
    }

    /// The epoch of the segment's last offset, and its end.
    pub fn last_epoch(&self) -> EpochEnd {
        EpochEnd { epoch: self.epochs[self.epochs.len() - 1].epoch, end: self.end }
    }

    /// The leader epoch of an offset, if the segment's metadata has it.
    pub fn epoch_at(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.epochs.iter().rfind(|it| it.start <= offset).map(|it| it.epoch)
    }

    /// `None` if the record's values are impossible.
    pub(crate) fn from_record(record: &RemoteLogSegmentMetadataRecord) -> Option<RemoteSegment> {
        let (start, end) = (Offset(record.start_offset), Offset(record.end_offset.checked_add(1)?));
        let epoch = |it: &SegmentLeaderEpochEntry| EpochStart {
            epoch: LeaderEpoch(it.leader_epoch),
            start: Offset(it.offset),
        };
        // Kafka writes the epochs in the order of a hash map, and includes those without records.
        let mut all = Vec::from_iter(record.segment_leader_epochs.iter().map(epoch));
        all.sort();
        let is_ordered = all.is_sorted_by(|a, b| a.epoch < b.epoch && a.start <= b.start);
        let used = epoch_ranges(&all, end).filter(|(_, range)| range.start.max(start) < range.end);
        let epochs: Box<[_]> =
            used.map(|(epoch, range)| EpochStart { epoch, start: range.start.max(start) }).collect();
        (is_ordered && start >= Offset::ZERO && !epochs.is_empty()).then_some(RemoteSegment {
            id: record.remote_log_segment_id.id,
            start,
            end,
            max_timestamp: Timestamp(record.max_timestamp_ms),
            bytes: u32::try_from(record.segment_size_in_bytes).ok()?,
            epochs,
            may_have_aborts: !record.txn_index_empty,
            custom: record.custom_metadata.as_deref().map(Box::from),
            state: SegmentState::CopyStarted,
        })
    }
}

/// The offsets of each epoch in a log or a segment that ends at `end`.
pub(crate) fn epoch_ranges(
    epochs: &[EpochStart],
    end: Offset,
) -> impl Iterator<Item = (LeaderEpoch, Range<Offset>)> {
    let ends = epochs.iter().skip(1).map(move |next| next.start.min(end)).chain([end]);
    epochs.iter().zip(ends).map(|(it, end)| (it.epoch, it.start..end))
}

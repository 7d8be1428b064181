//! What the other checkers and the fault injector ask the model.

use super::partition::Partition;
use super::{Harm, Records};
use crate::checkers::TopicPartition;
use crate::history::Value;
use model::time::Duration;
use model::{BrokerId, Offset, PartitionIndex, PartitionKey};
use records::batch::BatchHeader;
use std::ops::Range;

/// A workload's record that a `read_committed` consumer may get.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Visible {
    pub(crate) offset: i64,
    pub(crate) value: Value,
    /// Whether no replica may lack it.
    pub(crate) is_kept: bool,
}

impl Records {
    pub(super) fn keys_of(&self, (topic, index): &TopicPartition) -> impl Iterator<Item = PartitionKey> {
        self.ids
            .get(topic)
            .into_iter()
            .flatten()
            .map(|&topic| PartitionKey { topic, index: PartitionIndex(*index) })
    }

    /// The partition of each topic that has had this name.
    fn named(&self, tp: &TopicPartition) -> impl Iterator<Item = &Partition> {
        self.keys_of(tp).filter_map(|key| self.partitions.get(&key))
    }

    /// The offset below which all records may be deleted.
    pub(crate) fn deleted_below(&self, tp: &TopicPartition) -> Offset {
        self.named(tp)
            .map(|it| it.deleted_below)
            .chain(self.requested_starts.get(tp).copied())
            .max()
            .unwrap_or_default()
    }

    /// The offsets that have never lost a committed record, and that no broker may have deleted.
    pub(crate) fn kept_offsets(&self, tp: &TopicPartition) -> Range<i64> {
        self.deleted_below(tp).0
            ..self.named(tp).filter_map(|it| it.lost_from).min().map_or(i64::MAX, |it| it.0)
    }

    /// The offset below which a leader has not known the producers of the records, so that it could not
    /// recognize their retries.
    pub(crate) fn forgotten_below(&self, tp: &TopicPartition) -> i64 {
        self.named(tp).map(|it| it.forgotten_below.0).max().unwrap_or(0)
    }

    /// Whether a replica or the bucket may have committed records that the leader lacks.
    pub(crate) fn may_have_diverged(&self, key: PartitionKey) -> bool {
        self.partitions.get(&key).is_none_or(Partition::may_have_diverged)
    }

    /// The end of the log that every later leader must have.
    pub(crate) fn committed_end(&self, key: PartitionKey) -> Offset {
        self.partitions.get(&key).map_or(Offset::ZERO, |it| it.written.end(it.committed))
    }

    pub(crate) fn is_committed(&self, key: PartitionKey, header: &BatchHeader) -> bool {
        let written = self.partitions.get(&key).map(|it| &it.written);
        let batch = written.and_then(|it| it.find(header.next_offset(), header.leader_epoch, header.crc));
        batch.is_some_and(|it| it.header().crc == header.crc && it.committed_at.is_some())
    }

    /// Whether a fault has changed what a replica had fsynced, and the replica may not have recovered.
    pub(crate) fn has_lost_files(&self, broker: BrokerId, key: PartitionKey) -> bool {
        self.partitions
            .get(&key)
            .and_then(|it| it.replicas.get(&broker))
            .is_some_and(|it| it.has_lost_files())
    }

    /// The committed records at these offsets that are in no open or aborted transaction.
    pub(crate) fn visible(&self, tp: &TopicPartition, offsets: Range<i64>) -> Vec<Visible> {
        let (Some(partition), mut visible) = (self.named(tp).last(), Vec::new()) else { return Vec::new() };
        let batches = partition.written.batches(partition.committed, Offset(offsets.start));
        let batches = batches.take_while(|it| it.base().0 < offsets.end);
        for batch in batches.filter(|it| partition.written.outcome(it) == Some(true)) {
            for record in batch.contents.records.iter().filter(|it| offsets.contains(&it.offset.0)) {
                let is_kept = record.offset >= partition.deleted_below
                    && !partition.may_lack(batch, record, &self.verdicts);
                visible.extend(record.value.map(|value| Visible { offset: record.offset.0, value, is_kept }));
            }
        }
        visible
    }

    /// Whether every committed record keeps an intact copy if a replica suffers this harm. With `also_later`,
    /// that includes the records that the partition commits afterwards.
    pub fn survives(&self, broker: BrokerId, key: PartitionKey, harm: &Harm, also_later: bool) -> bool {
        self.partitions.get(&key).is_some_and(|it| it.survives(broker, harm, also_later))
    }

    /// The partitions that have a replica on this broker and a written batch, by the names of their
    /// directories.
    pub fn logs_of(&self, broker: BrokerId) -> impl Iterator<Item = (&str, PartitionKey)> {
        let is_own =
            move |it: &Partition| it.assigned.contains(&broker) && it.written.last(it.committed).is_some();
        self.partitions.iter().filter(move |(_, it)| is_own(it)).map(|(key, it)| (&it.name[..], *key))
    }

    /// `delete.retention.ms`, if the partition's topic has been compacted.
    pub fn tombstone_retention(&self, key: PartitionKey) -> Option<Duration> {
        self.partitions.get(&key).filter(|it| it.policy.is_compacted).map(|it| it.policy.tombstone_retention)
    }

    /// Whether the cluster has a topic of its own.
    pub fn has_internal_topics(&self) -> bool {
        self.ids.keys().any(|name| name.starts_with('_'))
    }
}

//! A group's pending offsets: those of transactions that have no marker in the log yet.
//!
//! Among the offsets of a partition that take effect, the last one in the log wins, in whatever order the
//! markers arrive. That is the record that compaction keeps, so a compacted log loads to the same state.

use model::ProducerId;
use records::group::OffsetCommitValue;
use std::collections::BTreeMap;

/// The pending offsets of one group.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PendingOffsets {
    /// By topic and partition, in log order. Invariant: nothing is empty, and a partition has at most one
    /// offset for each producer.
    by_topic: BTreeMap<String, BTreeMap<i32, Vec<PendingOffset>>>,
}

#[derive(Clone, Debug, PartialEq)]
struct PendingOffset {
    producer: ProducerId,
    value: OffsetCommitValue,
    /// A later record of the partition has taken effect, so this one never will.
    superseded: bool,
}

impl PendingOffsets {
    /// Adds an offset, in place of the producer's earlier one for the partition.
    pub(crate) fn add(
        &mut self,
        producer: ProducerId,
        topic: &str,
        partition: i32,
        value: OffsetCommitValue,
    ) {
        let offsets = self.by_topic.entry(topic.to_owned()).or_default().entry(partition).or_default();
        offsets.retain(|offset| offset.producer != producer);
        offsets.push(PendingOffset { producer, value, superseded: false });
    }

    /// Records that an offset was committed outside a transaction. The partition's offsets remain pending.
    pub(crate) fn supersede(&mut self, topic: &str, partition: i32) {
        for offset in self.offsets_mut(topic, partition).into_iter().flatten() {
            offset.superseded = true;
        }
    }

    /// Removes the producer's offset for a partition, because its transaction has ended. Returns the offset
    /// if it takes effect.
    pub(crate) fn end(
        &mut self,
        producer: ProducerId,
        topic: &str,
        partition: i32,
        commits: bool,
    ) -> Option<OffsetCommitValue> {
        let offsets = self.offsets_mut(topic, partition)?;
        let at = offsets.iter().position(|offset| offset.producer == producer)?;
        let ended = offsets.remove(at);
        let takes_effect = commits && !ended.superseded;
        if takes_effect {
            offsets[..at].iter_mut().for_each(|earlier| earlier.superseded = true);
        }
        if offsets.is_empty() {
            self.remove(topic, partition);
        }
        takes_effect.then_some(ended.value)
    }

    /// Removes the offsets of all producers for a partition.
    pub(crate) fn remove(&mut self, topic: &str, partition: i32) {
        let Some(partitions) = self.by_topic.get_mut(topic) else { return };
        partitions.remove(&partition);
        if partitions.is_empty() {
            self.by_topic.remove(topic);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_topic.is_empty()
    }

    /// Whether the partition has a pending offset.
    pub(crate) fn contains(&self, topic: &str, partition: i32) -> bool {
        self.of(topic, partition).next().is_some()
    }

    /// The pending offsets of a partition.
    pub(crate) fn of(&self, topic: &str, partition: i32) -> impl Iterator<Item = &OffsetCommitValue> {
        let offsets = self.by_topic.get(topic).and_then(|partitions| partitions.get(&partition));
        offsets.into_iter().flatten().map(|offset| &offset.value)
    }

    /// The partitions that have a pending offset.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = (&str, i32)> {
        let topics = self.by_topic.iter();
        topics.flat_map(|(topic, partitions)| partitions.keys().map(|partition| (topic.as_str(), *partition)))
    }

    fn offsets_mut(&mut self, topic: &str, partition: i32) -> Option<&mut Vec<PendingOffset>> {
        self.by_topic.get_mut(topic)?.get_mut(&partition)
    }
}

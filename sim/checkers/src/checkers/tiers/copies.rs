//! Follows the segments in the bucket, and the offsets that each tiered log has given up.

use super::Observed;
use crate::checkers::Seen;
use crate::history::Call;
use crate::oracle::bucket::{self, ObjectKind, ObjectName, SizedBatch};
use crate::time::Instant;
use bytes::Bytes;
use model::{Offset, PartitionKey, Uuid};
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The objects of one remote segment.
#[derive(Debug, Default)]
pub(crate) struct Copy {
    /// With the bytes that were sent.
    pub(crate) objects: BTreeMap<ObjectKind, Bytes>,
    /// The objects that have other bytes.
    damaged: BTreeSet<ObjectKind>,
    /// The batches of the object [`ObjectKind::Log`], if it exists and is valid.
    pub(crate) batches: Vec<SizedBatch>,
}

impl Copy {
    pub(crate) fn is_complete(&self) -> bool {
        self.objects.len() == 3 && self.damaged.is_empty() && !self.batches.is_empty()
    }

    pub(crate) fn offsets(&self) -> Range<Offset> {
        let ends = self.batches.first().zip(self.batches.last());
        ends.map_or(Offset::ZERO..Offset::ZERO, |((first, _), (last, _))| first.base..last.end)
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.batches.iter().map(|(_, stored)| stored.len).sum()
    }

    /// The largest error of an estimate that gives each of the segment's offsets the same size.
    fn estimate_error(&self) -> u64 {
        let (Range { start, end }, total, mut bytes) = (self.offsets(), self.bytes(), 0);
        let error = |(batch, stored): &SizedBatch| {
            bytes += stored.len;
            (total * batch.end.0.abs_diff(start.0) / end.0.abs_diff(start.0)).abs_diff(bytes) + 1
        };
        self.batches.iter().map(error).max().unwrap_or(0)
    }
}

/// The bucket's content.
#[derive(Debug, Default)]
pub(crate) struct Copies {
    copies: BTreeMap<PartitionKey, BTreeMap<Uuid, Copy>>,
    /// The name in the objects of each partition that has had one.
    topics: BTreeMap<PartitionKey, String>,
    /// The highest log start offset that a broker has reported or checkpointed.
    starts: BTreeMap<PartitionKey, Offset>,
    /// The topics that a client has tried to delete, or to take out of tiered storage.
    released: BTreeSet<String>,
    /// When a client has last tried the latter.
    disabled_at: BTreeMap<String, Instant>,
}

impl Copies {
    pub(crate) fn observe(&mut self, now: Instant, seen: &Seen<'_>) {
        match (seen, super::observed(seen)) {
            (_, Some(Observed::Stored(name, content))) => {
                self.topics.insert(name.partition, name.topic.clone());
                let copy = self.copies.entry(name.partition).or_default().entry(name.segment).or_default();
                copy.objects.insert(name.kind, content.clone());
                copy.damaged.remove(&name.kind);
                if name.kind == ObjectKind::Log {
                    copy.batches = bucket::batches(content.clone()).unwrap_or_default();
                }
            }
            (_, Some(Observed::Damaged(name))) => {
                let copies = self.copies.entry(name.partition).or_default();
                copies.entry(name.segment).or_default().damaged.insert(name.kind);
            }
            (_, Some(Observed::Deleted(name))) => {
                let copies = self.copies.entry(name.partition).or_default();
                copies.entry(name.segment).or_default().objects.remove(&name.kind);
                copies.retain(|_, copy| !copy.objects.is_empty());
            }
            (_, Some(Observed::Disabling(topic))) => {
                self.released.insert(topic.clone());
                self.disabled_at.insert(topic.clone(), now);
            }
            (Seen::Invoked(operation), _) => {
                if let Call::DeleteTopic { topic } = &operation.call {
                    self.released.insert(topic.clone());
                }
            }
            (Seen::Event { event: Event::Trimmed { partition, start }, .. }, _)
            | (_, Some(Observed::Checkpointed(_, partition, start))) => {
                let highest = self.starts.entry(*partition).or_default();
                *highest = (*highest).max(*start);
            }
            _ => {}
        }
    }

    pub(crate) fn copy(&self, name: &ObjectName) -> Option<&Copy> {
        self.copies.get(&name.partition)?.get(&name.segment)
    }

    /// All segments that have an object.
    pub(crate) fn all(&self) -> impl Iterator<Item = (PartitionKey, Uuid, &Copy)> {
        self.copies.iter().flat_map(|(key, copies)| copies.iter().map(|(id, copy)| (*key, *id, copy)))
    }

    /// The partition's segments that have all their objects, undamaged.
    pub(crate) fn complete(&self, key: PartitionKey) -> impl Iterator<Item = (Uuid, &Copy)> {
        let copies = self.copies.get(&key).into_iter().flatten();
        copies.filter(|(_, copy)| copy.is_complete()).map(|(id, copy)| (*id, copy))
    }

    /// The offset below which no replica needs the partition's records.
    pub(crate) fn needed_from(&self, key: PartitionKey) -> Offset {
        match self.topics.get(&key).is_some_and(|topic| self.is_released(topic)) {
            true => Offset(i64::MAX),
            false => self.starts.get(&key).copied().unwrap_or_default(),
        }
    }

    pub(crate) fn is_released(&self, topic: &str) -> bool {
        self.released.contains(topic)
    }

    pub(crate) fn disabled_at(&self, topic: &str) -> Option<Instant> {
        self.disabled_at.get(topic).copied()
    }

    /// The first needed one of these offsets that no complete segment has, apart from the segment `except`.
    pub(crate) fn first_missing(
        &self,
        key: PartitionKey,
        offsets: Range<Offset>,
        except: Option<Uuid>,
    ) -> Option<Offset> {
        let others = self.complete(key).filter(|(id, _)| Some(*id) != except);
        let mut ranges = Vec::from_iter(others.map(|(_, copy)| copy.offsets()));
        ranges.sort_by_key(|range| range.start);
        let from = offsets.start.max(self.needed_from(key));
        let covered = ranges.iter().fold(from, |to, range| if range.contains(&to) { range.end } else { to });
        Some(covered).filter(|covered| *covered < offsets.end)
    }

    /// The bytes of the partition's batches that begin at these offsets.
    pub(crate) fn bytes(&self, key: PartitionKey, offsets: Range<Offset>) -> u64 {
        let batches = self
            .complete(key)
            .flat_map(|(_, copy)| &copy.batches)
            .filter(|(it, _)| offsets.contains(&it.base));
        BTreeMap::from_iter(batches.map(|(batch, stored)| (batch.base, stored.len))).values().sum()
    }

    /// The bytes by which a broker may misjudge the size of the partition's segments. It estimates the size
    /// of a part of a segment from its number of offsets.
    pub(crate) fn size_error(&self, key: PartitionKey) -> u64 {
        let copies = Vec::from_iter(self.complete(key).map(|(_, copy)| copy));
        let is_cut = |copy: &&&Copy| {
            let Range { start, end } = copy.offsets();
            copies.iter().any(|other| start < other.offsets().end && other.offsets().end < end)
        };
        let cut_by_copies: u64 = copies.iter().filter(is_cut).map(|copy| copy.estimate_error()).sum();
        let cut_by_local_start = copies.iter().map(|copy| copy.estimate_error()).max().unwrap_or(0);
        cut_by_copies + cut_by_local_start
    }
}

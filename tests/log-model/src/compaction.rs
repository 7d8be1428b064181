//! The reference model of one cleaning: for each batch, what must stay and what must go.

use crate::batch::{Batch, Transactions};
use crate::check::Outcome;
use crate::expected::Expected;
use crate::operation::Clean;
use bytes::Bytes;
use log::producers::Producers;
use model::{Offset, Timestamp};
use records::batch::Record;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The state in which a cleaning begins.
pub(crate) struct Inputs<'a> {
    pub(crate) expected: &'a Expected,
    pub(crate) clean: Clean,
    pub(crate) now: Timestamp,
    /// The base offset of the segment with the log start offset.
    pub(crate) first_needed: Offset,
    pub(crate) dirty: Range<Offset>,
    pub(crate) producers: &'a Producers,
    /// The abort markers that the transaction index lists, in memory or in a file.
    pub(crate) indexed: BTreeSet<Offset>,
    /// The abort markers that the log may still assume to be in a file.
    pub(crate) recently_indexed: &'a BTreeSet<Offset>,
}

/// What a cleaning must make of one batch.
struct Verdict {
    records: Vec<Record>,
    horizon: Option<Timestamp>,
    /// Whether the batch stays if it has no records. `None` allows both.
    keeps_header: Option<bool>,
    is_optional: bool,
}

pub(crate) struct Plan {
    /// The first dirty offset after the cleaning.
    pub(crate) clean_to: Offset,
    /// The markers whose transactions have no batches. The transaction index must drop them.
    pub(crate) unused_markers: BTreeSet<Offset>,
    verdicts: BTreeMap<Offset, Verdict>,
}

impl Inputs<'_> {
    pub(crate) fn plan(&self) -> Plan {
        let transactions = Transactions::of(&self.expected.history);
        let (last_offsets, clean_to) = self.last_offsets(&transactions);
        let batches = self.expected.within(&(self.first_needed..clean_to));
        let remaining = Transactions::of(batches);
        let mut plan = Plan { clean_to, unused_markers: BTreeSet::new(), verdicts: BTreeMap::new() };
        for (index, batch) in batches.iter().enumerate() {
            let (at, mut records) = (batch.base_offset, batch.records.to_vec());
            let is_due =
                !self.clean.keeps_tombstones && batch.delete_horizon().is_some_and(|it| it <= self.now);
            let needs_horizon = if batch.is_control() {
                let is_unused = self.first_needed <= self.expected.first_base
                    && remaining.0.iter().all(|it| it.marker != Some(at));
                records.retain(|_| !is_unused || !is_due || self.indexed.contains(&at));
                plan.unused_markers.extend(is_unused.then_some(at));
                is_unused
            } else {
                let is_last = |it: &Record| {
                    it.key.as_ref().is_some_and(|key| last_offsets.get(key) <= Some(&it.offset))
                };
                records
                    .retain(|it| it.offset >= clean_to || (is_last(it) && (it.value.is_some() || !is_due)));
                records.retain(|_| transactions.is_live(batch));
                let from = if batch.is_transactional() { self.dirty.start } else { Offset::ZERO };
                records.iter().any(|it| it.value.is_none() && (from..clean_to).contains(&it.offset))
            };
            let new_horizon = needs_horizon.then_some(Timestamp(self.now.0 + self.clean.delete_retention_ms));
            let starts_epoch = index == 0 || batches[index - 1].leader_epoch < batch.leader_epoch;
            let verdict = Verdict {
                horizon: batch.delete_horizon().or(new_horizon).filter(|_| !records.is_empty()),
                keeps_header: if starts_epoch {
                    Some(true)
                } else {
                    self.has_producer_state(batch, clean_to)
                },
                is_optional: records.is_empty() && self.recently_indexed.contains(&at),
                records,
            };
            plan.verdicts.insert(at, verdict);
        }
        plan
    }

    /// The last committed offset of each dirty key that fits into the offset map, and the end of those keys.
    fn last_offsets(&self, transactions: &Transactions) -> (BTreeMap<&Bytes, Offset>, Offset) {
        let mut last = BTreeMap::new();
        let live = self.expected.within(&self.dirty).iter().filter(|it| transactions.is_live(it));
        for record in live.flat_map(|it| it.records.iter()).filter(|it| it.offset >= self.dirty.start) {
            let Some(key) = &record.key else { continue };
            if last.len() == self.clean.keys && !last.contains_key(key) {
                return (last, record.offset);
            }
            last.insert(key, record.offset);
        }
        (last, self.dirty.end)
    }

    /// Whether recovery needs the batch for its producer's state. `None` if the cleaner cannot know that.
    fn has_producer_state(&self, batch: &Batch, clean_to: Offset) -> Option<bool> {
        let Some(producer) = self.producers.get(batch.producer_id) else { return Some(false) };
        let last_in = |range| {
            let mut batches = self.expected.within(&range).iter();
            batches.rfind(|it| it.producer_id == batch.producer_id && !it.is_control())
        };
        match producer.batches().last() {
            None => Some(batch.is_control() && batch.producer_epoch == producer.epoch()),
            Some(last) if last.last_offset < self.dirty.end => Some(last.last_offset == batch.last_offset()),
            // A crash may lose the producer's later batches.
            Some(_) if last_in(self.first_needed..self.dirty.end) == Some(batch) => Some(true),
            Some(_) => last_in(self.dirty.start..clean_to).filter(|last| *last != batch).map(|_| false),
        }
    }
}

impl Plan {
    /// Checks a swap. It must clean every batch up to the last one that it changes.
    pub(crate) fn check_swap(&self, before: &[Batch], after: &[Batch], bases: &[Offset]) -> Outcome {
        let identity = |it: &Batch| {
            let kind = (it.is_control(), it.is_transactional(), it.timestamp_type());
            (it.last_offset(), it.leader_epoch, it.producer_id, it.producer_epoch, it.base_sequence, kind)
        };
        let (mut rest, mut changed_to) = (after.iter().peekable(), Offset::ZERO);
        for old in before {
            let new = rest.next_if(|it| it.base_offset == old.base_offset);
            if new != Some(old) {
                ensure!(self.verdicts.contains_key(&old.base_offset), "batch {old:?} is not cleanable");
                ensure_eq!(identity(new.unwrap_or(old)), identity(old), "the header of {old:?}");
                changed_to = old.next_offset();
            }
        }
        ensure_eq!(rest.next(), None::<&Batch>, "a batch that was never appended");
        self.check_cleaned(after, bases, changed_to)
    }

    /// Checks that the batches below `end` are cleaned. `bases` are those of the segments.
    pub(crate) fn check_cleaned(&self, batches: &[Batch], bases: &[Offset], end: Offset) -> Outcome {
        for (at, verdict) in self.verdicts.range(..end) {
            let batch = batches.iter().find(|it| it.base_offset == *at);
            let records = batch.map_or(&[][..], |it| &it.records);
            if verdict.is_optional && !records.is_empty() {
                continue;
            }
            let offsets = |records: &[Record]| Vec::from_iter(records.iter().map(|it| it.offset.0));
            ensure_eq!(
                offsets(records),
                offsets(&verdict.records),
                "the offsets in the cleaned batch at {at}"
            );
            ensure_eq!(records, &verdict.records[..], "the records of the cleaned batch at {at}");
            ensure_eq!(
                batch.and_then(|it| it.delete_horizon()),
                verdict.horizon,
                "the delete horizon at {at}"
            );
            let ends_segment = batch.is_some_and(|it| {
                let next = batches.iter().find(|next| next.base_offset > *at);
                bases.iter().any(|base| {
                    *base >= it.next_offset() && next.is_none_or(|next| *base <= next.base_offset)
                })
            });
            if let Some(stays) = verdict.keeps_header.filter(|_| records.is_empty() && !ends_segment) {
                ensure_eq!(batch.is_some(), stays, "whether the empty batch at {at} stays");
            }
        }
        Ok(())
    }
}

//! Follows the transactions of a log, to verify its transaction indexes and to replace lost markers.
//!
//! Without its marker, a transaction would stay open, or would share the outcome of its producer's next one.
//! The transaction indexes list the aborted transactions below the latest producer snapshot, and a snapshot
//! lists the open ones. If they do not tell the outcome of a transaction that may have ended, it is aborted,
//! so that a `read_committed` consumer never gets an aborted record.

use super::files;
use super::walk::Batch;
use crate::aborted::AbortedTransaction;
use crate::names::{self, segment_file};
use model::{Offset, ProducerId};
use records::control::TransactionMarker;
use runtime::{Disk, DiskError};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;

/// What a salvage does about a transaction whose marker is lost, or may be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MarkerRepair {
    /// The transaction's producer.
    pub producer: ProducerId,
    /// Its first known offset.
    pub first: Offset,
    /// The marker that it gets.
    pub outcome: Outcome,
    /// The lost offset at which the marker is written.
    pub(super) marker: Option<Offset>,
    pub(super) epoch: i16,
}

/// The end of a transaction after a salvage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It is known to have been committed.
    Committed,
    /// It is known to have been aborted.
    Aborted,
    /// It may have been committed, but gets an abort marker.
    AssumedAborted,
    /// It may still be in progress, so its coordinator or an operator has to end it.
    LeftOpen,
}

/// Offsets whose batches are lost.
#[derive(Clone, Debug)]
pub(super) struct Hole {
    pub(super) offsets: Range<Offset>,
    /// Whether all files of the segment are missing, and with them perhaps a transaction index.
    pub(super) lacks_segment: bool,
}

/// A transaction that was open before one or more holes, with no batch of its producer between them.
struct Interrupted {
    producer: ProducerId,
    epoch: i16,
    first: Offset,
    holes: Vec<Hole>,
    /// Whether a batch of the same epoch follows the holes.
    is_continued: bool,
    /// Whether the producer's next batch cannot belong to this transaction.
    has_successor: bool,
    next_marker: Option<(Offset, TransactionMarker)>,
}

struct Open {
    first: Offset,
    epoch: i16,
    /// Indexes into [`Transactions::interrupted`].
    interrupted: Vec<usize>,
}

/// An abort marker, and what it implies for its index entry.
struct Abort {
    producer: ProducerId,
    /// The offsets at which the transaction may have begun.
    firsts: Range<Offset>,
    /// Whether the log has records that certainly belong to the transaction.
    needs_entry: bool,
}

/// The transactions in the batches so far.
#[derive(Default)]
pub(super) struct Transactions {
    open: BTreeMap<ProducerId, Open>,
    /// The offset after each producer's last marker.
    after_marker: BTreeMap<ProducerId, Offset>,
    /// By the marker's offset.
    aborts: BTreeMap<Offset, Abort>,
    interrupted: Vec<Interrupted>,
    holes: Vec<Range<Offset>>,
}

/// What the files beside the segments say about the transactions.
pub(super) struct Evidence<'a> {
    pub(super) dir: &'a Path,
    /// The entries of the transaction indexes, by marker.
    pub(super) aborted: &'a BTreeMap<Offset, AbortedTransaction>,
    /// The offsets of the valid producer snapshots.
    pub(super) snapshots: &'a BTreeSet<Offset>,
    /// `aborted` has all markers below this offset.
    pub(super) complete_below: Offset,
}

impl Transactions {
    pub(super) fn add(&mut self, Batch { header, bytes, .. }: &Batch) {
        let (producer, offset) = (header.producer_id, header.base_offset);
        if !header.has_producer_id() || (header.record_count == 0 && !header.is_control()) {
            return;
        }
        if header.is_control() {
            let marker = TransactionMarker::read(header, bytes);
            let after = self.after_marker.insert(producer, header.next_offset()).unwrap_or(Offset::ZERO);
            let open = self.open.remove(&producer);
            if marker.is_none_or(|marker| !marker.committed) {
                let first = open.as_ref().filter(|open| open.interrupted.is_empty()).map(|open| open.first);
                let (firsts, needs_entry) =
                    (after..first.unwrap_or(offset).plus(1), marker.and(first).is_some());
                self.aborts.insert(offset, Abort { producer, firsts, needs_entry });
            }
            let (Some(open), Some(marker)) = (open, marker) else { return };
            for at in open.interrupted {
                self.interrupted[at].next_marker = Some((offset, marker));
            }
            return;
        }
        let last = self.open.get(&producer).and_then(|open| open.interrupted.last());
        if let Some(last) = last.map(|at| &mut self.interrupted[*at]).filter(|last| !last.is_continued) {
            last.has_successor = header.producer_epoch != last.epoch || !header.is_transactional();
            last.is_continued = true;
            if last.has_successor {
                self.open.remove(&producer);
            }
        }
        if header.is_transactional() {
            let open = Open { first: offset, epoch: header.producer_epoch, interrupted: Vec::new() };
            self.open.entry(producer).or_insert(open);
        }
    }

    /// Adds lost offsets that may have had markers.
    pub(super) fn add_hole(&mut self, hole: Hole) {
        for (producer, open) in &mut self.open {
            match open.interrupted.last().map(|at| &mut self.interrupted[*at]) {
                Some(last) if !last.is_continued => last.holes.push(hole.clone()),
                _ => {
                    open.interrupted.push(self.interrupted.len());
                    self.interrupted.push(Interrupted {
                        producer: *producer,
                        epoch: open.epoch,
                        first: open.first,
                        holes: vec![hole.clone()],
                        is_continued: false,
                        has_successor: false,
                        next_marker: None,
                    });
                }
            }
        }
        self.holes.push(hole.offsets);
    }

    /// The first offset in `log` at which `aborted` and the markers differ. The index has no checksum. It may
    /// lack entries from `complete_below` on.
    pub(super) fn first_mismatch(
        &self,
        aborted: &BTreeMap<Offset, AbortedTransaction>,
        log: Range<Offset>,
        complete_below: Offset,
    ) -> Option<Offset> {
        let wrong = aborted.range(log.start..log.end.max(log.start)).find(|(marker, entry)| {
            match self.aborts.get(marker) {
                Some(abort) => entry.producer != abort.producer || !abort.firsts.contains(&entry.first),
                None => !self.holes.iter().any(|hole| hole.contains(marker)),
            }
        });
        let mut needed = self.aborts.range(..complete_below).filter(|(_, abort)| abort.needs_entry);
        let missing = needed.find(|(marker, _)| !aborted.contains_key(marker));
        wrong.map(|(marker, _)| *marker).into_iter().chain(missing.map(|(marker, _)| *marker)).min()
    }

    /// The markers that the holes need.
    pub(super) async fn repairs<D: Disk>(
        &self,
        disk: &D,
        evidence: &Evidence<'_>,
    ) -> Result<Vec<MarkerRepair>, DiskError> {
        let mut repairs = Vec::new();
        // A consumer drops a producer's batches from the first offset of an entry until it reads the marker.
        for (marker, entry) in self.holes.iter().flat_map(|hole| evidence.aborted.range(hole.clone())) {
            let AbortedTransaction { producer, first, .. } = *entry;
            let is_earlier = |it: &&Interrupted| it.producer == producer && it.first < *marker;
            let epoch = self.interrupted.iter().rfind(is_earlier).map_or(0, |it| it.epoch);
            repairs.push(MarkerRepair {
                producer,
                first,
                outcome: Outcome::Aborted,
                marker: Some(*marker),
                epoch,
            });
        }
        for interrupted in &self.interrupted {
            let Some((outcome, before)) = interrupted.outcome(disk, evidence).await? else { continue };
            let hole = interrupted.holes.iter().rfind(|hole| hole.offsets.start < before);
            let offsets =
                hole.into_iter().flat_map(|hole| (hole.offsets.start.0..hole.offsets.end.0).map(Offset));
            let mut free = offsets.filter(|at| repairs.iter().all(|it| it.marker != Some(*at)));
            let marker = free.next().filter(|_| outcome != Outcome::LeftOpen);
            let Interrupted { producer, first, epoch, .. } = *interrupted;
            let outcome = if marker.is_some() { outcome } else { Outcome::LeftOpen };
            repairs.push(MarkerRepair { producer, first, outcome, marker, epoch });
        }
        Ok(repairs)
    }
}

impl Interrupted {
    /// The marker to write, and an offset that it must precede. `None` if the transaction needs none.
    async fn outcome<D: Disk>(
        &self,
        disk: &D,
        evidence: &Evidence<'_>,
    ) -> Result<Option<(Outcome, Offset)>, DiskError> {
        let (from, to) = (self.holes[0].offsets.start, self.holes[self.holes.len() - 1].offsets.end);
        let until = self.next_marker.map_or(Offset(i64::MAX), |(offset, _)| offset);
        let mut entries = evidence.aborted.range(from..=until).map(|(_, entry)| entry);
        let mut ended_before = entries.find(|entry| entry.producer == self.producer).map(|entry| entry.first);
        if ended_before.is_some_and(|first| first < from) {
            // The entry is this transaction's own.
            return Ok(None);
        }
        for at in evidence.snapshots.range(from..=until).filter(|at| **at > from) {
            let path = segment_file(evidence.dir, *at, names::PRODUCERS);
            let Some(producers) = files::producer_snapshot(disk, &path).await? else { continue };
            let first = producers.get(self.producer).and_then(|producer| producer.transaction());
            if first.is_none_or(|first| first >= from) {
                ended_before = Some(ended_before.map_or(*at, |before| before.min(*at)));
                break;
            }
            if *at >= to {
                return Ok(None);
            }
        }
        // From transaction version 2 on, a marker has the epoch of its transaction plus 1.
        let epochs_later =
            self.next_marker.map(|(_, it)| i32::from(it.producer_epoch) - i32::from(self.epoch));
        let has_ended = ended_before.is_some() || self.has_successor || epochs_later > Some(1);
        let is_listed = to <= evidence.complete_below && self.holes.iter().all(|hole| !hole.lacks_segment);
        let outcome = match self.next_marker {
            _ if has_ended && is_listed => Outcome::Committed,
            _ if has_ended => Outcome::AssumedAborted,
            Some((_, marker)) if marker.committed && epochs_later == Some(0) && !is_listed => {
                Outcome::AssumedAborted
            }
            None if !self.is_continued => Outcome::LeftOpen,
            _ => return Ok(None),
        };
        Ok(Some((outcome, ended_before.unwrap_or(to))))
    }
}

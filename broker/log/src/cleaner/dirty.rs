//! Determines which part of a log is dirty and cleanable, and whether a cleaning is due (Kafka's
//! `LogCleanerManager`).
//!
//! Only whole, sealed segments below the last stable offset are cleaned. The checks of
//! `min.compaction.lag.ms` and `max.compaction.lag.ms` read timestamps from disk. Everything else needs no
//! I/O.

use super::Cleaning;
use super::filter::LastBatches;
use crate::Log;
use crate::read::ReadError;
use crate::segment::SealedSegment;
use crate::view::LogView;
use model::{Offset, Timestamp};
use records::batch::{BatchHeader, HEADER_LEN};
use runtime::{Disk, File};
use sync::Generation;

/// The thresholds that determine when a log is cleaned.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CleanerThresholds {
    /// `min.cleanable.dirty.ratio`: a cleaning is due when the dirty share exceeds this.
    pub ratio_min: f64,
    /// `min.compaction.lag.ms`: younger records are not cleaned.
    pub lag_ms_min: i64,
    /// `max.compaction.lag.ms`: a cleaning is due when a dirty record is older than this.
    pub lag_ms_max: i64,
}

/// Whether a cleaning is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Due {
    /// Clean now, up to this offset.
    Now(Offset),
    /// No cleaning is due before this time, unless the dirty range grows.
    Later(Timestamp),
}

/// The segments of a log that may be cleaned. Holds no data.
pub struct Dirty<D: Disk> {
    view: LogView<D>,
    /// The size of the clean segments in bytes.
    clean: u64,
    /// The cleanable segments, each with the next segment's base offset.
    segments: Vec<(SealedSegment, Offset)>,
}

impl<D: Disk> Log<D> {
    /// The first dirty offset. The log is compacted below it.
    pub fn clean_to(&self) -> Offset {
        self.compaction.clean_to.max(self.start)
    }

    /// The segments below `committed` that can be cleaned now, determined without I/O. `None` if there are
    /// none.
    pub fn dirty(&self, committed: Offset) -> Option<Dirty<D>> {
        // A commit marker that a power loss can remove must not let its records supersede others.
        let stable = self.last_stable_offset(committed.min(self.durable_end().0));
        let (from, below) = (self.clean_to(), stable.min(self.recovery_point()));
        if self.removing || self.is_being_cleaned() || self.active.base <= from || self.is_failed() {
            return None;
        }
        let view = self.view();
        let (clean, dirty): (Vec<_>, Vec<_>) =
            view.sealed_from(self.start).partition(|(_, next_base)| *next_base <= from);
        let segments: Vec<_> = dirty.into_iter().take_while(|(_, next_base)| *next_base <= below).collect();
        let clean = clean.iter().map(|(segment, _)| segment.size).sum();
        (!segments.is_empty()).then_some(Dirty { view, clean, segments })
    }

    /// Starts a cleaning up to `up_to`, an offset from [`Dirty`]. Returns `None` if the log was truncated
    /// since, or segments are being removed. The caller must call [`Log::end_cleaning`] afterwards, whatever
    /// the result.
    pub fn begin_cleaning(&mut self, up_to: Offset) -> Option<Cleaning<D>> {
        let from = self.clean_to();
        let is_end = self.sealed.iter().any(|segment| segment.base == up_to) || up_to == self.active.base;
        if self.removing || self.is_being_cleaned() || self.is_failed() || !is_end || up_to <= from {
            return None;
        }
        if self.last_stable_offset(self.end.0) < up_to || self.damaged_segments().next().is_some() {
            return None;
        }
        let generation = self.compaction.begin();
        Some(Cleaning {
            keeps_tombstones: false,
            view: self.view(),
            config: self.config.clone(),
            start: self.start,
            from,
            up_to,
            last_batches: LastBatches::below(up_to, self.producers()),
            aborted: self.aborted_transactions(),
            aborted_in_files: self.producer_state.transactions.unsaved_removals.clone(),
            has_deleted_segments: self.has_deletable_segments(),
            generation,
        })
    }

    /// Ends a cleaning. `to` is the new first dirty offset, or `None` if the cleaning did not finish.
    pub fn end_cleaning(&mut self, to: Option<Offset>) {
        // A truncation may have ended it already.
        if self.compaction.end()
            && let Some(to) = to
        {
            self.compaction.clean_to = self.compaction.clean_to.max(to);
        }
    }

    /// Whether a cleaning is running. No segment is deleted before [`Log::end_cleaning`].
    pub fn is_being_cleaned(&self) -> bool {
        self.compaction.cleaning.is_some()
    }

    /// Whether this is the running cleaning or repair.
    pub(crate) fn is_cleaned_by(&self, generation: &Generation) -> bool {
        self.compaction.cleaning.as_ref() == Some(generation)
    }
}

impl<D: Disk> Dirty<D> {
    /// The end offset of the last cleanable segment.
    pub fn up_to(&self) -> Offset {
        self.segments.last().expect("a segment at least").1
    }

    /// The dirty share of the log's bytes, from 0 to 1.
    pub fn ratio(&self) -> f64 {
        self.ratio_of(&self.segments)
    }

    fn ratio_of(&self, dirty: &[(SealedSegment, Offset)]) -> f64 {
        let dirty: u64 = dirty.iter().map(|(segment, _)| segment.size).sum();
        dirty as f64 / (self.clean + dirty).max(1) as f64
    }

    /// Whether a cleaning may be due, determined without I/O.
    pub fn may_be_due(&self, thresholds: &CleanerThresholds) -> bool {
        self.ratio() > thresholds.ratio_min || thresholds.lag_ms_max < i64::MAX
    }

    /// Determines whether a cleaning is due, and up to which offset.
    pub async fn check_due(self, thresholds: CleanerThresholds, now: Timestamp) -> Result<Due, ReadError> {
        let old = self.older_than(now.0.saturating_sub(thresholds.lag_ms_min), thresholds).await?;
        let Some((_, up_to)) = old.last() else { return Ok(Due::Later(now)) };
        if self.ratio_of(old) > thresholds.ratio_min {
            return Ok(Due::Now(*up_to));
        }
        let mut due = Timestamp(i64::MAX);
        for (segment, _) in old.iter().filter(|_| thresholds.lag_ms_max < i64::MAX) {
            let begun = self.first_header(segment.base).await?.map(|header| header.max_timestamp);
            if let Some(begun) = begun.filter(|begun| *begun > Timestamp(0)) {
                due = due.min(Timestamp(begun.0.saturating_add(thresholds.lag_ms_max)));
            }
        }
        if old.len() < self.segments.len() {
            // The remaining segments can become cleanable without any append.
            due = due.min(now);
        }
        Ok(if due < now { Due::Now(*up_to) } else { Due::Later(due) })
    }

    /// The segments before the first one that has a timestamp later than `time`.
    async fn older_than(
        &self,
        time: i64,
        thresholds: CleanerThresholds,
    ) -> Result<&[(SealedSegment, Offset)], ReadError> {
        for (index, (segment, _)) in self.segments.iter().enumerate().filter(|_| thresholds.lag_ms_min > 0) {
            if self.view.latest_of(*segment).await?.0 > time {
                return Ok(&self.segments[..index]);
            }
        }
        Ok(&self.segments)
    }

    async fn first_header(&self, base: Offset) -> Result<Option<BatchHeader>, ReadError> {
        let bytes = self.view.open(base).await?.read_at(0, HEADER_LEN).await?;
        Ok(BatchHeader::parse(&bytes).ok())
    }
}

#[cfg(test)]
#[path = "dirty_test.rs"]
mod tests;

//! The transitions of a share-partition: acquisition, acknowledgement and the end of locks.

use super::dead_letters::{DeadLetter, DeadLetterCause, DeadLetters};
use super::in_flight::{InFlight, Lock, Range};
use super::throttle::Throttle;
use super::{
    AcknowledgeError, AcknowledgeType, Acknowledgement, Acquired, Demand, InFlightSummary, Limits, LogBatch,
};
use crate::share_state::{DeliveryState, StateBatch, StateChanges, combine};
use model::Instant;
use std::sync::Arc;

/// Maximum offsets in flight, even for the rest of a batch. It bounds the size of the stored state.
pub const IN_FLIGHT_MAX: i64 = 20_000;

/// One share-partition in one leader epoch and one state epoch. See the [module](super).
#[derive(Clone, Debug)]
pub struct SharePartition {
    in_flight: InFlight,
    /// The changes since [`SharePartition::start_write`].
    unwritten: Vec<StateBatch>,
    /// The start offset of the last changes that were taken, unless their write has failed.
    written_start: Option<i64>,
    /// No lock expires before this time.
    next_expiry: Option<Instant>,
    dead_letters: DeadLetters,
}

impl SharePartition {
    /// Creates the share-partition from its stored state.
    pub fn load(start_offset: i64, stored: &[StateBatch]) -> SharePartition {
        let (mut in_flight, mut dead_letters) = (InFlight::new(start_offset), DeadLetters::default());
        for batch in combine(stored.iter().copied(), start_offset) {
            for (_, range) in in_flight.exactly(batch.first, batch.last) {
                (range.state, range.deliveries) = (batch.state, batch.deliveries);
            }
            in_flight.add_batch(batch.first, batch.last);
            if batch.state == DeliveryState::Archiving {
                dead_letters.resume(batch);
            }
        }
        in_flight.advance(start_offset);
        SharePartition {
            in_flight,
            unwritten: Vec::new(),
            written_start: Some(start_offset),
            next_expiry: None,
            dead_letters,
        }
    }

    /// The first offset that a member could acquire. `None` while the limit on records in flight is reached.
    pub fn next_fetch_offset(&self, limits: &Limits) -> Option<i64> {
        let (first, ..) = self.next_available(self.in_flight.start());
        let limit = self.limit(limits.in_flight_max.min(IN_FLIGHT_MAX)).max(self.in_flight.end());
        (first < limit).then_some(first)
    }

    /// Acquires records for `member`. `log` has the batches that a read from
    /// [`SharePartition::next_fetch_offset`] has returned. Offsets without a deliverable record are archived.
    pub fn acquire(
        &mut self,
        member: &Arc<str>,
        log: &[LogBatch],
        demand: Demand,
        limits: &Limits,
        now: Instant,
    ) -> Vec<Acquired> {
        let lock = Lock { member: member.clone(), until: now + limits.lock_duration };
        let (mut acquired, mut left, mut throttle) = (Vec::new(), demand.records, Throttle::default());
        let Some(mut next) = self.next_fetch_offset(limits) else { return acquired };
        for batch in log {
            if left <= 0 || next > self.in_flight.end() || self.next_fetch_offset(limits).is_none() {
                break;
            }
            // Compaction has removed the offsets between two batches.
            self.archive(next, if batch.is_deliverable { batch.first - 1 } else { batch.last });
            next = next.max(batch.last + 1);
            if batch.is_deliverable {
                left = self.acquire_batch(
                    batch,
                    &lock,
                    Demand { records: left, ..demand },
                    limits,
                    &mut throttle,
                    &mut acquired,
                );
            }
        }
        if let (Some(first), Some(last)) = (acquired.first(), acquired.last()) {
            let last_batch = log.iter().find(|batch| batch.last >= last.last);
            self.in_flight.add_batch(first.first, last_batch.map_or(last.last, |batch| batch.last));
            self.expire_by(lock.until);
        }
        acquired
    }

    /// Applies all of the acknowledgements, or none. They are sorted and do not overlap. As in Kafka, offsets
    /// below the start offset are ignored.
    pub fn acknowledge(
        &mut self,
        member: &str,
        acknowledgements: &[Acknowledgement],
        limits: &Limits,
        now: Instant,
    ) -> Result<(), AcknowledgeError> {
        let (start, end) = (self.in_flight.start(), self.in_flight.end());
        let acknowledgements = acknowledgements.iter().filter(|it| it.last >= start);
        for it in acknowledgements.clone() {
            if it.last >= end {
                let is_empty = start == end;
                return Err(if is_empty {
                    AcknowledgeError::NotAcquired
                } else {
                    AcknowledgeError::BeyondInFlight
                });
            }
            let mut ranges = self.in_flight.from(it.first).take_while(|(first, _)| *first <= it.last);
            if !ranges.all(|(_, range)| range.is_held_by(member)) {
                return Err(AcknowledgeError::NotAcquired);
            }
            if it.kind == AcknowledgeType::Renew && !limits.may_renew {
                return Err(AcknowledgeError::RenewDisabled);
            }
        }
        let until = now + limits.lock_duration;
        for it in acknowledgements {
            for (first, range) in self.in_flight.exactly(it.first, it.last) {
                let state = match it.kind {
                    AcknowledgeType::Accept => DeliveryState::Acknowledged,
                    AcknowledgeType::Gap => DeliveryState::Archived,
                    AcknowledgeType::Reject => self.dead_letters.add(first, range, DeadLetterCause::Rejected),
                    AcknowledgeType::Release => after_release(first, range, limits, &mut self.dead_letters),
                    AcknowledgeType::Renew => {
                        range.lock.iter_mut().for_each(|lock| lock.until = until);
                        continue;
                    }
                };
                self.unwritten.push(unlock(first, range, state));
            }
            if it.kind == AcknowledgeType::Renew {
                self.expire_by(until);
            }
        }
        self.in_flight.advance(start);
        Ok(())
    }

    /// Undoes an acquisition whose records were never sent, so that it does not count as a delivery.
    pub fn withdraw(&mut self, member: &str, acquired: &[Acquired]) {
        for it in acquired {
            for (_, range) in self.in_flight.exactly(it.first, it.last) {
                if range.is_held_by(member) && range.deliveries == it.deliveries {
                    (range.deliveries, range.lock) = (it.deliveries - 1, None);
                }
            }
        }
    }

    /// Starts the locks of an acquisition again, because its records have not been sent before `now`.
    pub fn restart_locks(&mut self, member: &str, acquired: &[Acquired], limits: &Limits, now: Instant) {
        let until = now + limits.lock_duration;
        for it in acquired {
            for (_, range) in self.in_flight.exactly(it.first, it.last) {
                if range.is_held_by(member) && range.deliveries == it.deliveries {
                    range.lock.iter_mut().for_each(|lock| lock.until = until);
                }
            }
        }
        self.expire_by(until);
    }

    /// Releases the records of a member whose session has ended.
    pub fn release_member(&mut self, member: &str, limits: &Limits) {
        self.release_where(|lock| &*lock.member == member, limits);
    }

    /// Releases the records whose locks have expired, and returns their number.
    pub fn expire_locks(&mut self, now: Instant, limits: &Limits) -> i64 {
        match self.next_expiry {
            Some(at) if at <= now => self.release_where(|lock| lock.until <= now, limits),
            _ => 0,
        }
    }

    /// The time at which to call [`SharePartition::expire_locks`].
    pub fn next_deadline(&self) -> Option<Instant> {
        self.next_expiry
    }

    /// Skips the records that the log no longer has, except those that still need a dead letter.
    pub fn skip_to(&mut self, log_start: i64) {
        if let Some(archiving) = self.dead_letters.first_offset().filter(|first| *first < log_start) {
            self.in_flight.advance(archiving);
            return self.archive(archiving, log_start - 1);
        }
        self.in_flight.advance(log_start);
    }

    /// Whether the share coordinator lacks a change.
    pub fn has_changes(&self) -> bool {
        !self.unwritten.is_empty() || self.written_start != Some(self.in_flight.start())
    }

    /// Takes the changes for the next write. There may be none.
    pub fn start_write(&mut self) -> StateChanges {
        self.dead_letters.state_write_started();
        let start_offset = self.in_flight.start();
        self.written_start = Some(start_offset);
        let complete = self.in_flight.from(start_offset).filter(|(_, range)| range.state.is_complete());
        let complete: i64 = complete.map(|(first, range)| range.last - first + 1).sum();
        StateChanges {
            start_offset,
            complete_count: i32::try_from(complete).unwrap_or(i32::MAX),
            batches: combine(self.unwritten.drain(..), start_offset),
        }
    }

    /// Takes back the changes of a write that may have failed, so that the next write repeats them.
    pub fn repeat_write(&mut self, changes: StateChanges) {
        self.unwritten.extend(changes.batches);
        self.require_write();
    }

    /// Notes that the share coordinator has stored the last write.
    pub fn write_succeeded(&mut self) {
        self.dead_letters.state_write_succeeded();
    }

    /// Sets whether further records get a dead letter before they are archived.
    pub fn enable_dead_letters(&mut self, is_enabled: bool) {
        self.dead_letters.is_enabled = is_enabled;
    }

    /// The dead letters to write: those of the records that are stored as archiving. New ones come last.
    pub fn dead_letters(&self, limits: &Limits) -> impl Iterator<Item = DeadLetter> {
        self.dead_letters.due(limits.deliveries_max)
    }

    /// Archives the records of the first `count` of [`SharePartition::dead_letters`].
    pub fn finish_dead_letters(&mut self, count: usize) {
        for (first, last) in self.dead_letters.remove_due(count as i64) {
            for (first, range) in self.in_flight.exactly(first, last) {
                self.unwritten.push(unlock(first, range, DeliveryState::Archived));
            }
        }
        self.in_flight.advance(self.in_flight.start());
    }

    /// The number of records that wait for their dead letter.
    pub fn archiving_count(&self) -> i64 {
        self.dead_letters.count()
    }

    /// Makes [`SharePartition::has_changes`] true until the next write.
    pub fn require_write(&mut self) {
        self.written_start = None;
    }

    /// The figures for operators.
    pub fn summary(&self) -> InFlightSummary {
        let start_offset = self.in_flight.start();
        let mut summary = InFlightSummary { start_offset, ..InFlightSummary::default() };
        for (first, range) in self.in_flight.from(start_offset) {
            if range.state == DeliveryState::Available && range.deliveries > 0 {
                let records = range.last - first + 1;
                *(if range.lock.is_some() { &mut summary.acquired } else { &mut summary.released }) +=
                    records;
                *summary.by_deliveries.entry(range.deliveries).or_default() += records;
            }
        }
        summary
    }

    /// Acquires the available records of one batch. Returns how many more records the member may acquire.
    fn acquire_batch(
        &mut self,
        batch: &LogBatch,
        lock: &Lock,
        demand: Demand,
        limits: &Limits,
        throttle: &mut Throttle,
        acquired: &mut Vec<Acquired>,
    ) -> i64 {
        let (mut left, mut from) = (demand.records, batch.first);
        let in_flight_max = limits.in_flight_max.min(IN_FLIGHT_MAX);
        let may_exceed = demand.whole_batches && self.in_flight.end() < self.limit(in_flight_max);
        let limit =
            self.limit(if may_exceed { IN_FLIGHT_MAX } else { in_flight_max }).max(self.in_flight.end());
        loop {
            let (first, last, deliveries) = self.next_available(from);
            let mut last = last.min(batch.last).min(limit - 1);
            if !demand.whole_batches {
                last = last.min(first.saturating_add(left - 1));
            }
            if last < first {
                return left;
            }
            let Some(last) = throttle.admit(&self.in_flight, (first, last), deliveries, limits) else {
                return 0;
            };
            let deliveries = deliveries.saturating_add(1);
            for (_, range) in self.in_flight.exactly(first, last) {
                assert!(range.can_be_acquired(), "offset {first} is acquired twice");
                (range.deliveries, range.lock) = (deliveries, Some(lock.clone()));
            }
            match acquired.last_mut() {
                Some(it) if (it.last + 1, it.deliveries) == (first, deliveries) => it.last = last,
                _ => acquired.push(Acquired { first, last, deliveries }),
            }
            (left, from) = (left - (last - first + 1), last + 1);
        }
    }

    /// The first offsets at or after `from` that can be acquired, and their delivery count.
    fn next_available(&self, from: i64) -> (i64, i64, i16) {
        let mut available = self.in_flight.from(from).filter(|(_, range)| range.can_be_acquired());
        let Some((first, range)) = available.next() else {
            return (self.in_flight.end().max(from), i64::MAX, 0);
        };
        let mut last = range.last;
        for (first, next) in available {
            if (first, next.deliveries) != (last + 1, range.deliveries) {
                break;
            }
            last = next.last;
        }
        (first.max(from), last, range.deliveries)
    }

    /// The first offset beyond `count` offsets in flight.
    fn limit(&self, count: i64) -> i64 {
        self.in_flight.start().saturating_add(count)
    }

    /// Archives the offsets `first..=last`, except those that members hold.
    fn archive(&mut self, first: i64, last: i64) {
        if first > last || last < self.in_flight.start() {
            return;
        }
        for (first, range) in self.in_flight.exactly(first, last).filter(|(_, range)| range.can_be_acquired())
        {
            self.unwritten.push(unlock(first, range, DeliveryState::Archived));
        }
        self.in_flight.advance(self.in_flight.start());
    }

    /// Releases the records whose locks match, and returns their number.
    fn release_where(&mut self, ends: impl Fn(&Lock) -> bool, limits: &Limits) -> i64 {
        let mut released = 0;
        for (first, range) in
            self.in_flight.all_mut().filter(|(_, range)| range.lock.as_ref().is_some_and(&ends))
        {
            released += range.last - first + 1;
            let state = after_release(first, range, limits, &mut self.dead_letters);
            self.unwritten.push(unlock(first, range, state));
        }
        self.next_expiry =
            self.in_flight.all_mut().filter_map(|(_, range)| Some(range.lock.as_ref()?.until)).min();
        self.in_flight.advance(self.in_flight.start());
        released
    }

    fn expire_by(&mut self, until: Instant) {
        self.next_expiry = Some(self.next_expiry.map_or(until, |at| at.min(until)));
    }
}

fn after_release(
    first: i64,
    range: &Range,
    limits: &Limits,
    dead_letters: &mut DeadLetters,
) -> DeliveryState {
    if range.deliveries >= limits.deliveries_max {
        dead_letters.add(first, range, DeadLetterCause::DeliveryLimit)
    } else {
        DeliveryState::Available
    }
}

/// Ends the lock of a range, and returns the change to store.
fn unlock(first: i64, range: &mut Range, state: DeliveryState) -> StateBatch {
    (range.state, range.lock) = (state, None);
    StateBatch { first, last: range.last, state, deliveries: range.deliveries }
}

#[cfg(test)]
#[path = "partition_test.rs"]
mod tests;

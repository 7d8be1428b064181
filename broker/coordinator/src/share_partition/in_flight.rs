//! The states of the offsets in flight, as ranges.

use crate::share_state::DeliveryState;
use model::Instant;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The offsets from the start offset to the last one that has been delivered.
#[derive(Clone, Debug)]
pub(super) struct InFlight {
    start: i64,
    /// By first offset. Invariant: the ranges are adjacent, and the first begins at `start`.
    ranges: BTreeMap<i64, Range>,
    /// The offsets at which *in-flight batches* begin and end: records that were first acquired together,
    /// or loaded as one state batch. At most one is below `start`.
    batch_bounds: BTreeSet<i64>,
}

/// Consecutive offsets with the same state.
#[derive(Clone, Debug)]
pub(super) struct Range {
    pub(super) last: i64,
    pub(super) state: DeliveryState,
    pub(super) deliveries: i16,
    /// Invariant: only the state `Available` has a lock.
    pub(super) lock: Option<Lock>,
}

/// A member's acquisition lock.
#[derive(Clone, Debug)]
pub(super) struct Lock {
    pub(super) member: Arc<str>,
    pub(super) until: Instant,
}

impl Range {
    pub(super) fn can_be_acquired(&self) -> bool {
        self.state == DeliveryState::Available && self.lock.is_none()
    }

    pub(super) fn is_held_by(&self, member: &str) -> bool {
        self.lock.as_ref().is_some_and(|lock| &*lock.member == member)
    }
}

impl InFlight {
    pub(super) fn new(start: i64) -> InFlight {
        InFlight { start, ranges: BTreeMap::new(), batch_bounds: BTreeSet::new() }
    }

    pub(super) fn start(&self) -> i64 {
        self.start
    }

    /// One past the last offset in flight.
    pub(super) fn end(&self) -> i64 {
        self.ranges.last_key_value().map_or(self.start, |(_, range)| range.last + 1)
    }

    /// The ranges that end at or after `offset`, each with its first offset.
    pub(super) fn from(&self, offset: i64) -> impl Iterator<Item = (i64, &Range)> {
        let containing = self.ranges.range(..=offset).next_back().filter(|(_, range)| range.last >= offset);
        let first = containing.map_or(offset, |(first, _)| *first);
        self.ranges.range(first..).map(|(first, range)| (*first, range))
    }

    /// All ranges, each with its first offset.
    pub(super) fn all_mut(&mut self) -> impl Iterator<Item = (i64, &mut Range)> {
        self.ranges.iter_mut().map(|(first, range)| (*first, range))
    }

    /// Ranges that cover exactly the offsets `first..=last`, less those below the start offset. Offsets
    /// beyond the end are added as available.
    pub(super) fn exactly(&mut self, first: i64, last: i64) -> impl Iterator<Item = (i64, &mut Range)> {
        let end = self.end();
        if last >= end {
            self.ranges
                .insert(end, Range { last, state: DeliveryState::Available, deliveries: 0, lock: None });
        }
        self.split_at(first);
        self.split_at(last + 1);
        self.ranges.range_mut(first..=last).map(|(first, range)| (*first, range))
    }

    /// Advances the start offset to at least `offset`, and then past the records whose delivery is complete.
    pub(super) fn advance(&mut self, offset: i64) {
        self.split_at(offset);
        self.start = self.start.max(offset);
        while let Some(front) = self.ranges.first_entry()
            && (front.get().last < self.start || front.get().state.is_complete())
        {
            self.start = self.start.max(front.remove().last + 1);
        }
        while self.batch_bounds.iter().nth(1).is_some_and(|second| *second <= self.start) {
            self.batch_bounds.pop_first();
        }
    }

    /// Makes one in-flight batch of those of the offsets `first..=last` that follow all earlier ones.
    pub(super) fn add_batch(&mut self, first: i64, last: i64) {
        let first = self.batch_bounds.last().map_or(first, |end| first.max(*end));
        if first <= last {
            self.batch_bounds.extend([first, last + 1]);
        }
    }

    /// The first and the last offset of the in-flight batch with `offset`, or of the gap between two.
    pub(super) fn batch_at(&self, offset: i64) -> (i64, i64) {
        let first = self.batch_bounds.range(..=offset).next_back().map_or(self.start, |first| *first);
        (first, self.batch_bounds.range(offset + 1..).next().map_or(i64::MAX, |end| end - 1))
    }

    fn split_at(&mut self, offset: i64) {
        if let Some((_, range)) = self.ranges.range_mut(..offset).next_back()
            && range.last >= offset
        {
            let tail = range.clone();
            range.last = offset - 1;
            self.ranges.insert(offset, tail);
        }
    }
}

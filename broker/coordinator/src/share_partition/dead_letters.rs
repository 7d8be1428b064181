//! The records that wait for their dead letter (KIP-1191).
//!
//! A dead letter is due only after the share coordinator has stored its record as archiving. Before that, a
//! new leader could deliver the record again, and a member could accept it.

use super::in_flight::Range;
use crate::share_state::{DeliveryState, StateBatch};
use std::collections::VecDeque;

/// What the dead letter of one record says about it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeadLetter {
    /// The record's offset.
    pub offset: i64,
    /// Its delivery count.
    pub deliveries: i16,
    /// Why it is not delivered again.
    pub cause: DeadLetterCause,
}

/// The reason for a dead letter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeadLetterCause {
    /// A member has rejected the record.
    Rejected,
    /// The record has reached the delivery limit.
    DeliveryLimit,
}

/// The offsets in the state `Archiving`. Size limit: the offsets in flight.
#[derive(Clone, Debug, Default)]
pub(super) struct DeadLetters {
    /// Whether the group has a dead-letter topic.
    pub(super) is_enabled: bool,
    /// Those that no write of the state has included.
    unwritten: Vec<Run>,
    /// Those of the write in flight, or of a failed write that the next one repeats.
    unconfirmed: Vec<Run>,
    due: VecDeque<Run>,
}

/// Consecutive offsets.
#[derive(Clone, Copy, Debug)]
struct Run {
    first: i64,
    last: i64,
    deliveries: i16,
    /// `None` after a load, because the cause is not stored.
    cause: Option<DeadLetterCause>,
}

impl DeadLetters {
    /// Adds records that are not delivered again, if they need dead letters. Returns their next state.
    pub(super) fn add(&mut self, first: i64, range: &Range, cause: DeadLetterCause) -> DeliveryState {
        if !self.is_enabled {
            return DeliveryState::Archived;
        }
        self.unwritten.push(Run {
            first,
            last: range.last,
            deliveries: range.deliveries,
            cause: Some(cause),
        });
        DeliveryState::Archiving
    }

    /// Adds records that an earlier leader has stored as archiving.
    pub(super) fn resume(&mut self, StateBatch { first, last, deliveries, .. }: StateBatch) {
        self.due.push_back(Run { first, last, deliveries, cause: None });
    }

    pub(super) fn state_write_started(&mut self) {
        self.unconfirmed.append(&mut self.unwritten);
    }

    pub(super) fn state_write_succeeded(&mut self) {
        self.unconfirmed.sort_unstable_by_key(|run| run.first);
        self.due.extend(self.unconfirmed.drain(..));
    }

    /// As in Kafka, the delivery count decides an unknown cause.
    pub(super) fn due(&self, deliveries_max: i16) -> impl Iterator<Item = DeadLetter> {
        self.due.iter().flat_map(move |&Run { first, last, deliveries, cause }| {
            let cause = cause.unwrap_or(match deliveries >= deliveries_max {
                true => DeadLetterCause::DeliveryLimit,
                false => DeadLetterCause::Rejected,
            });
            (first..=last).map(move |offset| DeadLetter { offset, deliveries, cause })
        })
    }

    /// Removes the first `count` due records. Returns the first and the last offset of each run of them.
    pub(super) fn remove_due(&mut self, mut count: i64) -> Vec<(i64, i64)> {
        let mut removed = Vec::new();
        while count > 0 {
            let run = self.due.pop_front().expect("only due dead letters are written");
            let last = run.last.min(run.first.saturating_add(count - 1));
            if last < run.last {
                self.due.push_front(Run { first: last + 1, ..run });
            }
            count -= last - run.first + 1;
            removed.push((run.first, last));
        }
        removed
    }

    pub(super) fn first_offset(&self) -> Option<i64> {
        self.runs().map(|run| run.first).min()
    }

    pub(super) fn count(&self) -> i64 {
        self.runs().map(|run| run.last - run.first + 1).sum()
    }

    fn runs(&self) -> impl Iterator<Item = &Run> {
        self.unwritten.iter().chain(&self.unconfirmed).chain(&self.due)
    }
}

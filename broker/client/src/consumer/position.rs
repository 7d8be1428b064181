//! A consumer's position in one partition, and its validation against the leader's log.
//!
//! ```text
//!                listed                      a newer leader epoch
//! resetting ───────────────▶ fetching ─────────────────────────────▶ validating
//!     ▲                       ▲    │                                    │   │
//!     │   out of range        │    │             epoch end ≥ the offset │   │
//!     ├───────────────────────┼────┘◀───────────────────────────────────┘   │
//!     │                       └── rewind ── truncated, if reset is enabled
//!     └────────────────────────────────────────── or no common end is known ┘
//! ```
//!
//! Any state goes to resetting when the topic ID changes. The topic was recreated, so its epochs restart at 0
//! and the old position is meaningless.
//!
//! A new leader may lack records that the old one served (KIP-320). Before fetching from it, the consumer
//! requests the end offset of the position's epoch. A position beyond that offset was truncated.

use super::config::{ConsumeErrorKind, ConsumerConfig, Progress, Reset, Start};
use super::reading::FetchBuffer;
use crate::metadata::Leader;
use model::time::{Duration, Instant};
use model::{LeaderEpoch, TopicId};
use protocol::ErrorCode;

/// The number of attempts to validate with an apparently outdated leader before its response is accepted.
/// This takes about ten seconds with the default backoff.
const STALE_LEADER_ATTEMPTS_MAX: u32 = 15;

/// The next request that a partition needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Task {
    /// Look up the offset for this timestamp (or -1 or -2).
    List(i64),
    /// Look up the end offset of this epoch.
    Validate(LeaderEpoch),
    /// Fetch from this offset.
    Fetch(i64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Resetting(i64),
    Validating,
    Fetching,
    /// Stopped until the application assigns the partition again.
    Stopped,
}

/// An in-flight request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct PendingRequest {
    request: u64,
    node: i32,
}

/// The position in one partition.
#[derive(Debug)]
pub(super) struct Position {
    state: State,
    /// Whether to stop once the offset is known, without fetching.
    locate_only: bool,
    /// The position that ListOffsets returned, if a lookup was needed.
    resolved_start: Option<Progress>,
    /// The topic ID, or zero until it is known.
    topic: TopicId,
    /// The offset of the next record to return. It is meaningless while resetting.
    offset: i64,
    /// The leader epoch of the record before `offset`, if known.
    last_epoch: LeaderEpoch,
    /// The current leader epoch, against which the position is validated.
    epoch: LeaderEpoch,
    in_flight: Option<PendingRequest>,
    not_before: Instant,
    failures: u32,
    fetched: FetchBuffer,
    high_watermark: Option<i64>,
    /// The last stable offset, if the last fetch was `read_committed`.
    last_stable_offset: Option<i64>,
}

impl Position {
    pub(super) fn new(start: Start) -> Position {
        let (state, offset, last_epoch) = match (start, start.timestamp()) {
            (Start::At(offset), _) => (State::Fetching, offset, LeaderEpoch::UNKNOWN),
            (Start::After(read), _) => (State::Fetching, read.offset, LeaderEpoch(read.leader_epoch)),
            (_, timestamp) => (
                State::Resetting(timestamp.expect("every other start has a timestamp")),
                0,
                LeaderEpoch::UNKNOWN,
            ),
        };
        Position {
            state,
            locate_only: false,
            resolved_start: None,
            topic: TopicId::default(),
            offset,
            last_epoch,
            epoch: LeaderEpoch::UNKNOWN,
            in_flight: None,
            not_before: Instant(0),
            failures: 0,
            fetched: FetchBuffer::default(),
            high_watermark: None,
            last_stable_offset: None,
        }
    }

    /// Creates a position that stops as soon as its offset is known.
    pub(super) fn locating(start: Start) -> Position {
        Position { locate_only: true, ..Position::new(start) }
    }

    /// The offset of the next record to return, if known.
    pub(super) fn offset(&self) -> Option<i64> {
        (!matches!(self.state, State::Resetting(_))).then_some(self.offset)
    }

    /// The offset and its leader epoch, if known.
    pub(super) fn progress(&self) -> Option<Progress> {
        self.offset().map(|offset| Progress { offset, leader_epoch: self.last_epoch.0 })
    }

    /// The position that ListOffsets returned, for a start by timestamp or after a reset.
    pub(super) fn resolved_start(&self) -> Option<Progress> {
        self.resolved_start
    }

    /// The current leader epoch to send in requests.
    pub(super) fn epoch(&self) -> LeaderEpoch {
        self.epoch
    }

    /// Whether the position has reached the end that the last fetch could read.
    pub(super) fn is_at_end(&self) -> bool {
        self.state == State::Fetching
            && self.fetched.is_empty()
            && self.last_stable_offset.or(self.high_watermark).is_some_and(|end| self.offset >= end)
    }

    /// The high watermark in the last Fetch response.
    pub(super) fn high_watermark(&self) -> Option<i64> {
        self.high_watermark
    }

    /// The last stable offset in the last Fetch response, if that fetch was `read_committed`.
    pub(super) fn last_stable_offset(&self) -> Option<i64> {
        self.last_stable_offset
    }

    pub(super) fn fetched(&mut self) -> &mut FetchBuffer {
        &mut self.fetched
    }

    /// Whether there are buffered records.
    pub(super) fn has_fetched(&self) -> bool {
        !self.fetched.is_empty()
    }

    /// The time at which the backoff ends, unless the partition is stopped or has a request in flight.
    pub(super) fn wake(&self) -> Option<Instant> {
        (self.state != State::Stopped && self.in_flight.is_none()).then_some(self.not_before)
    }

    /// Compares the current topic ID (zero if unknown) with the stored one, and handles a recreated topic.
    pub(super) fn check_topic_id(
        &mut self,
        topic: TopicId,
        config: &ConsumerConfig,
    ) -> Result<(), ConsumeErrorKind> {
        let first = self.topic == TopicId::default();
        // Buffered records of the old topic are returned first. The reset happens afterwards.
        if topic == TopicId::default() || topic == self.topic || !(first || self.fetched.is_empty()) {
            return Ok(());
        }
        self.topic = topic;
        if first || self.state == State::Stopped {
            return Ok(());
        }
        // An in-flight request refers to the old topic.
        (self.in_flight, self.not_before, self.failures) = (None, Instant(0), 0);
        (self.last_epoch, self.epoch) = (LeaderEpoch::UNKNOWN, LeaderEpoch::UNKNOWN);
        match (self.state, config.reset) {
            // Reading has not started, so the original start still applies.
            (State::Resetting(_), _) => {}
            (_, Reset::Error) => {
                self.state = State::Stopped;
                return Err(ConsumeErrorKind::Recreated);
            }
            (_, reset) => self.reset(reset),
        }
        Ok(())
    }

    /// Stops the partition once brokers have reported its topic as unknown for long enough.
    pub(super) fn check_topic_exists(
        &mut self,
        unknown_for: Duration,
        config: &ConsumerConfig,
    ) -> Result<(), ConsumeErrorKind> {
        if unknown_for < config.topic_patience || !self.fetched.is_empty() || self.state == State::Stopped {
            return Ok(());
        }
        (self.state, self.in_flight) = (State::Stopped, None);
        Err(ConsumeErrorKind::NoTopic)
    }

    /// Stops the partition if the metadata's error for its topic is a denial.
    pub(super) fn check_authorized(&mut self, error: Option<ErrorCode>) -> Result<(), ConsumeErrorKind> {
        let denied = ErrorCode::TopicAuthorizationFailed;
        if error != Some(denied) || !self.fetched.is_empty() || self.state == State::Stopped {
            return Ok(());
        }
        self.in_flight = None;
        Err(self.on_fatal_error(denied))
    }

    /// Returns the next request to send to `leader`, if any.
    pub(super) fn task(&mut self, leader: Leader, now: Instant) -> Option<Task> {
        let moved = leader.epoch > self.epoch;
        if let Some(PendingRequest { node, .. }) = self.in_flight {
            if !(moved && leader.node != Some(node)) {
                return None;
            }
            // The in-flight request went to a former leader, which may not respond for a long time.
            self.in_flight = None;
        }
        if self.not_before > now && !moved {
            return None;
        }
        if moved {
            self.epoch = leader.epoch;
            // Buffered records came from the leader at that time. They are returned first, and the position
            // is validated afterwards.
            if self.state == State::Fetching {
                self.state = State::Validating;
            }
        }
        match self.state {
            State::Resetting(timestamp) => Some(Task::List(timestamp)),
            // The offset to validate or fetch is unknown until the buffer is drained.
            _ if !self.fetched.is_empty() => None,
            State::Validating if self.last_epoch != LeaderEpoch::UNKNOWN => {
                Some(Task::Validate(self.last_epoch))
            }
            State::Validating => {
                // Nothing has been read, so there is nothing to validate.
                self.state = State::Fetching;
                Some(Task::Fetch(self.offset))
            }
            State::Fetching => Some(Task::Fetch(self.offset)),
            State::Stopped => None,
        }
    }

    pub(super) fn in_flight(&mut self, request: u64, node: i32) {
        self.in_flight = Some(PendingRequest { request, node });
    }

    /// Clears the in-flight request if it is `request`. Returns false if the response is outdated.
    pub(super) fn accept_response(&mut self, request: u64) -> bool {
        self.in_flight.take_if(|pending| pending.request == request).is_some()
    }

    /// Records a failed request and starts a backoff. `random` selects the jitter.
    pub(super) fn failed(&mut self, now: Instant, config: &ConsumerConfig, random: u64) {
        self.failures = self.failures.saturating_add(1);
        self.not_before = now + config.backoff.after(self.failures, random);
    }

    /// Whether the last record read has a newer epoch than the known leader, which therefore cannot validate
    /// it. If no newer leader appears after many attempts, the log must have been replaced and this returns
    /// false.
    pub(super) fn is_ahead_of_leader(&self) -> bool {
        self.last_epoch > self.epoch && self.failures < STALE_LEADER_ATTEMPTS_MAX
    }

    /// Applies a ListOffsets result.
    pub(super) fn on_offset_listed(&mut self, offset: Option<i64>, epoch: LeaderEpoch) {
        assert!(matches!(self.state, State::Resetting(_)), "ListOffsets result while not resetting");
        self.failures = 0;
        match offset {
            Some(offset) => {
                let state = if self.locate_only { State::Stopped } else { State::Fetching };
                (self.state, self.offset, self.last_epoch) = (state, offset, epoch);
                self.resolved_start = self.progress();
            }
            // No record has a timestamp that late, so use the latest offset.
            None => self.state = State::Resetting(-1),
        }
    }

    /// Applies an OffsetForLeaderEpoch result: the leader's last epoch up to the position's epoch, and its
    /// end offset. `end` is `None` if the leader has no such epoch.
    pub(super) fn on_epoch_end(
        &mut self,
        end: Option<(LeaderEpoch, i64)>,
        config: &ConsumerConfig,
    ) -> Result<(), ConsumeErrorKind> {
        assert_eq!(self.state, State::Validating, "OffsetForLeaderEpoch result while not validating");
        self.failures = 0;
        match end {
            Some((_, end)) if end >= self.offset => self.state = State::Fetching,
            Some((epoch, end)) if config.reset != Reset::Error => {
                (self.state, self.offset, self.last_epoch) = (State::Fetching, end, epoch);
            }
            None if config.reset != Reset::Error => self.reset(config.reset),
            end => {
                self.state = State::Stopped;
                return Err(ConsumeErrorKind::Truncated { diverges_at: end.map(|(_, end)| end) });
            }
        }
        Ok(())
    }

    /// Skips validation because the broker does not support it. Returns false if the position was not
    /// validating.
    pub(super) fn skip_validation(&mut self) -> bool {
        let validating = self.state == State::Validating;
        if validating {
            self.state = State::Fetching;
        }
        validating
    }

    /// Applies a Fetch result, which may be empty.
    pub(super) fn on_fetched(
        &mut self,
        fetched: FetchBuffer,
        high_watermark: i64,
        last_stable_offset: Option<i64>,
    ) {
        assert!(self.fetched.is_empty(), "buffered records would be overwritten");
        self.failures = 0;
        self.fetched = fetched;
        (self.high_watermark, self.last_stable_offset) = (Some(high_watermark), last_stable_offset);
    }

    /// Handles OFFSET_OUT_OF_RANGE.
    pub(super) fn out_of_range(&mut self, config: &ConsumerConfig) -> Result<(), ConsumeErrorKind> {
        if config.reset == Reset::Error {
            self.state = State::Stopped;
            return Err(ConsumeErrorKind::OutOfRange);
        }
        self.reset(config.reset);
        Ok(())
    }

    /// Stops the partition after a non-retriable error.
    pub(super) fn on_fatal_error(&mut self, code: ErrorCode) -> ConsumeErrorKind {
        self.state = State::Stopped;
        ConsumeErrorKind::Refused(code)
    }

    /// Stops the partition after a corrupt batch.
    pub(super) fn corrupt(&mut self, reason: String) -> ConsumeErrorKind {
        self.state = State::Stopped;
        ConsumeErrorKind::Corrupt(reason)
    }

    /// Moves the position forward. All records before `to` have been returned or skipped.
    pub(super) fn advance(&mut self, to: i64, epoch: LeaderEpoch) {
        assert!(to >= self.offset, "the position must not move backwards");
        (self.offset, self.last_epoch) = (to, epoch);
    }

    fn reset(&mut self, reset: Reset) {
        let start = match reset {
            Reset::Earliest => Start::Earliest,
            Reset::Latest => Start::Latest,
            Reset::Error => unreachable!("callers handle Reset::Error"),
        };
        self.state = State::Resetting(start.timestamp().expect("earliest and latest have a timestamp"));
        (self.last_epoch, self.high_watermark, self.last_stable_offset) = (LeaderEpoch::UNKNOWN, None, None);
    }
}

#[cfg(test)]
#[path = "position_test.rs"]
mod tests;

//! Expires committed offsets, and deletes an empty group with its last offset (KIP-211).
//!
//! An offset is kept for `offsets.retention.minutes` after its group became empty. If the group never had
//! members, or no member subscribes to the topic any more, the period starts at the commit. A retention time
//! set by an old client (OffsetCommit versions 2 to 4) takes precedence.
//!
//! All groups are scanned every `offsets.retention.check.interval.ms`, in chunks so that requests are not
//! delayed. A forward jump of the wall clock expires no offsets until the clock has stayed there
//! ([`Calendar`]).

use crate::classic::group::{Group, State};
use crate::groups::ById;
use crate::offsets::Subscribed;
use crate::step_context::Turn;
use model::time::Duration;
use model::{Calendar, Instant, Timestamp};
use records::group::{GroupRecord, OffsetCommitKey, OffsetCommitValue};
use std::ops::Bound;

/// Number of groups scanned in one step.
const GROUPS_AT_ONCE: usize = 100;

/// Pause between two steps of a scan.
const PAUSE: Duration = Duration::from_millis(10);

/// The progress of the expiry scan.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sweep {
    /// Time of the next step, or `None` until the groups are loaded.
    pub(crate) next: Option<Instant>,
    /// The last group scanned, or `None` at the start of a scan.
    after: Option<String>,
    calendar: Calendar,
}

impl Sweep {
    /// Schedules the first scan, once the groups are loaded.
    pub(crate) fn begin(&mut self, turn: &Turn) {
        self.next = Some(turn.now + turn.settings.expiry_check_every);
        self.calendar = turn.settings.calendar;
        self.calendar.read(turn.now, turn.wall);
    }

    /// Scans the next chunk of groups, if a step is due.
    pub(crate) fn go_on(&mut self, groups: &mut ById, turn: &mut Turn) {
        if self.next.is_none_or(|next| next > turn.now) {
            return;
        }
        let wall = self.calendar.read(turn.now, turn.wall);
        let from = self.after.take().map_or(Bound::Unbounded, Bound::Excluded);
        let mut gone = Vec::new();
        let mut seen = 0;
        for (id, group) in groups.range_mut::<String, _>((from, Bound::Unbounded)).take(GROUPS_AT_ONCE) {
            if group.expire(wall, turn) {
                gone.push(id.clone());
            }
            turn.memory.recount(group);
            self.after = Some(id.clone());
            seen += 1;
        }
        if seen < GROUPS_AT_ONCE {
            self.after = None;
        }
        let pause = if self.after.is_some() { PAUSE } else { turn.settings.expiry_check_every };
        self.next = Some(turn.now + pause);
        for id in gone {
            turn.memory.forget(groups.remove(&id).expect("seen above"));
        }
    }
}

impl Group {
    /// Deletes the offsets that have expired at `wall`. Returns true if the group was deleted too.
    fn expire(&mut self, wall: Timestamp, turn: &mut Turn) -> bool {
        let expired = self.expired(wall, turn);
        for key in expired {
            self.decide(GroupRecord::Offset(key, None), turn);
        }
        let over = matches!(self.state, State::Empty)
            && self.pending.is_empty()
            && self.recorded.offsets().is_empty();
        if over {
            self.dissolve(turn);
        }
        over
    }

    fn expired(&self, wall: Timestamp, turn: &Turn) -> Vec<OffsetCommitKey> {
        let retention = i64::try_from(turn.settings.offsets_retention.as_millis()).unwrap_or(i64::MAX);
        let emptied = match (&self.state, self.recorded.generation()) {
            (State::Empty, Some(generation)) => {
                Some(generation.current_state_timestamp).filter(|since| *since >= 0)
            }
            _ => None,
        };
        let is_over = |value: &OffsetCommitValue| {
            if value.expire_timestamp != -1 {
                return wall.0 >= value.expire_timestamp;
            }
            // An offset committed to an empty group gets the full retention period. Kafka expires it together
            // with the earlier offsets.
            let since = emptied.unwrap_or(i64::MIN).max(value.commit_timestamp);
            wall.0.saturating_sub(since) >= retention
        };
        let mut expired = Vec::new();
        for (topic, partitions) in self.recorded.offsets() {
            let over = partitions.iter().filter(|(_, value)| is_over(value));
            expired.extend(over.map(|(partition, _)| self.offset_key(topic, *partition)));
        }
        // Usually nothing has expired, so the subscriptions need not be parsed.
        if !expired.is_empty() {
            let read = self.kept();
            expired.retain(|key| !read.has(&key.topic));
        }
        expired
    }

    /// The topics whose offsets do not expire.
    fn kept(&self) -> Subscribed {
        match self.state {
            State::Empty => Subscribed::To(Default::default()),
            State::Stable if self.is_of_consumers() => self.subscribed(),
            _ => Subscribed::Unknown,
        }
    }
}

#[cfg(test)]
#[path = "expiry_test.rs"]
mod tests;

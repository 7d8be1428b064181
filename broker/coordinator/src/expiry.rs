//! Expires committed offsets, and deletes an empty group with its last offset (KIP-211).
//!
//! An offset is kept for `offsets.retention.minutes` after its group became empty. If the group never had
//! members, or no member subscribes to the topic any more, the period starts at the commit. A retention time
//! set by an old client (OffsetCommit versions 2 to 4) takes precedence. An offset does not expire while a
//! transaction has a pending offset for its partition.
//!
//! All groups are scanned every `offsets.retention.check.interval.ms`, in chunks so that requests are not
//! delayed. A forward jump of the wall clock expires no offsets until the clock has stayed there
//! ([`RetentionClock`]).

use crate::classic::group::{Group, State};
use crate::groups::GroupMap;
use crate::offsets::Subscribed;
use crate::step_context::StepContext;
use model::time::Duration;
use model::{Instant, RetentionClock, Timestamp};
use records::group::{GroupRecord, OffsetCommitKey, OffsetCommitValue};
use std::ops::Bound;

/// Number of groups scanned in one step.
const GROUPS_PER_STEP: usize = 100;

/// Pause between two steps of a scan.
const PAUSE: Duration = Duration::from_millis(10);

/// The progress of the expiry scan.
#[derive(Clone, Debug, Default)]
pub(crate) struct ExpiryScan {
    /// Time of the next step, or `None` until the groups are loaded.
    pub(crate) next: Option<Instant>,
    /// The last group scanned, or `None` at the start of a scan.
    after: Option<String>,
    calendar: RetentionClock,
}

impl ExpiryScan {
    /// Schedules the first scan, once the groups are loaded.
    pub(crate) fn begin(&mut self, context: &StepContext) {
        self.next = Some(context.now + context.settings.expiry_check_every);
        self.calendar = context.settings.calendar;
        self.calendar.read(context.now, context.wall);
    }

    /// Scans the next chunk of groups, if a step is due.
    pub(crate) fn step(&mut self, groups: &mut GroupMap, context: &mut StepContext) {
        if self.next.is_none_or(|next| next > context.now) {
            return;
        }
        let wall = self.calendar.read(context.now, context.wall);
        let from = self.after.take().map_or(Bound::Unbounded, Bound::Excluded);
        let mut deleted = Vec::new();
        let mut seen = 0;
        for (id, group) in groups.range_mut::<String, _>((from, Bound::Unbounded)).take(GROUPS_PER_STEP) {
            if group.expire(wall, context) {
                deleted.push(id.clone());
            }
            context.memory.recount(group);
            self.after = Some(id.clone());
            seen += 1;
        }
        if seen < GROUPS_PER_STEP {
            self.after = None;
        }
        let pause = if self.after.is_some() { PAUSE } else { context.settings.expiry_check_every };
        self.next = Some(context.now + pause);
        for id in deleted {
            context.memory.release(groups.remove(&id).expect("the group was just scanned"));
        }
    }
}

impl Group {
    /// Deletes the offsets that have expired at `wall`. Returns true if the group was deleted too.
    fn expire(&mut self, wall: Timestamp, context: &mut StepContext) -> bool {
        let expired = self.expired(wall, context);
        for key in expired {
            self.append(GroupRecord::Offset(key, None), context);
        }
        let is_empty =
            matches!(self.state, State::Empty) && self.member_count() == 0 && self.pending.is_empty();
        let is_unused = is_empty && self.stores_offsets() && !self.persisted.has_offsets();
        if is_unused {
            self.tombstone(context);
        }
        is_unused
    }

    fn expired(&self, wall: Timestamp, context: &StepContext) -> Vec<OffsetCommitKey> {
        let retention = i64::try_from(context.settings.offsets_retention.as_millis()).unwrap_or(i64::MAX);
        let emptied = self.empty_since();
        let is_expired = |value: &OffsetCommitValue| {
            if value.expire_timestamp != -1 {
                return wall.0 >= value.expire_timestamp;
            }
            // An offset committed to an empty group gets the full retention period. Kafka expires it together
            // with the earlier offsets.
            let since = emptied.unwrap_or(i64::MIN).max(value.commit_timestamp);
            wall.0.saturating_sub(since) >= retention
        };
        let mut expired = Vec::new();
        for (topic, partitions) in self.persisted.offsets() {
            let expired_partitions = partitions.iter().filter(|(partition, value)| {
                is_expired(value) && !self.persisted.pending_offsets().contains(topic, **partition)
            });
            expired.extend(expired_partitions.map(|(partition, _)| self.offset_key(topic, *partition)));
        }
        // Usually nothing has expired, so the subscriptions need not be parsed.
        if !expired.is_empty() {
            let retained = self.retained_topics();
            expired.retain(|key| !retained.contains(&key.topic));
        }
        expired
    }

    /// The topics whose offsets do not expire.
    fn retained_topics(&self) -> Subscribed {
        match self.state {
            // A group of another kind is an empty classic group too.
            State::Empty => self.subscribed(),
            State::Stable if self.uses_consumer_protocol() => self.subscribed(),
            _ => Subscribed::Unknown,
        }
    }
}

#[cfg(test)]
#[path = "expiry_test.rs"]
mod tests;

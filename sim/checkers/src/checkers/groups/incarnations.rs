//! Orders the generations of a group that may be deleted and created again, which restarts them.
//!
//! DeleteGroups deletes a group, and so does the expiry check if the group has no members and no offsets. An
//! *incarnation* is a period in which neither can have happened. A member may report an assignment long after
//! the coordinator has made it, but the coordinator made it after the member's previous one. So an assignment
//! belongs to an incarnation only if the member's previous report is in it too.

use super::{CommitResult, Observed, observed};
use crate::checkers::{Context, Outcome, Seen};
use crate::history::{Call, Note};
use std::collections::BTreeMap;

/// Without this config, the first expiry check comes after the fault phase.
pub(super) const EXPIRY_INTERVAL: &str = "offsets.retention.check.interval.ms";

/// A generation, ordered among all of its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Generation {
    /// When its incarnation began.
    incarnation: u64,
    pub(super) number: i32,
}

/// All times are values of [`Incarnations::clock`].
#[derive(Default)]
pub(super) struct Incarnations {
    groups: BTreeMap<String, GroupState>,
    /// Whether the expiry check runs in the fault phase.
    expires: bool,
    /// A logical clock that counts observations, so that simultaneous ones are ordered.
    pub(super) clock: u64,
    /// When the last read-back began. No earlier client or request is left by then.
    pub(super) read_back_at: u64,
}

#[derive(Default)]
struct GroupState {
    /// When the current incarnation began.
    since: u64,
    /// Whether the group has an offset that keeps it from expiring.
    has_offset: bool,
    /// When the last successful deletion of the group or of an offset ended.
    deleted_at: u64,
    /// The deletions that may still take effect. Each is `true` for the group and `false` for an offset.
    pending: Vec<bool>,
    members: BTreeMap<String, MemberState>,
}

#[derive(Default)]
struct MemberState {
    /// The incarnation of the member's assignment, if it is known.
    incarnation: Option<u64>,
    /// The member's next assignment is not from an incarnation that ended before this time.
    reported_at: u64,
    commit_sent_at: u64,
}

impl GroupState {
    /// The incarnation, if the group cannot have been deleted between `time` and now.
    fn incarnation_since(&self, time: u64, expires: bool) -> Option<u64> {
        let may_expire = expires && (!self.has_offset || !self.pending.is_empty());
        (self.since <= time && !may_expire && !self.pending.contains(&true)).then_some(self.since)
    }
}

impl Incarnations {
    /// The generation of an assignment that the member is about to report; `None` if it cannot be ordered.
    pub(super) fn of_next_assignment(&self, group: &str, member: &str, number: i32) -> Option<Generation> {
        let new = GroupState::default();
        let state = self.groups.get(group).unwrap_or(&new);
        let reported_at = state.members.get(member).map_or(0, |it| it.reported_at).max(self.read_back_at);
        Some(Generation { incarnation: state.incarnation_since(reported_at, self.expires)?, number })
    }

    /// The generation of the member's current assignment; `None` if it cannot be ordered.
    pub(super) fn of_member(&self, group: &str, member: &str, number: i32) -> Option<Generation> {
        // A commit from outside the group precedes every generation that begins later.
        if number < 0 {
            return Some(Generation { incarnation: 0, number });
        }
        match self.groups.get(group).and_then(|state| state.members.get(member)) {
            Some(state) => Some(Generation { incarnation: state.incarnation?, number }),
            None => self.of_next_assignment(group, member, number),
        }
    }

    /// Call it before the checker looks at the observation.
    pub(super) fn apply(&mut self, seen: &Seen<'_>, context: &Context) {
        self.clock += 1;
        let now = self.clock;
        match seen {
            Seen::Note(Note::ReadAll { .. }) => {
                self.read_back_at = now;
                for state in self.groups.values_mut() {
                    state.has_offset &= std::mem::take(&mut state.pending).is_empty();
                    state.since = if state.has_offset { state.since } else { now };
                }
            }
            Seen::Invoked(operation) if operation.call.topic().is_none() => {
                self.expires = context.conditions.configs.contains_key(EXPIRY_INTERVAL);
                if let Call::CommitOffsets { group, .. } = &operation.call
                    && let Some(member) = self.group(group).members.get_mut(&operation.client)
                {
                    member.commit_sent_at = now;
                }
            }
            Seen::Done(operation, Outcome::Ok(_)) => match &operation.call {
                Call::JoinGroup { group, generation, .. } => {
                    let generation = self.of_next_assignment(group, &operation.client, *generation);
                    let member = self.group(group).members.entry(operation.client.clone()).or_default();
                    (member.incarnation, member.reported_at) = (generation.map(|it| it.incarnation), now);
                }
                Call::CommitOffsets { group, generation: 0.., .. } => {
                    self.committed(group, &operation.client)
                }
                _ => {}
            },
            _ => observed(seen).into_iter().for_each(|(_, observed)| self.apply_deletion(observed)),
        }
    }

    fn apply_deletion(&mut self, observed: &Observed) {
        match observed {
            Observed::Deleting { group, partition } => self.group(group).pending.push(partition.is_none()),
            Observed::Deleted { group, result: CommitResult::Rejected } => {
                _ = self.group(group).pending.pop()
            }
            Observed::Deleted { group, result: CommitResult::Acknowledged } => {
                let (now, state) = (self.clock, self.group(group));
                (state.has_offset, state.deleted_at) = (false, now);
                if state.pending.pop() == Some(true) {
                    state.since = now;
                }
            }
            Observed::Deleted { .. } | Observed::PositionReset { .. } => {}
        }
    }

    /// An acknowledged commit proves that its sender was a member when it sent the commit.
    fn committed(&mut self, group: &str, member: &str) {
        let (expires, state) = (self.expires, self.group(group));
        let sent_at = state.members.get(member).map_or(0, |it| it.commit_sent_at);
        if sent_at < state.deleted_at {
            return;
        }
        if !std::mem::replace(&mut state.has_offset, true) && expires {
            state.since = sent_at;
        }
        if let Some(incarnation) = state.incarnation_since(sent_at, expires)
            && let Some(member) = state.members.get_mut(member)
        {
            (member.incarnation, member.reported_at) = (Some(incarnation), sent_at);
        }
    }

    fn group(&mut self, group: &str) -> &mut GroupState {
        self.groups.entry(group.to_owned()).or_default()
    }
}

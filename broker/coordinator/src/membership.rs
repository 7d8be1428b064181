//! What the members of consumer groups and streams groups have in common: epochs, ownership, deadlines and
//! instance IDs. For a streams group, read "task" for "partition".

use crate::consumer_group::{JOIN_EPOCH, STATIC_LEAVE_EPOCH};
use crate::kind::CommitKind;
use crate::step_context::StepContext;
use crate::timers::{GroupTimer, TimerKey};
use crate::{Client, Commit, CommitOffset, FetchOffsets, GroupError, RebalanceCause, Rejection};
use model::Instant;
use std::collections::{BTreeMap, BTreeSet};

/// Estimated bytes of a string's or a list entry's structures.
pub(crate) const ENTRY_BYTES: usize = 64;

/// The epochs of a new group. A member epoch of 0 means "join", so no assignment has that epoch.
pub(crate) const FIRST_EPOCH: i32 = 1;

/// How far a member has come towards its target.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Current<K> {
    pub(crate) epoch: i32,
    /// The epoch in the request that caused the last change. A member that missed the response still uses it.
    pub(crate) previous_epoch: i32,
    pub(crate) state: MemberState,
    /// The partitions that the member may use, each with the member epoch at which it got it (KIP-1251).
    pub(crate) assigned: BTreeMap<K, i32>,
    /// The partitions that it must give up. It owns them until it reports that it has.
    pub(crate) revoking: BTreeMap<K, i32>,
}

/// The numbers are those in a consumer group's records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum MemberState {
    /// The member has the target of its epoch.
    #[default]
    Stable = 0,
    /// The member must revoke partitions before it gets the next epoch.
    Unrevoked = 1,
    /// The member waits for partitions that other members still own.
    Unreleased = 2,
}

/// The times at which the coordinator removes a member. They are not in the log.
#[derive(Clone, Debug, Default)]
pub(crate) struct Deadlines {
    /// The end of the session.
    pub(crate) session: Instant,
    /// The end of the time to revoke partitions or, for a classic member, to send JoinGroup or SyncGroup.
    pub(crate) rebalance: Option<Instant>,
    /// Fires at the earlier of the two.
    pub(crate) timer: GroupTimer,
}

/// The instance ID and member ID of each static member.
#[derive(Clone, Debug, Default)]
pub(crate) struct Instances(BTreeSet<(String, String)>);

impl<K> Default for Current<K> {
    fn default() -> Current<K> {
        let (state, assigned, revoking) = Default::default();
        Current { epoch: JOIN_EPOCH, previous_epoch: JOIN_EPOCH, state, assigned, revoking }
    }
}

impl<K: Ord + Clone> Current<K> {
    /// The partitions that no other member may get.
    pub(crate) fn owned(&self) -> impl Iterator<Item = &K> {
        self.assigned.keys().chain(self.revoking.keys())
    }

    /// The member epoch at which the member got a partition that it owns.
    pub(crate) fn assignment_epoch(&self, partition: &K) -> Option<i32> {
        self.assigned.get(partition).or_else(|| self.revoking.get(partition)).copied()
    }

    pub(crate) fn is_reconciled(&self, assignment_epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == assignment_epoch
    }

    /// Whether a member that reports `owned` has yet to finish a revocation.
    pub(crate) fn is_revoking(&self, owned: Option<&BTreeSet<K>>) -> bool {
        self.state == MemberState::Unrevoked && may_own_any(owned, &self.revoking)
    }

    /// Whether this is a static member that has left, and whose partitions wait for its return.
    pub(crate) fn is_away(&self) -> bool {
        self.epoch == STATIC_LEAVE_EPOCH
    }

    /// The state after a static member has left. Its successor starts at epoch 0, and may commit these
    /// partitions at any epoch.
    pub(crate) fn away(&self) -> Current<K> {
        let assigned = self.assigned.keys().map(|partition| (partition.clone(), JOIN_EPOCH)).collect();
        Current { epoch: STATIC_LEAVE_EPOCH, assigned, revoking: BTreeMap::new(), ..*self }
    }

    /// Accepts the member's epoch. It also accepts the previous one, from a member that missed a response and
    /// owns nothing that it has lost since.
    pub(crate) fn check_epoch(
        &self,
        group_type: &str,
        sent: i32,
        owned: Option<&BTreeSet<K>>,
    ) -> Result<(), Rejection> {
        let has_lost_none =
            || owned.is_some_and(|owned| owned.iter().all(|it| self.assignment_epoch(it).is_some()));
        let epoch = self.epoch;
        if sent == epoch || (sent < epoch && sent == self.previous_epoch && has_lost_none()) {
            return Ok(());
        }
        let comparison = if sent > epoch { "greater" } else { "smaller" };
        Err(GroupError::FencedMemberEpoch.because(format!(
            "The {group_type} group member has a {comparison} member epoch ({sent}) than the one known by the \
             group coordinator ({epoch}). The member must abandon all its partitions and rejoin."
        )))
    }

    /// An older member epoch may commit a partition that the member has owned since that epoch (KIP-1251).
    pub(crate) fn may_commit(&self, commit: &Commit, key: impl Fn(&CommitOffset) -> Option<K>) -> bool {
        let was_owned = |offset| {
            key(offset)
                .and_then(|key| self.assignment_epoch(&key))
                .is_some_and(|since| since <= commit.generation)
        };
        commit.generation == self.epoch
            || (commit.generation < self.epoch && commit.offsets.iter().all(was_owned))
    }
}

impl MemberState {
    pub(crate) fn from_number(number: i8) -> MemberState {
        match number {
            0 => MemberState::Stable,
            2 => MemberState::Unreleased,
            // A member in a state of a later version must report its partitions before it gets others.
            _ => MemberState::Unrevoked,
        }
    }
}

impl Deadlines {
    /// Sets the timer to the earlier deadline.
    pub(crate) fn schedule(&mut self, group: &str, member: &str, context: &mut StepContext) {
        let due = self.rebalance.map_or(self.session, |end| end.min(self.session));
        context.timers.set(&mut self.timer, group, member, due);
    }

    /// Handles the dequeued timer. Returns the timeout that has expired, if any.
    pub(crate) fn expired(&mut self, key: TimerKey, context: &mut StepContext) -> Option<RebalanceCause> {
        let has_session = context.now < self.session;
        let cause =
            if has_session { RebalanceCause::RebalanceTimeout } else { RebalanceCause::SessionTimeout };
        context.timers.fires(&mut self.timer, key, context.now).then_some(cause)
    }
}

impl Instances {
    /// The ID of the member that has an instance ID.
    pub(crate) fn holder(&self, instance: &str) -> Option<&String> {
        let (found, id) = self.0.range((instance.to_owned(), String::new())..).next()?;
        (found == instance).then_some(id)
    }

    /// Checks that the member `id` has the instance ID, if one is given.
    pub(crate) fn check(&self, id: &str, instance: Option<&str>) -> Result<(), Rejection> {
        let Some(instance) = instance else { return Ok(()) };
        match self.holder(instance) {
            None => Err(GroupError::UnknownMemberId.because(format!("Instance id {instance} is unknown."))),
            Some(holder) if holder != id => Err(fenced_instance(id, instance, holder)),
            Some(_) => Ok(()),
        }
    }

    /// Adds or removes a member, if it is static.
    pub(crate) fn change(&mut self, instance: Option<&String>, id: &str, add: bool) {
        let Some(entry) = instance.map(|instance| (instance.clone(), id.to_owned())) else { return };
        let changed = if add { self.0.insert(entry) } else { self.0.remove(&entry) };
        assert!(changed, "each static member is in the index once");
    }
}

/// Whether a member that reports `owned` may still use one of `partitions`.
pub(crate) fn may_own_any<K: Ord>(owned: Option<&BTreeSet<K>>, partitions: &BTreeMap<K, i32>) -> bool {
    owned.is_none_or(|owned| partitions.keys().any(|partition| owned.contains(partition)))
}

/// Whether a commit must come from a member. An administrator may commit for an empty group, and a producer
/// need not name a member.
pub(crate) fn needs_member(commit: &Commit, kind: CommitKind, members: usize) -> bool {
    let names_member = commit.generation != -1 || !commit.member.is_empty() || commit.instance.is_some();
    let is_producer = matches!(kind, CommitKind::Transactional | CommitKind::CurrentTransactional);
    (commit.generation >= 0 || members > 0) && (!is_producer || names_member)
}

/// The member ID and epoch of an OffsetFetch. Some admin clients send an empty member ID instead of null.
pub(crate) fn fetching_member(fetch: &FetchOffsets) -> Option<&(String, i32)> {
    fetch.member.as_ref().filter(|(id, epoch)| !id.is_empty() || *epoch >= 0)
}

/// The error for a wrong member epoch. Older producers and classic members do not know STALE_MEMBER_EPOCH.
pub(crate) fn wrong_epoch(as_generation: bool) -> GroupError {
    if as_generation { GroupError::IllegalGeneration } else { GroupError::StaleMemberEpoch }
}

pub(crate) fn unknown_member(id: &str, group: &str) -> Rejection {
    GroupError::UnknownMemberId.because(format!("Member {id} is not a member of group {group}."))
}

pub(crate) fn unreleased_instance(id: &str, instance: &str, holder: &str) -> Rejection {
    GroupError::UnreleasedInstanceId.because(format!(
        "Static member {id} with instance id {instance} cannot join the group because the instance id is owned \
         by {holder} member."
    ))
}

pub(crate) fn fenced_instance(id: &str, instance: &str, holder: &str) -> Rejection {
    let message = format!("Static member {id} with instance id {instance} was fenced by member {holder}.");
    GroupError::FencedInstanceId.because(message)
}

/// Checks metadata whose largest record has `record_bytes`, and that takes `added` more bytes of
/// memory.
pub(crate) fn check_size(
    client: &Client,
    record_bytes: usize,
    added: usize,
    context: &StepContext,
) -> Result<(), Rejection> {
    if record_bytes > context.settings.record_bytes_max {
        let limit = context.settings.record_bytes_max;
        return Err(GroupError::RecordTooLarge
            .because(format!("The member's metadata is larger than {limit} bytes.")));
    }
    if !context.memory.admits(client, added, 1) {
        let message =
            "The member's metadata does not fit into the broker's tidemark.group.metadata.max.bytes.";
        return Err(GroupError::MetadataLimitReached.because(message));
    }
    Ok(())
}

//! The kinds of group, and what the shared code needs from each.
//!
//! Every group ID has one [`Group`], which holds the committed offsets and the state of the classic protocol.
//! A group of another kind has its members in [`GroupKind`], and is an empty classic group otherwise. So
//! offsets survive a change of kind, and may precede their group in a compacted log (KAFKA-20254).

use crate::classic::group::{Group, State};
use crate::consumer_group::{self, ConsumerGroup};
use crate::offsets::Subscribed;
use crate::share_group::{self, ShareGroup};
use crate::step_context::StepContext;
use crate::streams_group::{self, StreamsGroup};
use crate::timers::TimerKey;
use crate::{Commit, FetchOffsets, GroupError};
use records::consumer_group::ConsumerRecord;
use records::group::{GroupRecord, GroupRecordError};
use records::streams_group::StreamsRecord;

/// The protocol that a group's members use, with its state.
#[derive(Clone, Debug, Default)]
pub(crate) enum GroupKind {
    /// JoinGroup and SyncGroup, or no members at all.
    #[default]
    Classic,
    /// ConsumerGroupHeartbeat (KIP-848). Some members may use the classic protocol.
    Consumer(Box<ConsumerGroup>),
    /// ShareGroupHeartbeat (KIP-932).
    Share(Box<ShareGroup>),
    /// StreamsGroupHeartbeat (KIP-1071).
    Streams(Box<StreamsGroup>),
}

/// The request that carries a [`Commit`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CommitKind {
    /// OffsetCommit before version 9, which cannot carry a member epoch.
    Classic,
    /// OffsetCommit from version 9 on.
    Current,
    /// TxnOffsetCommit before version 6, which reports a stale member epoch as an illegal generation.
    Transactional,
    /// TxnOffsetCommit from version 6 on.
    CurrentTransactional,
}

/// A group whose members send one kind of heartbeat, and whose assignments the coordinator computes.
pub(crate) trait HeartbeatGroup {
    /// The group type in ListGroups.
    fn group_type(&self) -> &'static str;

    /// The protocol type in ListGroups.
    fn protocol_type(&self) -> &'static str;

    /// The state in ListGroups.
    fn state_name(&self) -> &'static str;

    fn member_count(&self) -> usize;

    /// Estimated bytes of the members and their assignments.
    fn metadata_bytes(&self) -> usize;

    /// Starts the timers, after the whole log was replayed.
    fn resume(&mut self, context: &mut StepContext);

    /// Handles a dequeued timer, which may have been postponed since it was queued.
    fn on_timer(&mut self, key: TimerKey, context: &mut StepContext);

    /// Writes the tombstones of all the group's records, and clears its timers.
    fn tombstone(&mut self, context: &mut StepContext);

    /// Whether the group commits offsets. If not, it rejects commits and never expires.
    fn stores_offsets(&self) -> bool;

    /// The wall-clock time at which the last member left, in milliseconds. `None` while there are members.
    fn empty_since(&self) -> Option<i64> {
        None
    }

    /// Checks the member that commits offsets.
    fn check_commit(&self, _commit: &Commit, _kind: CommitKind) -> Result<(), GroupError> {
        Err(GroupError::GroupIdNotFound)
    }

    /// Checks the member that fetches offsets.
    fn check_fetch(&self, _fetch: &FetchOffsets) -> Result<(), GroupError> {
        Ok(())
    }

    /// The topics whose offsets can neither expire nor be deleted.
    fn subscribed(&self) -> Subscribed {
        Subscribed::Unknown
    }
}

impl GroupKind {
    /// The group, unless it is classic.
    pub(crate) fn get(&self) -> Option<&dyn HeartbeatGroup> {
        match self {
            GroupKind::Classic => None,
            GroupKind::Consumer(group) => Some(&**group),
            GroupKind::Share(group) => Some(&**group),
            GroupKind::Streams(group) => Some(&**group),
        }
    }

    /// As [`GroupKind::get`].
    pub(crate) fn get_mut(&mut self) -> Option<&mut dyn HeartbeatGroup> {
        match self {
            GroupKind::Classic => None,
            GroupKind::Consumer(group) => Some(&mut **group),
            GroupKind::Share(group) => Some(&mut **group),
            GroupKind::Streams(group) => Some(&mut **group),
        }
    }

    /// Applies a record during loading. A record with a value sets the kind, and the tombstone of a group's
    /// metadata resets it.
    pub(crate) fn replay(&mut self, record: &GroupRecord) -> Result<(), GroupRecordError> {
        if let GroupRecord::Group(_, Some(_)) = record {
            *self = GroupKind::Classic;
        }
        if let (Some(id), Some(record)) = (record.other_group(), ConsumerRecord::decode(record)?) {
            consumer_group::replay(self, id, record);
        }
        if let (Some(id), Some(record)) = (record.other_group(), StreamsRecord::decode(record)?) {
            streams_group::replay(self, id, record);
        }
        share_group::replay(self, record)?;
        Ok(())
    }
}

impl Group {
    /// Whether the log holds nothing for this group.
    pub(crate) fn has_no_records(&self) -> bool {
        self.persisted.is_empty() && self.kind.get().is_none()
    }

    /// Number of members, of any kind.
    pub(crate) fn member_count(&self) -> usize {
        self.kind.get().map_or(self.members.len(), HeartbeatGroup::member_count)
    }

    /// Whether the group's kind has committed offsets.
    pub(crate) fn stores_offsets(&self) -> bool {
        self.kind.get().is_none_or(HeartbeatGroup::stores_offsets)
    }

    /// The wall-clock time at which the group became empty, in milliseconds, if it is empty and has had
    /// members.
    pub(crate) fn empty_since(&self) -> Option<i64> {
        match (self.kind.get(), &self.state) {
            (Some(group), _) => group.empty_since(),
            (None, State::Empty) => {
                Some(self.persisted.generation()?.current_state_timestamp).filter(|since| *since >= 0)
            }
            (None, _) => None,
        }
    }

    /// Turns a group without members into one that only has offsets, so that it can take another kind.
    pub(crate) fn reset_kind(&mut self, context: &mut StepContext) {
        assert_eq!(self.member_count(), 0, "only an empty group is reset");
        if let Some(group) = std::mem::take(&mut self.kind).get_mut() {
            group.tombstone(context);
        }
        if self.persisted.generation().is_some() {
            self.append(GroupRecord::Group(self.key(), None), context);
        }
        for (id, mut pending) in std::mem::take(&mut self.pending) {
            context.timers.clear(&mut pending.timer, &self.id, &id);
        }
        (self.generation, self.protocol_type) = (0, String::new());
        self.set_subscriptions(None);
    }
}

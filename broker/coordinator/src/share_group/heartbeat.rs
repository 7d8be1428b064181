//! ShareGroupHeartbeat: joining, leaving, and following changes of the subscribed topics.

use super::group::{Member, ShareGroup};
use super::{ShareHeartbeat, ShareMembership, StateWork};
use crate::step_context::StepContext;
use crate::{GroupError, RebalanceCause, Rejection, metadata_hash};
use std::collections::BTreeSet;

/// The member epoch with which a member joins.
pub(super) const JOIN_EPOCH: i32 = 0;
/// The member epoch with which a member leaves.
const LEAVE_EPOCH: i32 = -1;
/// Maximum bytes of a member ID, as in Kafka.
const MEMBER_ID_BYTES_MAX: usize = 36;
/// Maximum heartbeat interval while partitions wait for their state, so that they are assigned soon after.
const INITIALIZING_INTERVAL_MS: i32 = 500;

/// Checks the fields of a request, with Kafka's messages.
pub(super) fn validate(group: &str, request: &ShareHeartbeat) -> Result<(), Rejection> {
    let message = if request.member.trim().is_empty() || request.member.len() > MEMBER_ID_BYTES_MAX {
        "Invalid member id in the request."
    } else if group.trim().is_empty() {
        "GroupId can't be empty."
    } else if request.rack.as_ref().is_some_and(|rack| rack.trim().is_empty()) {
        "RackId can't be empty."
    } else if request.epoch == JOIN_EPOCH && request.topics.as_ref().is_none_or(Vec::is_empty) {
        "SubscribedTopicNames must be set in first request."
    } else if request.epoch < LEAVE_EPOCH {
        "MemberEpoch is invalid."
    } else {
        return Ok(());
    };
    Err(GroupError::InvalidRequest.because(message))
}

impl ShareGroup {
    /// Handles a valid heartbeat. A rejected one changes nothing.
    pub(super) fn heartbeat(
        &mut self,
        request: ShareHeartbeat,
        context: &mut StepContext,
    ) -> Result<ShareMembership, Rejection> {
        self.check_member(&request, context)?;
        let id = request.member.clone();
        if request.epoch == LEAVE_EPOCH {
            self.remove_member(&id, RebalanceCause::Left, context);
            return Ok(ShareMembership { epoch: LEAVE_EPOCH, ..ShareMembership::default() });
        }
        let (is_full, known_epoch) = (request.topics.is_some(), request.epoch);
        if self.update_member(request, context)? {
            self.complete_in = None;
            let cause = if known_epoch == JOIN_EPOCH {
                RebalanceCause::Joined
            } else {
                RebalanceCause::MetadataChanged
            };
            self.report(cause, Some((id.clone(), self.members[&id].client.clone())), context);
            self.bump_epoch(context);
        }
        let work = self.follow_topics(context);
        if self.assignment_epoch < self.epoch {
            self.assign(context);
        }
        let member = self.members.get_mut(&id).expect("the member was added above");
        let is_changed = member.assigned != member.target;
        // The member has missed a response, which may have had an assignment.
        let is_behind = known_epoch != member.epoch;
        let assignment = (is_full || is_changed || is_behind).then(|| member.target.clone());
        if member.epoch != self.assignment_epoch {
            (member.previous_epoch, member.epoch) = (known_epoch, self.assignment_epoch);
            member.assigned = member.target.clone();
            self.write_current(&id, context);
        }
        self.keep_alive(&id, context);
        let mut interval_ms =
            context.cluster.group_config(&self.id, "share.heartbeat.interval.ms").number() as i32;
        if self.complete_in.is_none() {
            interval_ms = interval_ms.min(INITIALIZING_INTERVAL_MS);
        }
        Ok(ShareMembership { epoch: self.assignment_epoch, interval_ms, assignment, work })
    }

    fn check_member(&self, request: &ShareHeartbeat, context: &StepContext) -> Result<(), Rejection> {
        let Some(member) = self.members.get(&request.member) else {
            let size_max = context.cluster.broker_config("group.share.max.size").number();
            if request.epoch != LEAVE_EPOCH && self.members.len() as i64 >= size_max {
                let message =
                    format!("The share group has reached its maximum capacity of {size_max} members.");
                return Err(GroupError::GroupMaxSizeReached.because(message));
            }
            if request.epoch == JOIN_EPOCH {
                return Ok(());
            }
            let message = format!("Member {} is not a member of group {}.", request.member, self.id);
            return Err(GroupError::UnknownMemberId.because(message));
        };
        if [JOIN_EPOCH, LEAVE_EPOCH, member.epoch, member.previous_epoch].contains(&request.epoch) {
            return Ok(());
        }
        let (theirs, ours) = (request.epoch, member.epoch);
        let message = format!("The member epoch is {ours}, not {theirs}. The member must rejoin.");
        Err(GroupError::FencedMemberEpoch.because(message))
    }

    /// Adds the member or stores its changes. Returns whether its subscription has changed.
    fn update_member(
        &mut self,
        request: ShareHeartbeat,
        context: &mut StepContext,
    ) -> Result<bool, Rejection> {
        let ShareHeartbeat { member: id, rack, topics, client, .. } = request;
        let known = self.members.get(&id);
        let topics = topics.map(BTreeSet::from_iter).filter(|new| known.is_none_or(|it| it.topics != *new));
        let rack = rack.or_else(|| known?.rack.clone());
        if topics.is_none() && known.is_some_and(|it| (&it.rack, &it.client) == (&rack, &client)) {
            return Ok(false);
        }
        let is_resubscribed = topics.is_some();
        let before = known.cloned().unwrap_or_default();
        let updated = Member { rack, client, topics: topics.unwrap_or(before.topics), ..before };
        let subscribed = updated.topics.iter().filter_map(|name| context.cluster.topic(name));
        let growth: usize = subscribed.clone().map(|topic| self.states.growth(&topic)).sum();
        let memory: usize = subscribed.map(|topic| self.states.memory_growth(&topic, &self.id)).sum();
        let names: usize = updated.topics.iter().map(|name| name.len() + 3).sum();
        let subscription = names + updated.client.id.len() + updated.rack.as_ref().map_or(0, String::len);
        if subscription.max(self.states.bytes() + growth) + self.id.len() > context.settings.record_bytes_max
        {
            return Err(
                GroupError::RecordTooLarge.because("The group subscribes to too many topics or partitions.")
            );
        }
        let added = (updated.bytes() + memory).saturating_sub(known.map_or(0, Member::bytes));
        if !context.memory.admits(&updated.client, added, 1) {
            return Err(metadata_limit());
        }
        self.members.insert(id.clone(), updated);
        self.write_member(&id, context);
        Ok(is_resubscribed)
    }

    /// Follows changes of the subscribed topics. Returns the partitions whose state the caller must
    /// initialize.
    fn follow_topics(&mut self, context: &mut StepContext) -> Option<StateWork> {
        let version = context.cluster.version();
        if self.complete_in == Some(version) {
            return None;
        }
        let mut topics = self.subscribed_topics(context.cluster);
        if metadata_hash(&topics) != self.metadata_hash {
            self.report(RebalanceCause::TopicsChanged, None, context);
            self.bump_epoch(context);
        }
        let mut has_changed = self.states.remove_deleted_topics(context.cluster);
        topics.retain(|topic| self.states.lacks(topic));
        self.complete_in = topics.is_empty().then_some(version);
        let mut work = StateWork { epoch: self.epoch, ..StateWork::default() };
        let (mut bytes, mut added) = (self.states.bytes() + self.id.len(), 0);
        for topic in topics {
            let (growth, memory) = (self.states.growth(&topic), self.states.memory_growth(&topic, &self.id));
            if self.states.is_busy(topic.id, context.now)
                || bytes + growth > context.settings.record_bytes_max
                || !context.memory.admits_growth(added + memory, self.members.len())
            {
                continue;
            }
            (bytes, added) = (bytes + growth, added + memory);
            let known = self.states.topics.get(&topic.id);
            let missing =
                (0..topic.partitions).filter(|at| known.is_none_or(|it| !it.initialized.contains(at)));
            has_changed |= self.states.initialize(&topic, missing.collect(), &mut work, context.now);
        }
        if has_changed {
            self.write_states(context);
        }
        (!work.partitions.is_empty()).then_some(work)
    }
}

pub(super) fn metadata_limit() -> Rejection {
    GroupError::MetadataLimitReached.because("The broker has reached tidemark.group.metadata.max.bytes.")
}

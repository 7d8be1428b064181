//! JoinGroup: adds a member to the group, or to its next generation.
//!
//! A new dynamic member first only gets an ID, and becomes a member when it joins again with that ID
//! (KIP-394). Otherwise clients that time out and retry would fill the group with abandoned members. A static
//! member that returns without its member ID replaces its previous self (KIP-345). A stable group does not
//! rebalance for that, even if the subscription has changed. Kafka's classic protocol does the same. Unlike
//! Kafka's, the group does rebalance if the previous self had yet to revoke partitions.

use super::group::{Group, State};
use super::members::{JoinParameters, Member, millis};
use crate::memory::{GROUP_BYTES, MEMBER_BYTES};
use crate::step_context::StepContext;
use crate::{GroupError, GroupResponse, Join, Joined, RebalanceCause, Token};
use bytes::Bytes;
use model::time::Duration;
use model::{Timestamp, Uuid};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum time a new member's first JoinGroup is delayed. The member cannot send heartbeats yet, so the
/// coordinator cannot tell whether it is alive. If it is, it retries.
const NEW_MEMBER_WAIT_MAX: Duration = Duration::from_secs(300);

/// Maximum time a rebalance waits for a client that was issued a member ID. Most clients rejoin immediately,
/// but librdkafka sometimes requests two IDs and uses only the second. A client that rejoins later is still
/// admitted: the Java consumer proceeds only when the application polls, so one that polls rarely would
/// otherwise never get in.
const PENDING_MEMBER_WAIT_MAX: Duration = Duration::from_secs(5);

/// Maximum number of pending member IDs per group. Beyond it, the group counts as full.
const PENDING_MAX: usize = 10_000;

/// Maximum length of a string in a record, in bytes.
const STRING_BYTES_MAX: usize = i16::MAX as usize;

/// Length of the UUID suffix that follows the client ID or instance ID in a member ID.
const ID_SUFFIX_BYTES: usize = 37;

impl Group {
    /// Handles JoinGroup. The response is delayed until all other members have joined.
    pub(crate) fn join(&mut self, token: Token, join: &Join, random_uuid: Uuid, context: &mut StepContext) {
        let takes_over = join.instance.as_ref().filter(|_| join.member.is_empty());
        let member_id = takes_over.and_then(|instance| self.members.by_instance(instance));
        let member_id = member_id.unwrap_or(&join.member).clone();
        if !self.has_capacity_for(&member_id, context.settings.size_max) {
            self.remove(&member_id, context);
            // The rebalance must not wait for a pending ID whose client is rejected.
            if let Some(mut pending) = self.pending.remove(&member_id) {
                context.timers.clear(&mut pending.timer, &self.id, &member_id);
            }
            context.reject_join(token, GroupError::GroupMaxSizeReached, String::new());
            return self.complete_if_joined(context);
        }
        let terms = terms(join);
        let is_compatible = match self.state {
            State::Empty => !join.protocol_type.is_empty() && !terms.protocols.is_empty(),
            _ => join.protocol_type == self.protocol_type && self.members.all_support_any(&terms.protocols),
        };
        if !is_compatible {
            return context.reject_join(token, GroupError::InconsistentGroupProtocol, join.member.clone());
        }
        if terms.bytes() > context.settings.record_bytes_max {
            return context.reject_join(token, GroupError::RecordTooLarge, join.member.clone());
        }
        if !context.memory.admits(&join.client, self.added_bytes(&member_id, join, &terms), 1) {
            return context.reject_join(token, GroupError::MetadataLimitReached, join.member.clone());
        }
        if join.member.is_empty() {
            self.join_new(token, join, terms, random_uuid, context);
        } else {
            self.rejoin(token, join, terms, context);
        }
    }

    /// Estimated bytes that a join adds. If the group already has the member `member_id`, only growth counts.
    fn added_bytes(&self, member_id: &str, join: &Join, terms: &JoinParameters) -> usize {
        if let Some(member) = self.members.get(member_id) {
            return terms.bytes().saturating_sub(member.parameters.bytes());
        }
        let ids = join.client.id.len() + join.instance.as_ref().map_or(0, String::len);
        let group = if self.charged_bytes == 0 {
            GROUP_BYTES + 2 * self.id.len() + join.protocol_type.len()
        } else {
            0
        };
        group + MEMBER_BYTES + self.id.len() + 6 * ids + terms.bytes()
    }

    /// Whether the group has capacity for this member. During the join phase only members that have rejoined
    /// count, so an oversized group drops those that rejoin last.
    fn has_capacity_for(&self, member: &str, size_max: usize) -> bool {
        match self.state {
            State::Empty => true,
            State::PreparingRebalance { .. } => {
                self.members.is_joining(member) || self.members.joining() < size_max
            }
            State::CompletingRebalance | State::Stable => {
                self.members.get(member).is_some() || self.members.len() < size_max
            }
        }
    }

    /// Handles a JoinGroup without a member ID.
    fn join_new(
        &mut self,
        token: Token,
        join: &Join,
        terms: JoinParameters,
        random_uuid: Uuid,
        context: &mut StepContext,
    ) {
        let id = new_member_id(join.instance.as_ref().unwrap_or(&join.client.id), random_uuid);
        if let Some(instance) = &join.instance {
            return match self.members.by_instance(instance).cloned() {
                Some(old) => self.replace(token, join, terms, &old, id, context),
                None => self.admit(token, join, terms, id, context),
            };
        }
        if !join.id_first {
            return self.admit(token, join, terms, id, context);
        }
        if self.pending.len() >= PENDING_MAX {
            return context.reject_join(token, GroupError::GroupMaxSizeReached, String::new());
        }
        let pending = self.pending.entry(id.clone()).or_default();
        pending.awaited = true;
        pending.expires_at = context.now + millis(join.session_timeout_ms);
        let awaited_until = pending.expires_at.min(context.now + PENDING_MEMBER_WAIT_MAX);
        context.timers.set(&mut pending.timer, &self.id, &id, awaited_until);
        context.reject_join(token, GroupError::MemberIdRequired, id);
    }

    /// Handles a JoinGroup with a member ID.
    fn rejoin(&mut self, token: Token, join: &Join, terms: JoinParameters, context: &mut StepContext) {
        let id = join.member.clone();
        if join.instance.is_none()
            && let Some(mut pending) = self.pending.remove(&id)
        {
            context.timers.clear(&mut pending.timer, &self.id, &id);
            return self.admit(token, join, terms, id, context);
        }
        if let Err(error) = self.members.check(&id, join.instance.as_deref()) {
            return context.reject_join(token, error, id);
        }
        let is_unchanged =
            self.members.get(&id).is_some_and(|member| member.parameters.protocols == terms.protocols);
        let is_leader = self.leader.as_ref() == Some(&id);
        let keeps_generation = match self.state {
            // The member may have missed the previous response.
            State::CompletingRebalance => is_unchanged,
            // A leader rejoins to trigger a new assignment, for example because a topic has new partitions.
            State::Stable => is_unchanged && !is_leader,
            State::Empty | State::PreparingRebalance { .. } => false,
        };
        if keeps_generation {
            return context.respond(token, GroupResponse::Joined(Ok(self.join_response(&id, false))));
        }
        let cause =
            if is_unchanged { RebalanceCause::LeaderRejoined } else { RebalanceCause::MetadataChanged };
        self.report(cause, &id, context);
        self.members.update(&id, terms);
        self.delay_response(token, &id, context);
        self.rebalance(context);
    }

    /// Adds a new member to the group.
    fn admit(
        &mut self,
        token: Token,
        join: &Join,
        terms: JoinParameters,
        id: String,
        context: &mut StepContext,
    ) {
        if let State::PreparingRebalance { initial: Some(initial) } = &mut self.state {
            initial.grew = true;
        }
        if self.members.is_empty() {
            self.protocol_type = join.protocol_type.clone();
        }
        self.leader.get_or_insert_with(|| id.clone());
        let mut member = Member::new(join.instance.clone(), join.client.clone(), terms);
        member.new = true;
        context.timers.set(&mut member.session, &self.id, &id, context.now + NEW_MEMBER_WAIT_MAX);
        self.members.insert(id.clone(), member);
        self.report(RebalanceCause::Joined, &id, context);
        self.delay_response(token, &id, context);
        self.rebalance(context);
    }

    /// Replaces a static member that returned under a new member ID. The old ID is fenced.
    fn replace(
        &mut self,
        token: Token,
        join: &Join,
        terms: JoinParameters,
        old: &str,
        id: String,
        context: &mut StepContext,
    ) {
        let previous_leader = self.leader.clone();
        let waited_for = self.unsynced.contains(old);
        self.remove_with_error(old, GroupError::FencedInstanceId, context);
        self.members.insert(id.clone(), Member::new(join.instance.clone(), join.client.clone(), terms));
        self.renew_session(&id, context);
        if previous_leader.as_deref() == Some(old) {
            self.leader = Some(id.clone());
        }
        if waited_for {
            self.unsynced.insert(id.clone());
        }
        // Unless the group is stable, the leader may be computing assignments for the old ID.
        let stays = matches!(self.state, State::Stable)
            && !self.awaits_revocation(old)
            && self.protocol.as_ref() == Some(&self.members.select_protocol());
        if !(stays && self.rewrite(old, &id, context)) {
            self.report(RebalanceCause::Replaced, &id, context);
            self.delay_response(token, &id, context);
            return self.rebalance(context);
        }
        let joined = if join.can_skip_assignment {
            self.join_response(&id, self.leader.as_ref() == Some(&id))
        } else {
            // A leader that cannot skip the assignment must not learn that it is the leader (KIP-814).
            let leader = previous_leader.expect("a stable group has a leader");
            Joined { leader, members: Vec::new(), ..self.join_response(&id, false) }
        };
        context.respond_after_commit(token, GroupResponse::Joined(Ok(joined)));
    }

    /// Persists the stable generation again, with one member's new ID.
    fn rewrite(&mut self, old: &str, id: &str, context: &mut StepContext) -> bool {
        let written = self.persisted.generation().expect("a stable generation is persisted");
        let renamed = |known: &str| if known == old { id.to_owned() } else { known.to_owned() };
        let members = written.members.iter();
        let assignments: BTreeMap<String, Bytes> =
            members.map(|member| (renamed(&member.member_id), member.assignment.clone())).collect();
        let since = Timestamp(written.current_state_timestamp);
        self.persist_generation(since, |id| assignments.get(id).cloned().unwrap_or_default(), context).is_ok()
    }

    /// Delays the response. An earlier delayed JoinGroup of the same member fails with a retriable error.
    fn delay_response(&mut self, token: Token, id: &str, context: &mut StepContext) {
        if let Some(before) = self.members.delay_join(id, token) {
            context.reject_join(before, GroupError::RebalanceInProgress, id.to_owned());
        }
    }
}

/// The member's join parameters. The metadata is copied, so that it does not keep the request buffer alive.
fn terms(join: &Join) -> JoinParameters {
    let mut names = BTreeSet::new();
    let once = join.protocols.iter().filter(|(name, _)| names.insert(name));
    JoinParameters {
        session_timeout_ms: join.session_timeout_ms,
        rebalance_timeout_ms: join.rebalance_timeout_ms,
        protocols: once.map(|(name, metadata)| (name.clone(), Bytes::copy_from_slice(metadata))).collect(),
    }
}

/// Builds a member ID in Kafka's format, which operators search their logs for: the client ID or instance ID,
/// then a UUID.
fn new_member_id(prefix: &str, random_uuid: Uuid) -> String {
    let hex: String = random_uuid.0.iter().map(|byte| format!("{byte:02x}")).collect();
    let prefix = &prefix[..prefix.floor_char_boundary(STRING_BYTES_MAX - ID_SUFFIX_BYTES)];
    format!("{prefix}-{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
}

#[cfg(test)]
#[path = "join_test.rs"]
mod tests;

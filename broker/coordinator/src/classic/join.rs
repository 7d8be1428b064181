//! JoinGroup: adds a member to the group, or to its next generation.
//!
//! A new dynamic member first only gets an ID, and becomes a member when it joins again with that ID
//! (KIP-394). Otherwise clients that time out and retry would fill the group with abandoned members. A static
//! member that returns without its member ID replaces its previous self (KIP-345). A stable group does not
//! rebalance for that, even if the subscription has changed. Kafka's classic protocol does the same.

use super::group::{Group, State};
use super::members::{Member, Terms, millis};
use crate::memory::{GROUP_BYTES, MEMBER_BYTES};
use crate::step_context::Turn;
use crate::{Answer, Join, Joined, Refusal, Token};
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
const OWNER_WAIT_MAX: Duration = Duration::from_secs(5);

/// Maximum number of pending member IDs per group. Beyond it, the group counts as full.
const PENDING_MAX: usize = 10_000;

/// Maximum length of a string in a record, in bytes.
const TEXT_BYTES_MAX: usize = i16::MAX as usize;

/// Length of the UUID suffix that follows the client ID or instance ID in a member ID.
const ID_SUFFIX_BYTES: usize = 37;

impl Group {
    /// Handles JoinGroup. The response is delayed until all other members have joined.
    pub(crate) fn join(&mut self, token: Token, join: &Join, drawn: Uuid, turn: &mut Turn) {
        let takes_over = join.instance.as_ref().filter(|_| join.member.is_empty());
        let place = takes_over.and_then(|instance| self.members.of_instance(instance));
        let place = place.unwrap_or(&join.member).clone();
        if !self.has_room_for(&place, turn.settings.size_max) {
            self.remove(&place, turn);
            // The rebalance must not wait for a pending ID whose client is rejected.
            if let Some(mut pending) = self.pending.remove(&place) {
                turn.timers.clear(&mut pending.alarm, &self.id, &place);
            }
            turn.refuse_join(token, Refusal::GroupMaxSizeReached, String::new());
            return self.complete_if_joined(turn);
        }
        let terms = terms(join);
        let suits = match self.state {
            State::Empty => !join.protocol_type.is_empty() && !terms.protocols.is_empty(),
            _ => join.protocol_type == self.protocol_type && self.members.agree_on(&terms.protocols),
        };
        if !suits {
            return turn.refuse_join(token, Refusal::InconsistentGroupProtocol, join.member.clone());
        }
        if terms.bytes() > turn.settings.record_bytes_max {
            return turn.refuse_join(token, Refusal::RecordTooLarge, join.member.clone());
        }
        if !turn.memory.admits(&join.client, self.added_bytes(&place, join, &terms), 1) {
            return turn.refuse_join(token, Refusal::MetadataLimitReached, join.member.clone());
        }
        if join.member.is_empty() {
            self.join_new(token, join, terms, drawn, turn);
        } else {
            self.join_again(token, join, terms, turn);
        }
    }

    /// Estimated bytes that a join adds. If the group already has the member `member_id`, only growth counts.
    fn added_bytes(&self, place: &str, join: &Join, terms: &Terms) -> usize {
        if let Some(member) = self.members.get(place) {
            return terms.bytes().saturating_sub(member.terms.bytes());
        }
        let ids = join.client.id.len() + join.instance.as_ref().map_or(0, String::len);
        let group =
            if self.counted == 0 { GROUP_BYTES + 2 * self.id.len() + join.protocol_type.len() } else { 0 };
        group + MEMBER_BYTES + self.id.len() + 6 * ids + terms.bytes()
    }

    /// Whether the group has capacity for this member. During the join phase only members that have rejoined
    /// count, so an oversized group drops those that rejoin last.
    fn has_room_for(&self, member: &str, size_max: usize) -> bool {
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
    fn join_new(&mut self, token: Token, join: &Join, terms: Terms, drawn: Uuid, turn: &mut Turn) {
        let id = member_id(join.instance.as_ref().unwrap_or(&join.client.id), drawn);
        if let Some(instance) = &join.instance {
            return match self.members.of_instance(instance).cloned() {
                Some(old) => self.replace(token, join, terms, &old, id, turn),
                None => self.admit(token, join, terms, id, turn),
            };
        }
        if !join.id_first {
            return self.admit(token, join, terms, id, turn);
        }
        if self.pending.len() >= PENDING_MAX {
            return turn.refuse_join(token, Refusal::GroupMaxSizeReached, String::new());
        }
        let pending = self.pending.entry(id.clone()).or_default();
        pending.awaited = true;
        pending.until = turn.now + millis(join.session_timeout_ms);
        let awaited_until = pending.until.min(turn.now + OWNER_WAIT_MAX);
        turn.timers.set(&mut pending.alarm, &self.id, &id, awaited_until);
        turn.refuse_join(token, Refusal::MemberIdRequired, id);
    }

    /// Handles a JoinGroup with a member ID.
    fn join_again(&mut self, token: Token, join: &Join, terms: Terms, turn: &mut Turn) {
        let id = join.member.clone();
        if join.instance.is_none()
            && let Some(mut pending) = self.pending.remove(&id)
        {
            turn.timers.clear(&mut pending.alarm, &self.id, &id);
            return self.admit(token, join, terms, id, turn);
        }
        if let Err(refusal) = self.members.check(&id, join.instance.as_deref()) {
            return turn.refuse_join(token, refusal, id);
        }
        let as_before = self.members.get(&id).is_some_and(|member| member.terms.protocols == terms.protocols);
        let leads = self.leader.as_ref() == Some(&id);
        let settled = match self.state {
            // The member may have missed the previous response.
            State::CompletingRebalance => as_before,
            // A leader rejoins to trigger a new assignment, for example because a topic has new partitions.
            State::Stable => as_before && !leads,
            State::Empty | State::PreparingRebalance { .. } => false,
        };
        if settled {
            return turn.answer(token, Answer::Joined(Ok(self.joined(&id, false))));
        }
        self.members.renew(&id, terms);
        self.park(token, &id, turn);
        self.rebalance(turn);
    }

    /// Adds a new member to the group.
    fn admit(&mut self, token: Token, join: &Join, terms: Terms, id: String, turn: &mut Turn) {
        if let State::PreparingRebalance { initial: Some(initial) } = &mut self.state {
            initial.grew = true;
        }
        if self.members.is_empty() {
            self.protocol_type = join.protocol_type.clone();
        }
        self.leader.get_or_insert_with(|| id.clone());
        let mut member = Member::new(join.instance.clone(), join.client.clone(), terms);
        member.new = true;
        turn.timers.set(&mut member.session, &self.id, &id, turn.now + NEW_MEMBER_WAIT_MAX);
        self.members.insert(id.clone(), member);
        self.park(token, &id, turn);
        self.rebalance(turn);
    }

    /// Replaces a static member that returned under a new member ID. The old ID is fenced.
    fn replace(&mut self, token: Token, join: &Join, terms: Terms, old: &str, id: String, turn: &mut Turn) {
        let led_by = self.leader.clone();
        let waited_for = self.unsynced.contains(old);
        self.dismiss(old, Refusal::FencedInstanceId, turn);
        self.members.insert(id.clone(), Member::new(join.instance.clone(), join.client.clone(), terms));
        self.hear_of(&id, turn);
        if led_by.as_deref() == Some(old) {
            self.leader = Some(id.clone());
        }
        if waited_for {
            self.unsynced.insert(id.clone());
        }
        // Unless the group is stable, the leader may be computing assignments for the old ID.
        let stays =
            matches!(self.state, State::Stable) && self.protocol.as_ref() == Some(&self.members.vote());
        if !(stays && self.rewrite(old, &id, turn)) {
            self.park(token, &id, turn);
            return self.rebalance(turn);
        }
        let joined = if join.can_skip_assignment {
            self.joined(&id, self.leader.as_ref() == Some(&id))
        } else {
            // A leader that cannot skip the assignment must not learn that it is the leader (KIP-814).
            let leader = led_by.expect("a stable group has a leader");
            Joined { leader, members: Vec::new(), ..self.joined(&id, false) }
        };
        turn.answer_committed(token, Answer::Joined(Ok(joined)));
    }

    /// Persists the stable generation again, with one member's new ID.
    fn rewrite(&mut self, old: &str, id: &str, turn: &mut Turn) -> bool {
        let written = self.recorded.generation().expect("a stable generation is written down");
        let renamed = |known: &str| if known == old { id.to_owned() } else { known.to_owned() };
        let members = written.members.iter();
        let assignments: BTreeMap<String, Bytes> =
            members.map(|member| (renamed(&member.member_id), member.assignment.clone())).collect();
        let since = Timestamp(written.current_state_timestamp);
        self.write(since, |id| assignments.get(id).cloned().unwrap_or_default(), turn).is_ok()
    }

    /// Delays the response. An earlier delayed JoinGroup of the same member fails with a retriable error.
    fn park(&mut self, token: Token, id: &str, turn: &mut Turn) {
        if let Some(before) = self.members.wait(id, token) {
            turn.refuse_join(before, Refusal::RebalanceInProgress, id.to_owned());
        }
    }
}

/// The member's join parameters. The metadata is copied, so that it does not keep the request buffer alive.
fn terms(join: &Join) -> Terms {
    let mut names = BTreeSet::new();
    let once = join.protocols.iter().filter(|(name, _)| names.insert(name));
    Terms {
        session_timeout_ms: join.session_timeout_ms,
        rebalance_timeout_ms: join.rebalance_timeout_ms,
        protocols: once.map(|(name, metadata)| (name.clone(), Bytes::copy_from_slice(metadata))).collect(),
    }
}

/// Builds a member ID in Kafka's format, which operators search their logs for: the client ID or instance ID,
/// then a UUID.
fn member_id(of: &str, drawn: Uuid) -> String {
    let hex: String = drawn.0.iter().map(|byte| format!("{byte:02x}")).collect();
    let of = &of[..of.floor_char_boundary(TEXT_BYTES_MAX - ID_SUFFIX_BYTES)];
    format!("{of}-{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
}

#[cfg(test)]
#[path = "join_test.rs"]
mod tests;

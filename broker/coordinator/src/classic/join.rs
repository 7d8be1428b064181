//! JoinGroup: into the group, or into its next generation.
//!
//! A new dynamic member is only given an id, and is a member when it comes again with that (KIP-394): clients that give up and
//! try again would fill the group with members that nobody is. A static member that comes back without its id takes the place of
//! the one that it was (KIP-345), and a stable group does not rebalance for it, even if it
//! subscribes to other topics. Kafka's classic protocol does the same.

use super::group::{Group, State};
use super::members::{Member, Terms, millis};
use crate::memory::{GROUP_BYTES, MEMBER_BYTES};
use crate::step_context::Turn;
use crate::{Answer, Join, Joined, Refusal, Token};
use bytes::Bytes;
use model::time::Duration;
use model::{Timestamp, Uuid};
use std::collections::{BTreeMap, BTreeSet};

/// How long a member that doesn't know its id yet may wait for the others. It can't send heartbeats meanwhile, so nobody knows
/// whether it is still there: if it is, it tries again.
const NEW_MEMBER_WAIT_MAX: Duration = Duration::from_secs(300);

/// How long the others wait for whoever was given an id. Most come back at once; librdkafka now and then asks twice and uses the
/// second id only. Who comes later is taken in all the same: Java's consumer goes on only when its application polls, and one that
/// polls seldom would otherwise be late with every id.
const OWNER_WAIT_MAX: Duration = Duration::from_secs(5);

/// Ids given out in a group whose owners have not joined with them yet. Beyond, the group is full.
const PENDING_MAX: usize = 10_000;

/// Bytes that a text in a record may have.
const TEXT_BYTES_MAX: usize = i16::MAX as usize;

/// Bytes of a member's id behind the client's or the instance's.
const ID_SUFFIX_BYTES: usize = 37;

impl Group {
    /// Somebody joins. The answer comes when all others have joined too.
    pub(crate) fn join(&mut self, token: Token, join: &Join, drawn: Uuid, turn: &mut Turn) {
        let takes_over = join.instance.as_ref().filter(|_| join.member.is_empty());
        let place = takes_over.and_then(|instance| self.members.of_instance(instance));
        let place = place.unwrap_or(&join.member).clone();
        if !self.has_room_for(&place, turn.settings.size_max) {
            self.remove(&place, turn);
            // Nor does anybody wait for whoever was given an id in vain.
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

    /// Estimated bytes that a join adds, where it takes the `place` of a member if the group has that one.
    fn added_bytes(&self, place: &str, join: &Join, terms: &Terms) -> usize {
        if let Some(member) = self.members.get(place) {
            return terms.bytes().saturating_sub(member.terms.bytes());
        }
        let ids = join.client.id.len() + join.instance.as_ref().map_or(0, String::len);
        let group =
            if self.counted == 0 { GROUP_BYTES + 2 * self.id.len() + join.protocol_type.len() } else { 0 };
        group + MEMBER_BYTES + self.id.len() + 6 * ids + terms.bytes()
    }

    /// Whether the group is small enough. While members join, those that have joined count, so that the last ones are left out
    /// of a group that has become too large.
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

    /// Somebody who has no id yet, or has lost it.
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

    /// Somebody who was given an id before.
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
            // It may have missed the answer.
            State::CompletingRebalance => as_before,
            // A leader that joins again has seen something that the group does not know: other partitions, for one.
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

    /// Takes a member in whom the group didn't have.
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

    /// A static member is back under another id. Who has the old one is an impostor from now on.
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
        // Whoever assigns may know the old id only, unless that is done.
        let stays =
            matches!(self.state, State::Stable) && self.protocol.as_ref() == Some(&self.members.vote());
        if !(stays && self.rewrite(old, &id, turn)) {
            self.park(token, &id, turn);
            return self.rebalance(turn);
        }
        let joined = if join.can_skip_assignment {
            self.joined(&id, self.leader.as_ref() == Some(&id))
        } else {
            // A leader that does not know that it can skip the assignment must not take itself for one (KIP-814).
            let leader = led_by.expect("a stable group has a leader");
            Joined { leader, members: Vec::new(), ..self.joined(&id, false) }
        };
        turn.answer_committed(token, Answer::Joined(Ok(joined)));
    }

    /// Writes a stable generation down anew, in which a member has another id.
    fn rewrite(&mut self, old: &str, id: &str, turn: &mut Turn) -> bool {
        let written = self.recorded.generation().expect("a stable generation is written down");
        let renamed = |known: &str| if known == old { id.to_owned() } else { known.to_owned() };
        let members = written.members.iter();
        let assignments: BTreeMap<String, Bytes> =
            members.map(|member| (renamed(&member.member_id), member.assignment.clone())).collect();
        let since = Timestamp(written.current_state_timestamp);
        self.write(since, |id| assignments.get(id).cloned().unwrap_or_default(), turn).is_ok()
    }

    /// The answer waits. An earlier one of the same member won't be read, or tells it to try again.
    fn park(&mut self, token: Token, id: &str, turn: &mut Turn) {
        if let Some(before) = self.members.wait(id, token) {
            turn.refuse_join(before, Refusal::RebalanceInProgress, id.to_owned());
        }
    }
}

/// What a member says of itself. Its bytes are copied: they must not hold on to the request's.
fn terms(join: &Join) -> Terms {
    let mut names = BTreeSet::new();
    let once = join.protocols.iter().filter(|(name, _)| names.insert(name));
    Terms {
        session_timeout_ms: join.session_timeout_ms,
        rebalance_timeout_ms: join.rebalance_timeout_ms,
        protocols: once.map(|(name, metadata)| (name.clone(), Bytes::copy_from_slice(metadata))).collect(),
    }
}

/// The client's id, or the instance's, and a UUID: Kafka's form, which people look for in their logs.
fn member_id(of: &str, drawn: Uuid) -> String {
    let hex: String = drawn.0.iter().map(|byte| format!("{byte:02x}")).collect();
    let of = &of[..of.floor_char_boundary(TEXT_BYTES_MAX - ID_SUFFIX_BYTES)];
    format!("{of}-{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
}

#[cfg(test)]
#[path = "join_test.rs"]
mod tests;

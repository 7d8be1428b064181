//! The state machine of one classic group: its members, and the rebalance from one generation to the next.
//!
//! ```text
//! from                         when                                             to
//! Empty                        a member joins                                   PreparingRebalance
//! PreparingRebalance           all members have joined, or the timeout expires  CompletingRebalance, next generation
//! PreparingRebalance           no members are left                              Empty, next generation
//! CompletingRebalance          the leader sends the assignments                 Stable
//! CompletingRebalance, Stable  a member joins with new metadata, leaves,        PreparingRebalance
//!                              times out, or sends no SyncGroup in time
//! ```
//!
//! An empty group remains until its last offset expires or it is deleted. Kafka's `Dead` state corresponds to
//! a group that does not exist.
//!
//! A generation is persisted when its assignments are known (`sync.rs`), and when it is empty. A new
//! coordinator therefore resumes the last generation that had assignments, as a stable group. Members of a
//! later, unfinished generation have to rejoin. Only a downgrade persists members whose assignments are
//! incomplete. That record names no leader, and the group resumes it with a rebalance.

use super::members::{JoinParameters, Member, Members};
use crate::kind::GroupKind;
use crate::persisted_group::PersistedGroup;
use crate::step_context::StepContext;
use crate::timers::{GroupTimer, TimerKey};
use crate::{Client, GroupError, GroupResponse, Joined, RebalanceCause, Token};
use bytes::Bytes;
use model::time::Duration;
use model::{Instant, Timestamp};
use records::group::{GroupMetadataKey, GroupMetadataValue, GroupRecord, MemberMetadata};
use std::collections::{BTreeMap, BTreeSet};

/// Minimum interval between checks for returning static members, however short their rebalance timeout is.
const STATIC_MEMBER_WAIT_MIN: Duration = Duration::from_secs(1);

/// Record overhead of a group or a member, in bytes, besides its strings, subscription and assignment.
const FIXED_BYTES: usize = 64;

/// The state of a group.
#[derive(Clone, Debug)]
pub(crate) enum State {
    /// The group has no members.
    Empty,
    /// Waiting for the members to join, until `deadline` at the latest.
    PreparingRebalance {
        /// Set if the group was empty, in which case it also waits for members that it does not know yet.
        initial: Option<InitialDelay>,
    },
    /// Waiting for the leader's assignments.
    CompletingRebalance,
    /// The assignments are available to the members.
    Stable,
}

/// The state of the initial rebalance delay.
#[derive(Clone, Debug)]
pub(crate) struct InitialDelay {
    /// Whether a member has joined since the delay was last extended.
    pub(crate) grew: bool,
    /// Total time by which the delay may still be extended.
    remaining: Duration,
}

/// A member ID that was issued but has not been used to join yet (KIP-394).
#[derive(Clone, Debug, Default)]
pub(crate) struct PendingMember {
    /// Whether a rebalance waits for this client.
    pub(crate) awaited: bool,
    /// When the ID expires.
    pub(crate) expires_at: Instant,
    /// Fires first when the rebalance stops waiting for the client, and again when the ID expires.
    pub(crate) timer: GroupTimer,
}

/// A group: its offsets, its kind, and the state of the classic protocol.
#[derive(Clone, Debug)]
pub(crate) struct Group {
    pub(crate) id: String,
    /// The persisted state, which is all that a new coordinator would know.
    pub(crate) persisted: PersistedGroup,
    /// Unless the kind is classic, the fields below are those of an empty group.
    pub(crate) kind: GroupKind,
    pub(crate) state: State,
    /// For example `consumer` or `connect`. Empty for a group that only commits offsets.
    pub(crate) protocol_type: String,
    /// The generation that the members know, which may not be in the log yet.
    pub(crate) generation: i32,
    /// The assignor of this generation. Invariant: set in `CompletingRebalance` and `Stable`.
    pub(crate) protocol: Option<String>,
    /// The leader's member ID. Invariant: names a member, and is set if the group has members.
    pub(crate) leader: Option<String>,
    pub(crate) members: Members,
    /// The members' metadata at the start of this generation, on which its assignments are based. `None`
    /// before the first generation.
    pub(crate) subscriptions: Option<Vec<Bytes>>,
    /// Their total length.
    pub(crate) subscription_bytes: usize,
    /// Issued member IDs that have not been used to join yet.
    pub(crate) pending: BTreeMap<String, PendingMember>,
    /// Members that have not sent SyncGroup in this generation.
    pub(crate) unsynced: BTreeSet<String>,
    /// The deadline for the members' JoinGroup or SyncGroup requests.
    pub(crate) deadline: GroupTimer,
    /// The client whose JoinGroup created the group, and to which its metadata is charged. Empty if a commit
    /// or log replay created it.
    pub(crate) creator: Client,
    /// The bytes currently charged for this group in [`Memory`](crate::memory::Memory).
    pub(crate) charged_bytes: usize,
}

impl Group {
    /// Creates an empty group.
    pub(crate) fn new(id: &str) -> Group {
        Group {
            id: id.to_owned(),
            persisted: PersistedGroup::default(),
            kind: GroupKind::Classic,
            state: State::Empty,
            protocol_type: String::new(),
            generation: 0,
            protocol: None,
            leader: None,
            members: Members::default(),
            subscriptions: None,
            subscription_bytes: 0,
            pending: BTreeMap::new(),
            unsynced: BTreeSet::new(),
            deadline: GroupTimer::default(),
            creator: Client::default(),
            charged_bytes: 0,
        }
    }

    /// Restores the group from its persisted generation, and starts a session for each member.
    pub(crate) fn resume(&mut self, context: &mut StepContext) {
        let Some(value) = self.persisted.generation().cloned() else { return };
        self.protocol_type = value.protocol_type;
        self.generation = value.generation;
        self.set_subscriptions(Some(value.members.iter().map(|it| it.subscription.clone()).collect()));
        let protocol = value.protocol.unwrap_or_default();
        for member in value.members {
            let known = member.group_instance_id.as_ref().and_then(|id| self.members.by_instance(id));
            // Skip empty and duplicate IDs. Any client with write access to the topic can produce such a
            // record.
            if member.member_id.is_empty() || known.is_some() || self.members.get(&member.member_id).is_some()
            {
                continue;
            }
            let rebalance_timeout_ms = if member.rebalance_timeout == -1 {
                member.session_timeout
            } else {
                member.rebalance_timeout
            };
            let terms = JoinParameters {
                session_timeout_ms: member.session_timeout,
                rebalance_timeout_ms,
                protocols: vec![(protocol.clone(), member.subscription)],
            };
            let client = Client { id: member.client_id, host: member.client_host };
            self.members
                .insert(member.member_id.clone(), Member::new(member.group_instance_id, client, terms));
            self.renew_session(&member.member_id, context);
        }
        if self.members.is_empty() {
            return;
        }
        let first = self.members.iter().next().map(|(id, _)| id.clone());
        let is_incomplete = value.leader.is_none();
        self.leader = value.leader.filter(|id| self.members.get(id).is_some()).or(first);
        self.protocol = Some(protocol);
        self.state = State::Stable;
        if self.members.len() > context.settings.size_max {
            // `group.max.size` was lowered, or a static member missed a rebalance. The members that rejoin
            // last are rejected.
            self.report(RebalanceCause::TooLarge, "", context);
            self.prepare(context);
        } else if is_incomplete {
            self.prepare(context);
        }
    }

    /// Queues a record for appending, and applies it immediately.
    pub(crate) fn append(&mut self, record: GroupRecord, context: &mut StepContext) {
        context.uncommitted.track(&record, &self.persisted);
        self.persisted.replay(&record);
        context.effects.records.push(record);
    }

    /// Persists this generation and its assignments. Fails if they exceed the record size or the memory
    /// limit.
    pub(crate) fn persist_generation(
        &mut self,
        since: Timestamp,
        assignment: impl Fn(&str) -> Bytes,
        context: &mut StepContext,
    ) -> Result<(), GroupError> {
        let value = self.value(since, assignment);
        let bytes = record_size(&value);
        if bytes > context.settings.record_bytes_max {
            return Err(GroupError::RecordTooLarge);
        }
        let added = bytes.saturating_sub(self.persisted.generation_bytes());
        if !context.memory.admits(&self.creator, added, self.members.len()) {
            return Err(GroupError::MetadataLimitReached);
        }
        self.append(GroupRecord::Group(self.key(), Some(value)), context);
        Ok(())
    }

    /// Restarts a member's session timeout.
    pub(crate) fn renew_session(&mut self, id: &str, context: &mut StepContext) {
        let member = self.members.get_mut(id).expect("the member exists");
        let until = context.now + member.session_timeout();
        context.timers.set(&mut member.session, &self.id, id, until);
    }

    /// Starts a rebalance after a membership change, or completes the current join phase if possible.
    pub(crate) fn rebalance(&mut self, context: &mut StepContext) {
        match self.state {
            State::PreparingRebalance { .. } => self.complete_if_joined(context),
            _ => self.prepare(context),
        }
    }

    /// Enters `PreparingRebalance`, which requires all members to rejoin.
    fn prepare(&mut self, context: &mut StepContext) {
        self.fail_delayed_syncs(GroupError::RebalanceInProgress, context);
        self.unsynced.clear();
        let timeout = self.members.rebalance_timeout();
        if let State::Empty = self.state {
            let delay = context.settings.initial_rebalance_delay;
            let initial = InitialDelay { grew: false, remaining: timeout.saturating_sub(delay) };
            self.state = State::PreparingRebalance { initial: Some(initial) };
            self.set_deadline(delay, context);
        } else {
            self.state = State::PreparingRebalance { initial: None };
            self.set_deadline(timeout, context);
            self.complete_if_joined(context);
        }
    }

    /// Completes the join phase if all members have joined. A group that was empty waits for the initial
    /// delay.
    pub(crate) fn complete_if_joined(&mut self, context: &mut StepContext) {
        let State::PreparingRebalance { initial } = &self.state else { return };
        let joined = self.members.joining() == self.members.len()
            && !self.pending.values().any(|pending| pending.awaited);
        if joined && (initial.is_none() || self.members.is_empty()) {
            self.complete(context);
        }
    }

    /// Starts the next generation, without the dynamic members that did not rejoin in time.
    fn complete(&mut self, context: &mut StepContext) {
        for id in self.members.late() {
            self.report(RebalanceCause::RebalanceTimeout, &id, context);
            self.remove(&id, context);
        }
        if self.members.is_empty() {
            return self.become_empty(context);
        }
        let Some(leader) = self.members.next_leader(self.leader.as_ref()) else {
            // Only static members remain and none has rejoined. They may do so until their sessions expire.
            return self.set_deadline(self.members.rebalance_timeout().max(STATIC_MEMBER_WAIT_MIN), context);
        };
        self.generation = next_generation(self.generation);
        self.protocol = Some(self.members.select_protocol());
        self.leader = Some(leader);
        self.state = State::CompletingRebalance;
        self.record_subscriptions();
        self.set_deadline(self.members.rebalance_timeout(), context);
        let ids: Vec<String> = self.members.iter().map(|(id, _)| id.clone()).collect();
        for id in &ids {
            self.renew_session(id, context);
            self.members.get_mut(id).expect("still a member").new = false;
            if let Some(token) = self.members.take_delayed_join(id) {
                context.respond(token, GroupResponse::Joined(Ok(self.join_response(id, false))));
            }
        }
        self.unsynced = ids.into_iter().collect();
    }

    fn record_subscriptions(&mut self) {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        let metadata = self.members.iter().filter_map(|(_, member)| member.parameters.metadata(protocol));
        self.set_subscriptions(Some(metadata.cloned().collect()));
    }

    pub(crate) fn set_subscriptions(&mut self, subscriptions: Option<Vec<Bytes>>) {
        self.subscription_bytes = subscriptions.iter().flatten().map(Bytes::len).sum();
        self.subscriptions = subscriptions;
    }

    fn become_empty(&mut self, context: &mut StepContext) {
        context.timers.clear(&mut self.deadline, &self.id, "");
        self.generation = next_generation(self.generation);
        (self.protocol, self.leader, self.state) = (None, None, State::Empty);
        self.persist_empty(context.wall, context);
    }

    /// Persists a generation without members.
    pub(crate) fn persist_empty(&mut self, since: Timestamp, context: &mut StepContext) {
        self.record_subscriptions();
        let value = self.value(since, |_| Bytes::new());
        self.append(GroupRecord::Group(self.key(), Some(value)), context);
    }

    /// Persists generation 0, which has no members. As in Kafka, it is the first record of a new group.
    pub(crate) fn persist_creation(&mut self, context: &mut StepContext) {
        let empty = Group { protocol_type: self.protocol_type.clone(), ..Group::new(&self.id) };
        let value = empty.value(context.wall, |_| Bytes::new());
        self.append(GroupRecord::Group(self.key(), Some(value)), context);
    }

    /// Builds the JoinGroup response for a member.
    pub(crate) fn join_response(&self, member: &str, skip_assignment: bool) -> Joined {
        let protocol = self.protocol.clone().expect("a generation has an assignor");
        let leader = self.leader.clone().expect("a generation has a leader");
        let member_entry = |(id, member): (&String, &Member)| {
            let metadata = member.parameters.metadata(&protocol).expect("every member supports the assignor");
            (id.clone(), member.instance.clone(), metadata.clone())
        };
        let members =
            if leader == member { self.members.iter().map(member_entry).collect() } else { Vec::new() };
        Joined {
            generation: self.generation,
            protocol_type: self.protocol_type.clone(),
            protocol,
            leader,
            skip_assignment,
            member: member.to_owned(),
            members,
        }
    }

    /// Handles a dequeued timer of this group, which may have been postponed since it was queued.
    pub(crate) fn on_timer(&mut self, key: TimerKey, context: &mut StepContext) {
        let id = key.member.clone();
        let timer = match (self.pending.get_mut(&id), self.members.get_mut(&id)) {
            (Some(pending), _) => &mut pending.timer,
            (None, Some(member)) => &mut member.session,
            (None, None) => &mut self.deadline,
        };
        match context.timers.fires(timer, key, context.now) {
            true if id.is_empty() => self.on_deadline(context),
            true => self.on_session_timeout(&id, context),
            false => {}
        }
    }

    /// Handles the expiry of the JoinGroup or SyncGroup deadline.
    fn on_deadline(&mut self, context: &mut StepContext) {
        match &mut self.state {
            State::PreparingRebalance { initial: Some(initial) }
                if initial.grew && !initial.remaining.is_zero() =>
            {
                let delay = context.settings.initial_rebalance_delay.min(initial.remaining);
                *initial = InitialDelay { grew: false, remaining: initial.remaining - delay };
                self.set_deadline(delay, context);
            }
            State::PreparingRebalance { .. } => self.complete(context),
            State::CompletingRebalance | State::Stable => {
                for id in std::mem::take(&mut self.unsynced) {
                    self.report(RebalanceCause::SyncTimeout, &id, context);
                    self.remove(&id, context);
                }
                self.prepare(context);
            }
            State::Empty => unreachable!("an empty group has no deadline"),
        }
    }

    /// Handles the timer of a member's session or of a pending member ID.
    fn on_session_timeout(&mut self, id: &str, context: &mut StepContext) {
        if let Some(pending) = self.pending.get_mut(id) {
            pending.awaited = false;
            if pending.expires_at > context.now {
                context.timers.set(&mut pending.timer, &self.id, id, pending.expires_at);
            } else {
                self.pending.remove(id);
            }
            return self.complete_if_joined(context);
        }
        // A member with a delayed request gets a new session with the response.
        if self.members.get(id).is_some_and(|member| !member.has_delayed_request()) {
            self.report(RebalanceCause::SessionTimeout, id, context);
            self.remove(id, context);
            self.rebalance(context);
        }
    }

    /// Removes a member, which is unknown from then on. The caller must rebalance the group.
    pub(crate) fn remove(&mut self, id: &str, context: &mut StepContext) {
        self.remove_with_error(id, GroupError::UnknownMemberId, context);
        if self.leader.as_deref() == Some(id) {
            self.leader = self.members.iter().next().map(|(id, _)| id.clone());
        }
    }

    /// Removes a member if it exists, and fails its delayed requests with the given error.
    pub(crate) fn remove_with_error(&mut self, id: &str, error: GroupError, context: &mut StepContext) {
        let Some((mut member, joining)) = self.members.remove(id) else { return };
        context.timers.clear(&mut member.session, &self.id, id);
        if let Some(token) = joining {
            // An unknown member must rejoin with an empty ID.
            let id = if error == GroupError::UnknownMemberId { "" } else { id };
            context.reject_join(token, error, id.to_owned());
        }
        if let Some(token) = member.syncing {
            context.respond(token, GroupResponse::Synced(Err(error)));
        }
        self.unsynced.remove(id);
    }

    /// Fails all delayed SyncGroup requests.
    pub(crate) fn fail_delayed_syncs(&mut self, error: GroupError, context: &mut StepContext) {
        if !matches!(self.state, State::CompletingRebalance) {
            return;
        }
        let waiting = |(id, member): (&String, &mut Member)| Some((id.clone(), member.syncing.take()?));
        let tokens: Vec<(String, Token)> = self.members.iter_mut().filter_map(waiting).collect();
        for (id, token) in tokens {
            context.respond(token, GroupResponse::Synced(Err(error)));
            self.renew_session(&id, context);
        }
    }

    pub(crate) fn set_deadline(&mut self, time: Duration, context: &mut StepContext) {
        context.timers.set(&mut self.deadline, &self.id, "", context.now + time);
    }

    pub(crate) fn key(&self) -> GroupMetadataKey {
        GroupMetadataKey { group: self.id.clone() }
    }

    /// The record value for this generation.
    fn value(&self, since: Timestamp, assignment: impl Fn(&str) -> Bytes) -> GroupMetadataValue {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        let written = |(id, member): (&String, &Member)| MemberMetadata {
            member_id: id.clone(),
            group_instance_id: member.instance.clone(),
            client_id: member.client.id.clone(),
            client_host: member.client.host.clone(),
            rebalance_timeout: member.parameters.rebalance_timeout_ms,
            session_timeout: member.parameters.session_timeout_ms,
            subscription: member
                .parameters
                .metadata(protocol)
                .expect("every member supports the assignor")
                .clone(),
            assignment: assignment(id),
        };
        GroupMetadataValue {
            protocol_type: self.protocol_type.clone(),
            generation: self.generation,
            protocol: self.protocol.clone(),
            leader: self.leader.clone(),
            current_state_timestamp: since.0,
            members: self.members.iter().map(written).collect(),
        }
    }

    /// Checks the invariants. Called after every operation on the group.
    pub(crate) fn assert_invariants(&self) {
        match &self.state {
            State::Empty => {
                assert!(self.members.is_empty() && self.leader.is_none(), "an empty group has no members");
                assert!(!self.deadline.is_set(), "an empty group has no deadline");
            }
            State::PreparingRebalance { .. } => {
                assert!(self.deadline.is_set(), "the join phase has a deadline");
                assert!(self.unsynced.is_empty(), "no SyncGroup is expected during the join phase");
            }
            State::CompletingRebalance | State::Stable => {
                let leader = self.leader.as_ref().expect("a generation has a leader");
                assert!(self.members.get(leader).is_some(), "the leader {leader} is a member");
                assert!(self.protocol.is_some(), "a generation has an assignor");
                assert_eq!(self.members.joining(), 0, "every JoinGroup got its response");
                assert_eq!(
                    self.deadline.is_set(),
                    !self.unsynced.is_empty(),
                    "a deadline is set exactly while SyncGroup requests are outstanding"
                );
            }
        }
        if let State::Stable = self.state {
            let written = self.persisted.generation().expect("a stable generation is persisted");
            assert_eq!(written.generation, self.generation, "the log has the stable generation");
        }
    }
}

/// An upper bound on the size of a generation's record, in bytes.
pub(crate) fn record_size(value: &GroupMetadataValue) -> usize {
    let text = |text: &Option<String>| text.as_ref().map_or(0, String::len);
    let members = value.members.iter().map(|member| {
        let texts = member.member_id.len() + member.client_id.len() + member.client_host.len();
        texts
            + text(&member.group_instance_id)
            + member.subscription.len()
            + member.assignment.len()
            + FIXED_BYTES
    });
    let group = value.protocol_type.len() + text(&value.protocol) + text(&value.leader) + FIXED_BYTES;
    group + members.sum::<usize>()
}

/// Generations start at 1 and wrap around to 1, because clients treat a negative generation as "none".
fn next_generation(generation: i32) -> i32 {
    generation.checked_add(1).unwrap_or(1)
}

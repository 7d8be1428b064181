//! A minimal model of a group coordinator: one group, the classic protocol and Kafka's error codes. The last
//! synced generation and the offsets survive a failover.

use super::config::{GroupConfig, Offsets};
use super::membership::{GroupRequest, GroupResponse, Joined, MemberGeneration};
use bytes::Bytes;
use model::time::Instant;
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet};

/// A client incarnation and its request ID.
type Caller = (u64, u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// Waiting for members to join, since this time.
    Preparing(Instant),
    /// Waiting for the leader's assignment.
    Completing,
    Stable,
}

#[derive(Clone, Debug)]
struct ModelMember {
    subscription: Bytes,
    assignment: Bytes,
    last_heartbeat: Instant,
}

#[derive(Clone, Debug)]
struct Group {
    phase: Phase,
    generation: i32,
    assignor: String,
    members: BTreeMap<String, ModelMember>,
}

/// The model coordinator.
pub(super) struct Model {
    config: GroupConfig,
    /// The coordinator's node ID.
    pub(super) node: i32,
    group: Group,
    persisted: Group,
    offsets: Offsets,
    /// Member IDs that were issued but have not joined yet.
    pending_ids: BTreeSet<String>,
    next_name: u64,
    joining: BTreeMap<String, Caller>,
    syncing: BTreeMap<String, Caller>,
    responses: Vec<(Caller, GroupResponse)>,
}

impl Model {
    pub(super) fn new(config: GroupConfig) -> Model {
        let group =
            Group { phase: Phase::Stable, generation: 0, assignor: String::new(), members: BTreeMap::new() };
        Model {
            config,
            node: 0,
            persisted: group.clone(),
            group,
            offsets: Offsets::new(),
            pending_ids: BTreeSet::new(),
            next_name: 0,
            joining: BTreeMap::new(),
            syncing: BTreeMap::new(),
            responses: Vec::new(),
        }
    }

    /// Whether `member` is a current member of the group.
    pub(super) fn has_member(&self, member: &str) -> bool {
        self.group.members.contains_key(member)
    }

    pub(super) fn responses(&mut self) -> Vec<(Caller, GroupResponse)> {
        std::mem::take(&mut self.responses)
    }

    /// Moves the coordinator to another broker, keeping only the persisted state.
    pub(super) fn fail_over(&mut self, now: Instant) {
        self.node += 1;
        self.group = self.persisted.clone();
        self.group.members.values_mut().for_each(|state| state.last_heartbeat = now);
        (self.joining, self.syncing) = (BTreeMap::new(), BTreeMap::new());
    }

    pub(super) fn tick(&mut self, now: Instant) {
        let (session, rebalance_timeout) = (self.config.session_timeout, self.config.poll_interval_max);
        let waits = |name: &String| self.joining.contains_key(name) || self.syncing.contains_key(name);
        let dead = |(name, state): (&String, &ModelMember)| {
            (!waits(name) && now - state.last_heartbeat >= session).then(|| name.clone())
        };
        let mut expired: Vec<String> = self.group.members.iter().filter_map(dead).collect();
        if matches!(self.group.phase, Phase::Preparing(since) if now - since >= rebalance_timeout) {
            expired
                .extend(self.group.members.keys().filter(|name| !self.joining.contains_key(*name)).cloned());
        }
        expired.iter().for_each(|name| self.remove(name, now));
        self.try_join(now);
    }

    pub(super) fn handle(&mut self, caller: Caller, request: GroupRequest, now: Instant) {
        let response = match request {
            GroupRequest::Join(identity, subscriptions) => {
                if identity.member.is_empty() {
                    self.next_name += 1;
                    let name = format!("m{}-{}", caller.0, self.next_name);
                    self.pending_ids.insert(name.clone());
                    GroupResponse::MemberIdRequired(name)
                } else if !self.pending_ids.remove(&identity.member) && !self.has_member(&identity.member) {
                    GroupResponse::Error(ErrorCode::UnknownMemberId)
                } else {
                    let (assignor, subscription) = subscriptions[0].clone();
                    self.group.assignor = assignor.name().to_string();
                    let state = ModelMember { subscription, assignment: Bytes::new(), last_heartbeat: now };
                    self.group.members.insert(identity.member.clone(), state);
                    self.prepare(now);
                    self.joining.insert(identity.member, caller);
                    return self.try_join(now);
                }
            }
            GroupRequest::Sync(identity, _, assignments) => {
                match (self.validate_member(&identity, now), self.group.phase) {
                    (Some(code), _) => GroupResponse::Error(code),
                    (None, Phase::Preparing(_)) => GroupResponse::Error(ErrorCode::RebalanceInProgress),
                    (None, Phase::Stable) => {
                        GroupResponse::Synced(self.group.members[&identity.member].assignment.clone())
                    }
                    (None, Phase::Completing) => {
                        let leads = self.group.members.keys().next() == Some(&identity.member);
                        self.syncing.insert(identity.member, caller);
                        if leads {
                            self.assign(assignments);
                        }
                        return;
                    }
                }
            }
            GroupRequest::Heartbeat(identity) => {
                match (self.validate_member(&identity, now), self.group.phase) {
                    (Some(code), _) => GroupResponse::Error(code),
                    (None, Phase::Preparing(_)) => GroupResponse::Error(ErrorCode::RebalanceInProgress),
                    _ => GroupResponse::Done,
                }
            }
            GroupRequest::Leave(identity) => {
                self.remove(&identity.member, now);
                self.try_join(now);
                GroupResponse::Done
            }
            GroupRequest::Commit(identity, offsets) => {
                match (self.validate_member(&identity, now), self.group.phase) {
                    (Some(code), _) => GroupResponse::Error(code),
                    (None, Phase::Completing) => GroupResponse::Error(ErrorCode::RebalanceInProgress),
                    _ => {
                        self.offsets.extend(offsets);
                        GroupResponse::Done
                    }
                }
            }
            GroupRequest::FetchOffsets(keys) => {
                let offset = |key| (self.offsets.get(&key).copied(), key);
                let offsets = keys.into_iter().map(offset).map(|(offset, key)| (key, offset));
                GroupResponse::Offsets(offsets.collect())
            }
        };
        self.responses.push((caller, response));
    }

    fn validate_member(&mut self, identity: &MemberGeneration, now: Instant) -> Option<ErrorCode> {
        let Some(state) = self.group.members.get_mut(&identity.member) else {
            return Some(ErrorCode::UnknownMemberId);
        };
        state.last_heartbeat = now;
        (identity.generation != self.group.generation).then_some(ErrorCode::IllegalGeneration)
    }

    fn prepare(&mut self, now: Instant) {
        if !matches!(self.group.phase, Phase::Preparing(_)) {
            self.group.phase = Phase::Preparing(now);
            for (_, caller) in std::mem::take(&mut self.syncing) {
                self.responses.push((caller, GroupResponse::Error(ErrorCode::RebalanceInProgress)));
            }
        }
    }

    fn remove(&mut self, name: &str, now: Instant) {
        if self.group.members.remove(name).is_some() {
            self.joining.remove(name);
            self.prepare(now);
        }
    }

    /// Starts the next generation once all members have joined.
    fn try_join(&mut self, now: Instant) {
        let all_joined = self.group.members.keys().all(|name| self.joining.contains_key(name));
        if !matches!(self.group.phase, Phase::Preparing(_)) || !all_joined {
            return;
        }
        self.group.generation += 1;
        self.group.phase = Phase::Completing;
        if self.group.members.is_empty() {
            self.group.phase = Phase::Stable;
            self.persisted = self.group.clone();
        }
        let leader = self.group.members.keys().next().cloned();
        let subscription =
            |(name, state): (&String, &ModelMember)| (name.clone(), None, state.subscription.clone());
        for (member, caller) in std::mem::take(&mut self.joining) {
            self.group.members.get_mut(&member).expect("a joining member is in the group").last_heartbeat =
                now;
            let members = (Some(&member) == leader.as_ref())
                .then(|| self.group.members.iter().map(subscription).collect());
            let identity = MemberGeneration { member, generation: self.group.generation };
            let assignor = self.group.assignor.clone();
            let joined = Joined { identity, assignor, members, skip_assignment: false };
            self.responses.push((caller, GroupResponse::Joined(joined)));
        }
    }

    fn assign(&mut self, assignments: Vec<(String, Bytes)>) {
        for (name, assignment) in assignments {
            if let Some(state) = self.group.members.get_mut(&name) {
                state.assignment = assignment;
            }
        }
        self.group.phase = Phase::Stable;
        self.persisted = self.group.clone();
        for (name, caller) in std::mem::take(&mut self.syncing) {
            self.responses
                .push((caller, GroupResponse::Synced(self.group.members[&name].assignment.clone())));
        }
    }
}

//! A minimal model of a group coordinator: one group, the classic protocol and Kafka's error codes. The last
//! synced generation and the offsets survive a failover.

use super::config::{GroupConfig, Offsets};
use super::membership::{Joined, Question, Told, Who};
use bytes::Bytes;
use model::time::Instant;
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet};

/// A client incarnation and its request ID.
type Asker = (u64, u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// Waiting for members to join, since this time.
    Preparing(Instant),
    /// Waiting for the leader's assignment.
    Completing,
    Stable,
}

#[derive(Clone, Debug)]
struct Known {
    subscription: Bytes,
    assignment: Bytes,
    heard: Instant,
}

#[derive(Clone, Debug)]
struct Group {
    phase: Phase,
    generation: i32,
    assignor: String,
    members: BTreeMap<String, Known>,
}

/// The model coordinator.
pub(super) struct Model {
    config: GroupConfig,
    /// The coordinator's node ID.
    pub(super) node: i32,
    group: Group,
    written: Group,
    offsets: Offsets,
    /// Member IDs that were issued but have not joined yet.
    named: BTreeSet<String>,
    next_name: u64,
    joining: BTreeMap<String, Asker>,
    syncing: BTreeMap<String, Asker>,
    answers: Vec<(Asker, Told)>,
}

impl Model {
    pub(super) fn new(config: GroupConfig) -> Model {
        let group =
            Group { phase: Phase::Stable, generation: 0, assignor: String::new(), members: BTreeMap::new() };
        Model {
            config,
            node: 0,
            written: group.clone(),
            group,
            offsets: Offsets::new(),
            named: BTreeSet::new(),
            next_name: 0,
            joining: BTreeMap::new(),
            syncing: BTreeMap::new(),
            answers: Vec::new(),
        }
    }

    /// Whether `member` is a current member of the group.
    pub(super) fn knows(&self, member: &str) -> bool {
        self.group.members.contains_key(member)
    }

    pub(super) fn answers(&mut self) -> Vec<(Asker, Told)> {
        std::mem::take(&mut self.answers)
    }

    /// Moves the coordinator to another broker, keeping only the persisted state.
    pub(super) fn fail_over(&mut self, now: Instant) {
        self.node += 1;
        self.group = self.written.clone();
        self.group.members.values_mut().for_each(|known| known.heard = now);
        (self.joining, self.syncing) = (BTreeMap::new(), BTreeMap::new());
    }

    pub(super) fn tick(&mut self, now: Instant) {
        let (session, patience) = (self.config.session_timeout, self.config.poll_interval_max);
        let waits = |name: &String| self.joining.contains_key(name) || self.syncing.contains_key(name);
        let dead = |(name, known): (&String, &Known)| {
            (!waits(name) && now - known.heard >= session).then(|| name.clone())
        };
        let mut gone: Vec<String> = self.group.members.iter().filter_map(dead).collect();
        if matches!(self.group.phase, Phase::Preparing(since) if now - since >= patience) {
            gone.extend(self.group.members.keys().filter(|name| !self.joining.contains_key(*name)).cloned());
        }
        gone.iter().for_each(|name| self.remove(name, now));
        self.try_join(now);
    }

    pub(super) fn ask(&mut self, asker: Asker, question: Question, now: Instant) {
        let told = match question {
            Question::Join(who, subscriptions) => {
                if who.member.is_empty() {
                    self.next_name += 1;
                    let name = format!("m{}-{}", asker.0, self.next_name);
                    self.named.insert(name.clone());
                    Told::Named(name)
                } else if !self.named.remove(&who.member) && !self.knows(&who.member) {
                    Told::Refused(ErrorCode::UnknownMemberId)
                } else {
                    let (assignor, subscription) = subscriptions[0].clone();
                    self.group.assignor = assignor.name().to_string();
                    let known = Known { subscription, assignment: Bytes::new(), heard: now };
                    self.group.members.insert(who.member.clone(), known);
                    self.prepare(now);
                    self.joining.insert(who.member, asker);
                    return self.try_join(now);
                }
            }
            Question::Sync(who, _, assignments) => match (self.refusal(&who, now), self.group.phase) {
                (Some(code), _) => Told::Refused(code),
                (None, Phase::Preparing(_)) => Told::Refused(ErrorCode::RebalanceInProgress),
                (None, Phase::Stable) => Told::Synced(self.group.members[&who.member].assignment.clone()),
                (None, Phase::Completing) => {
                    let leads = self.group.members.keys().next() == Some(&who.member);
                    self.syncing.insert(who.member, asker);
                    if leads {
                        self.assign(assignments);
                    }
                    return;
                }
            },
            Question::Heartbeat(who) => match (self.refusal(&who, now), self.group.phase) {
                (Some(code), _) => Told::Refused(code),
                (None, Phase::Preparing(_)) => Told::Refused(ErrorCode::RebalanceInProgress),
                _ => Told::Done,
            },
            Question::Leave(who) => {
                self.remove(&who.member, now);
                self.try_join(now);
                Told::Done
            }
            Question::Commit(who, offsets) => match (self.refusal(&who, now), self.group.phase) {
                (Some(code), _) => Told::Refused(code),
                (None, Phase::Completing) => Told::Refused(ErrorCode::RebalanceInProgress),
                _ => {
                    self.offsets.extend(offsets);
                    Told::Done
                }
            },
            Question::Fetch(places) => {
                let offset = |place| (self.offsets.get(&place).copied(), place);
                let offsets = places.into_iter().map(offset).map(|(offset, place)| (place, offset));
                Told::Offsets(offsets.collect())
            }
        };
        self.answers.push((asker, told));
    }

    fn refusal(&mut self, who: &Who, now: Instant) -> Option<ErrorCode> {
        let Some(known) = self.group.members.get_mut(&who.member) else {
            return Some(ErrorCode::UnknownMemberId);
        };
        known.heard = now;
        (who.generation != self.group.generation).then_some(ErrorCode::IllegalGeneration)
    }

    fn prepare(&mut self, now: Instant) {
        if !matches!(self.group.phase, Phase::Preparing(_)) {
            self.group.phase = Phase::Preparing(now);
            for (_, asker) in std::mem::take(&mut self.syncing) {
                self.answers.push((asker, Told::Refused(ErrorCode::RebalanceInProgress)));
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
        let everybody = self.group.members.keys().all(|name| self.joining.contains_key(name));
        if !matches!(self.group.phase, Phase::Preparing(_)) || !everybody {
            return;
        }
        self.group.generation += 1;
        self.group.phase = Phase::Completing;
        if self.group.members.is_empty() {
            self.group.phase = Phase::Stable;
            self.written = self.group.clone();
        }
        let leader = self.group.members.keys().next().cloned();
        let subscription =
            |(name, known): (&String, &Known)| (name.clone(), None, known.subscription.clone());
        for (member, asker) in std::mem::take(&mut self.joining) {
            self.group.members.get_mut(&member).expect("it joins").heard = now;
            let members = (Some(&member) == leader.as_ref())
                .then(|| self.group.members.iter().map(subscription).collect());
            let who = Who { member, generation: self.group.generation };
            let assignor = self.group.assignor.clone();
            let joined = Joined { who, assignor, members, skip_assignment: false };
            self.answers.push((asker, Told::Joined(joined)));
        }
    }

    fn assign(&mut self, assignments: Vec<(String, Bytes)>) {
        for (name, assignment) in assignments {
            if let Some(known) = self.group.members.get_mut(&name) {
                known.assignment = assignment;
            }
        }
        self.group.phase = Phase::Stable;
        self.written = self.group.clone();
        for (name, asker) in std::mem::take(&mut self.syncing) {
            self.answers.push((asker, Told::Synced(self.group.members[&name].assignment.clone())));
        }
    }
}

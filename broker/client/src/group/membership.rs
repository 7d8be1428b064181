//! A member's part in its group: when it joins, what it then reads, and when it has to let go of that.
//!
//! ```text
//!         the owner polls          joined                    synced
//! idle ─────────────────▶ joining ───────▶ (assigning) ──▶ syncing ───────▶ stable
//!  ▲                         ▲                                │               │
//!  │                         ├──── refused, or no answer ─────┘               │
//!  │                         └──── the owner has let go of what others get ◀──┤ the group rebalances
//!  └──────── the coordinator does not know the member, or the owner hangs ────┘
//! ```
//!
//! Whoever leads a generation is told who is in it, and assigns. It also looks out for new partitions, and for topics that are gone,
//! for which it has the group rebalance.
//!
//! Between the member and its owner there is one rule: *what the owner was handed is its own until it polls again*. So nothing
//! is given away before the owner has been told and has polled once more; what was read is committed before that; and a member
//! that was reset tells what is lost before it joins again. What a member does not hold it never commits.
//!
//! Answers, and what they mean, are in `answers`.

mod answers;

use super::assignor::{Assignor, Subscriber};
use super::config::{Assignment, Change, CommitError, GroupConfig, Offsets, Place};
use super::coordinator::Coordinator;
use crate::consumer::Progress;
use crate::metadata::Metadata;
use bytes::Bytes;
use model::time::{Duration, Instant};
use protocol::ErrorCode;
use records::consumer_protocol::{self, ConsumerProtocolSubscription, OwnedTopicPartition};
use std::collections::{BTreeMap, BTreeSet};

/// A topic is gone when brokers have said so for so long. Its readers, who believe them sooner, have told their owners by then.
const TOPIC_PATIENCE: Duration = Duration::from_secs(15);

/// Who a member is to its coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Who {
    /// Its id; empty before it was given one.
    pub(super) member: String,
    /// Its generation; -1 for none.
    pub(super) generation: i32,
}

/// What the coordinator is to be asked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Question {
    /// With what each assignor is to know.
    Join(Who, Vec<(Assignor, Bytes)>),
    /// With what everybody gets, from the leader.
    Sync(Who, Assignor, Vec<(String, Bytes)>),
    Heartbeat(Who),
    Leave(Who),
    Commit(Who, Offsets),
    /// How far the group has read these.
    Fetch(Vec<Place>),
}

/// A question under way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Ask {
    pub(super) request: u64,
    pub(super) question: Question,
}

/// What an answer says.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Told {
    Joined(Joined),
    /// The member is to join again with this id (KIP-394).
    Named(String),
    Synced(Bytes),
    /// To all that has no answer but success.
    Done,
    Offsets(BTreeMap<Place, Option<Progress>>),
    Refused(ErrorCode),
    /// There was none.
    Nothing,
}

/// A generation that was joined.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Joined {
    pub(super) who: Who,
    /// By name.
    pub(super) assignor: String,
    /// Everybody, with instance id and subscription, if this member leads.
    pub(super) members: Option<Vec<(String, Option<String>, Bytes)>>,
    /// The leader is to assign nothing: everybody goes on with what they have (KIP-814).
    pub(super) skip_assignment: bool,
}

/// Why something is committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Why {
    /// The owner wants it.
    Owner,
    /// It is time.
    Interval,
    /// Partitions go to others.
    Handover,
}

#[derive(Clone, Debug, PartialEq)]
enum State {
    Idle,
    Joining,
    /// It leads, and waits until it knows the topics that these want.
    Assigning {
        members: Vec<Subscriber>,
        skip: bool,
    },
    Syncing(Vec<(String, Bytes)>),
    Stable,
    /// Until it is dropped.
    Refused(ErrorCode),
}

/// How far the owner is with letting go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Handover {
    None,
    /// What was read is committed first, since then.
    Committing(Instant),
    /// It is, or can't be.
    Committed,
    /// The owner knows. It lets go when it polls again.
    Told,
}

/// A heartbeat under way.
#[derive(Debug)]
struct Beat {
    request: u64,
    since: Instant,
    who: Who,
}

#[derive(Debug)]
struct Commit {
    why: Why,
    offsets: Offsets,
}

/// The core.
#[derive(Debug)]
pub(super) struct Membership {
    config: GroupConfig,
    coordinator: Coordinator,
    state: State,
    who: Who,
    /// That of the generation.
    assignor: Assignor,
    /// What the owner reads, and has not let go of.
    held: BTreeSet<Place>,
    /// Of that, what the group has given to others.
    revoked: BTreeSet<Place>,
    /// What it has been given and not begun: how far the group has read it is not known yet.
    added: Vec<Place>,
    /// What the owner has to hear: first what is lost, then what is new.
    lost: BTreeSet<Place>,
    assignment: Option<Assignment>,
    handover: Handover,
    /// The group rebalances, or has to.
    rejoins: bool,
    /// From the leader: the topics that the group wants, and how many partitions they had when they were assigned.
    watched: Option<BTreeMap<String, i32>>,
    /// When the owner polled last, or waited in a poll.
    polled: Instant,

    next_request: u64,
    /// Of a join or a sync, and when somebody else is asked about the coordinator because of it.
    entering: Option<(u64, Instant)>,
    beat: Option<Beat>,
    next_beat: Instant,
    fetching: Option<u64>,
    commit: Option<Commit>,
    committing: Option<(u64, Why, Who)>,
    /// What became of the owner's.
    committed: Option<Result<(), CommitError>>,
    next_commit: Instant,
    /// Who is to leave, and which request says so.
    farewell: Option<Who>,
    leaving: Option<u64>,
    /// No join, no fetch and no commit before; so many failures in a row.
    not_before: Instant,
    failures: u32,
}

impl Membership {
    pub(super) fn new(config: GroupConfig, now: Instant) -> Membership {
        Membership {
            assignor: config.assignors[0],
            config,
            coordinator: Coordinator::default(),
            state: State::Idle,
            who: Who::nobody(),
            held: BTreeSet::new(),
            revoked: BTreeSet::new(),
            added: Vec::new(),
            lost: BTreeSet::new(),
            assignment: None,
            handover: Handover::None,
            rejoins: false,
            watched: None,
            polled: now,
            next_request: 0,
            entering: None,
            beat: None,
            next_beat: now,
            fetching: None,
            commit: None,
            committing: None,
            committed: None,
            next_commit: now,
            farewell: None,
            leaving: None,
            not_before: now,
            failures: 0,
        }
    }

    pub(super) fn config(&self) -> &GroupConfig {
        &self.config
    }

    /// The group's coordinator, to be found and to be asked.
    pub(super) fn coordinator(&mut self) -> &mut Coordinator {
        &mut self.coordinator
    }

    /// What the owner may read.
    pub(super) fn held(&self) -> &BTreeSet<Place> {
        &self.held
    }

    /// Whether the owner may be handed more of it: not while what it was handed is committed for the last time.
    pub(super) fn reads_on(&self) -> bool {
        self.handover == Handover::None
    }

    /// Why nothing will ever come of it.
    pub(super) fn refusal(&self) -> Option<ErrorCode> {
        match self.state {
            State::Refused(code) => Some(code),
            _ => None,
        }
    }

    /// The owner polls: it is done with all that it was handed, and has heard what it was told.
    pub(super) fn polled(&mut self, now: Instant) {
        self.polled = now;
        if self.state == State::Stable && self.handover == Handover::Told {
            let given: BTreeSet<Place> = self.departing().into_iter().collect();
            self.held.retain(|place| !given.contains(place));
            self.join();
        }
    }

    /// What the owner, who waits, has to hear before anything else.
    pub(super) fn news(&mut self, now: Instant) -> Option<Change> {
        self.polled = now;
        if !self.lost.is_empty() {
            return Some(Change::Lost(std::mem::take(&mut self.lost).into_iter().collect()));
        }
        if let Some(assignment) = self.assignment.take() {
            self.held.extend(assignment.added.iter().map(|(place, _)| place.clone()));
            return Some(Change::Assigned(assignment));
        }
        match self.state {
            State::Idle => self.join(),
            State::Stable if self.rejoins => return self.hand_over(now),
            _ => {}
        }
        self.assert_invariants();
        None
    }

    /// Lets go of what others get, then joins.
    fn hand_over(&mut self, now: Instant) -> Option<Change> {
        let commits = self.config.auto_commit.is_some() && !self.held.is_empty();
        if self.handover == Handover::None && commits {
            self.handover = Handover::Committing(now);
        }
        if let Handover::Committing(since) = self.handover {
            // The others do not wait any longer.
            if now - since < self.config.poll_interval_max {
                return None;
            }
        }
        let departing = self.departing();
        if departing.is_empty() {
            self.join();
            return None;
        }
        self.handover = Handover::Told;
        Some(Change::Revoked(departing))
    }

    /// What the owner has to let go of before the member joins again.
    fn departing(&self) -> Vec<Place> {
        let departing = if self.config.is_cooperative() { &self.revoked } else { &self.held };
        departing.iter().cloned().collect()
    }

    fn join(&mut self) {
        if matches!(self.commit.take(), Some(Commit { why: Why::Owner, .. })) {
            self.committed = Some(Err(CommitError::Rebalancing));
        }
        self.state = State::Joining;
        (self.handover, self.rejoins) = (Handover::None, false);
        self.revoked.clear();
        // Somebody else may get what it has not begun: it does not say that it has it.
        self.added.clear();
        (self.assignment, self.fetching, self.watched) = (None, None, None);
    }

    /// It is no member any more, or of no generation.
    fn reset(&mut self, member: String) {
        let told = if self.handover == Handover::Told { self.departing() } else { Vec::new() };
        self.join();
        self.state = State::Idle;
        self.who = Who { member, generation: -1 };
        self.lost.append(&mut self.held);
        told.iter().for_each(|place| _ = self.lost.remove(place));
        (self.entering, self.beat) = (None, None);
    }

    /// The owner goes for good. True when nothing is left to be said.
    pub(super) fn leave(&mut self, now: Instant) -> bool {
        self.polled = now;
        if self.state == State::Stable && self.config.auto_commit.is_some() && !self.held.is_empty() {
            match self.handover {
                Handover::None => {
                    self.handover = Handover::Committing(now);
                    return false;
                }
                Handover::Committing(_) => return false,
                Handover::Committed | Handover::Told => {}
            }
        }
        self.walk_out();
        self.farewell.is_none() && self.leaving.is_none()
    }

    /// Leaves, unless it is static: then it may be back in time.
    fn walk_out(&mut self) {
        if matches!(self.state, State::Idle | State::Refused(_)) {
            return;
        }
        if !self.who.member.is_empty() && self.config.instance.is_none() {
            self.farewell = Some(self.who.clone());
        }
        self.reset(String::new());
    }

    /// Time has passed; `draw` is random.
    pub(super) fn tick(&mut self, now: Instant, draw: u64) {
        if self.state != State::Idle && now - self.polled >= self.config.poll_interval_max {
            self.walk_out();
        }
        if self.beat.as_ref().is_some_and(|beat| now >= self.overdue(beat)) {
            self.lose_coordinator(now, draw);
        }
        if let Some((_, doubt)) = self.entering.as_mut().filter(|(_, doubt)| *doubt <= now) {
            // It may well wait for the others; or it is none any more, and can't say so.
            *doubt = now + self.config.heartbeat_interval;
            self.coordinator.doubt();
        }
    }

    /// When a heartbeat has been under way for too long: another one must come through within the session.
    fn overdue(&self, beat: &Beat) -> Instant {
        beat.since + self.config.session_timeout / 2
    }

    /// The topics that it has to know of.
    pub(super) fn topics(&self) -> BTreeSet<String> {
        match (&self.state, &self.watched) {
            (State::Assigning { members, .. }, _) => {
                members.iter().flat_map(|member| member.topics.iter().cloned()).collect()
            }
            (_, Some(watched)) => watched.keys().cloned().collect(),
            _ => BTreeSet::new(),
        }
    }

    /// Something may be known of them now. The leader assigns, or has the group rebalance because there are other partitions.
    pub(super) fn learn(&mut self, metadata: &Metadata) {
        let topics = self.topics();
        let is_known = |topic: &String| metadata.topic(topic).is_some() || metadata.error(topic).is_some();
        if topics.is_empty() || !topics.iter().all(is_known) {
            return;
        }
        let is_gone = |topic: &str| metadata.unknown_for(topic).is_some_and(|long| long >= TOPIC_PATIENCE);
        let count = |topic: String| {
            let known = metadata.topic(&topic).filter(|_| !is_gone(&topic));
            (topic, known.map_or(0, |known| known.partitions.len()) as i32)
        };
        let counts: BTreeMap<String, i32> = topics.into_iter().map(count).collect();
        match &self.state {
            State::Assigning { members, skip } => {
                let plan = if *skip { BTreeMap::new() } else { self.assignor.assign(members, &counts) };
                self.state = State::Syncing(answers::written(plan));
                self.watched = Some(counts);
            }
            State::Stable => self.rejoins |= self.watched.as_ref() != Some(&counts),
            _ => {}
        }
    }

    /// What is to be committed now, if its owner waits: all that it was handed.
    pub(super) fn wants_commit(&self, now: Instant) -> Option<Why> {
        let is_busy = self.commit.is_some() || self.committing.is_some();
        if self.state != State::Stable || is_busy || self.not_before > now {
            return None;
        }
        match self.handover {
            Handover::Committing(_) => Some(Why::Handover),
            Handover::None if self.config.auto_commit.is_some() && self.next_commit <= now => {
                (!self.held.is_empty()).then_some(Why::Interval)
            }
            _ => None,
        }
    }

    /// Commits these, as soon as the coordinator can be asked. What becomes of the owner's [`Membership::committed`] tells.
    pub(super) fn commit(&mut self, why: Why, offsets: Offsets, now: Instant) {
        if let Some(interval) = self.config.auto_commit.filter(|_| why != Why::Owner) {
            self.next_commit = now + interval;
        }
        let refused = match self.state {
            State::Stable if offsets.keys().all(|place| self.held.contains(place)) => None,
            State::Joining | State::Assigning { .. } | State::Syncing(_) => Some(CommitError::Rebalancing),
            _ => Some(CommitError::NotOwned),
        };
        match refused {
            None if offsets.is_empty() => self.done(why, Ok(())),
            None => self.commit = Some(Commit { why, offsets }),
            Some(error) => self.done(why, Err(error)),
        }
    }

    /// What became of the owner's commit, once.
    pub(super) fn committed(&mut self) -> Option<Result<(), CommitError>> {
        self.committed.take()
    }

    /// The owner's commit is not to be sent any more. False: it has been.
    pub(super) fn withdraw(&mut self) -> bool {
        self.commit.take_if(|commit| commit.why == Why::Owner);
        !matches!(self.committing, Some((_, Why::Owner, _)))
    }

    /// The next question for the coordinator, if there is one now.
    pub(super) fn ask(&mut self, now: Instant) -> Option<Ask> {
        let request = self.next_request;
        let question = self.question(request, now)?;
        self.next_request += 1;
        Some(Ask { request, question })
    }

    fn question(&mut self, request: u64, now: Instant) -> Option<Question> {
        if let Some(who) = self.farewell.take() {
            self.leaving = Some(request);
            return Some(Question::Leave(who));
        }
        let (calm, who) = (self.not_before <= now, self.who.clone());
        let beats = matches!(self.state, State::Assigning { .. } | State::Stable);
        // First of all: whoever is no member any more had better hear that before the rest.
        if beats && self.beat.is_none() && self.next_beat <= now {
            self.next_beat = now + self.config.heartbeat_interval;
            self.beat = Some(Beat { request, since: now, who: who.clone() });
            return Some(Question::Heartbeat(who));
        }
        match &self.state {
            State::Joining if self.entering.is_none() && calm => {
                self.entering = Some((request, now + self.config.heartbeat_interval));
                Some(Question::Join(who, self.subscriptions()))
            }
            State::Syncing(assignments) if self.entering.is_none() => {
                self.entering = Some((request, now + self.config.heartbeat_interval));
                Some(Question::Sync(who, self.assignor, assignments.clone()))
            }
            State::Stable if !self.added.is_empty() && self.fetching.is_none() && calm => {
                self.fetching = Some(request);
                Some(Question::Fetch(self.added.clone()))
            }
            State::Stable if self.committing.is_none() && calm => {
                let Commit { why, offsets } = self.commit.take()?;
                self.committing = Some((request, why, who.clone()));
                Some(Question::Commit(who, offsets))
            }
            _ => None,
        }
    }

    /// What the assignors are to know, each for itself.
    fn subscriptions(&self) -> Vec<(Assignor, Bytes)> {
        let mut topics = self.config.topics.clone();
        topics.sort();
        topics.dedup();
        let mut owned: Vec<OwnedTopicPartition> = Vec::new();
        for (topic, partition) in &self.held {
            match owned.last_mut().filter(|last| last.topic == *topic) {
                Some(last) => last.partitions.push(*partition),
                None => {
                    owned.push(OwnedTopicPartition { topic: topic.clone(), partitions: vec![*partition] })
                }
            }
        }
        let subscription = |assignor: &Assignor| {
            // Leaders that read version 0 or 1 find the generation here.
            let generation = Bytes::copy_from_slice(&self.who.generation.to_be_bytes());
            let subscription = ConsumerProtocolSubscription {
                topics: topics.clone(),
                user_data: assignor.is_cooperative().then_some(generation),
                owned_partitions: owned.clone(),
                generation_id: self.who.generation,
                rack_id: None,
            };
            (*assignor, consumer_protocol::encode(&subscription).expect("names of topics are short"))
        };
        self.config.assignors.iter().map(subscription).collect()
    }

    /// When there may be something to do though nothing happens: the next such time after now.
    pub(super) fn wake(&self, now: Instant) -> Option<Instant> {
        let is_member = self.state != State::Idle;
        let times = [
            is_member.then(|| self.polled + self.config.poll_interval_max),
            is_member.then_some(self.next_beat),
            self.beat.as_ref().map(|beat| self.overdue(beat)),
            self.entering.map(|(_, doubt)| doubt),
            Some(self.not_before),
            Some(self.next_commit),
            Some(self.coordinator.wake()),
        ];
        times.into_iter().flatten().filter(|at| *at > now).min()
    }

    fn assert_invariants(&self) {
        assert!(self.revoked.is_subset(&self.held), "the group takes what the owner has");
        assert!(self.held.is_disjoint(&self.lost), "what is lost is not read");
        let entering = matches!(self.state, State::Joining | State::Assigning { .. } | State::Syncing(_));
        assert!(
            !entering || self.config.is_cooperative() || self.held.is_empty(),
            "it has let go of everything"
        );
        assert!(self.held.is_empty() || self.who.generation >= 0, "a generation gave it what it has");
    }
}

impl Who {
    pub(super) fn nobody() -> Who {
        Who { member: String::new(), generation: -1 }
    }
}

#[cfg(test)]
#[path = "membership_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "membership_test.rs"]
mod tests;

//! The state machine of a group member: joining, receiving an assignment and revoking partitions.
//!
//! ```text
//!      the application polls       joined                    synced
//! idle ─────────────────▶ joining ───────▶ (assigning) ──▶ syncing ───────▶ stable
//!  ▲                         ▲                                │               │
//!  │                         ├──── error, or no response ─────┘               │
//!  │                         └──── revoked partitions are released ◀──────────┤ the group rebalances
//!  └──────── the member is unknown, or the application stops polling ─────────┘
//! ```
//!
//! The group leader receives the member list and computes the assignment. It also triggers a rebalance when
//! partitions are added or topics are deleted.
//!
//! *The application owns what a poll returned until it polls again.* A partition is therefore released only
//! after the application has been notified and has polled once more, and consumed offsets are committed
//! before that. A member that was reset reports its lost partitions before it rejoins. A member never commits
//! a partition that it does not own.
//!
//! Responses are handled in `responses`.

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

/// A topic counts as deleted after brokers have reported it as unknown for this long. Consumers use a shorter
/// timeout, so they have notified their applications by then.
const TOPIC_PATIENCE: Duration = Duration::from_secs(15);

/// A member's identity in requests to the coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Who {
    /// The member ID, or empty before one is assigned.
    pub(super) member: String,
    /// The generation, or -1 for none.
    pub(super) generation: i32,
}

/// A request to the coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Question {
    /// JoinGroup, with the subscription for each assignor.
    Join(Who, Vec<(Assignor, Bytes)>),
    /// SyncGroup. The leader includes every member's assignment.
    Sync(Who, Assignor, Vec<(String, Bytes)>),
    Heartbeat(Who),
    Leave(Who),
    Commit(Who, Offsets),
    /// OffsetFetch for these partitions.
    Fetch(Vec<Place>),
}

/// A request with the ID that matches it to its response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Ask {
    pub(super) request: u64,
    pub(super) question: Question,
}

/// The outcome of a request to the coordinator.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Told {
    Joined(Joined),
    /// The member must rejoin with this member ID (KIP-394).
    Named(String),
    Synced(Bytes),
    /// Success, for responses that carry no data.
    Done,
    Offsets(BTreeMap<Place, Option<Progress>>),
    Refused(ErrorCode),
    /// No response arrived.
    Nothing,
}

/// The result of a successful JoinGroup request.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Joined {
    pub(super) who: Who,
    /// The name of the selected assignor.
    pub(super) assignor: String,
    /// The ID, instance ID and subscription of every member. Only the leader receives them.
    pub(super) members: Option<Vec<(String, Option<String>, Bytes)>>,
    /// Whether the leader must skip the assignment, so that members keep their partitions (KIP-814).
    pub(super) skip_assignment: bool,
}

/// The reason for an offset commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Why {
    /// The application requested it.
    Owner,
    /// The auto-commit interval has elapsed.
    Interval,
    /// Partitions are about to be revoked.
    Handover,
}

#[derive(Clone, Debug, PartialEq)]
enum State {
    Idle,
    Joining,
    /// The member is the leader and waits for the metadata of the subscribed topics.
    Assigning {
        members: Vec<Subscriber>,
        skip: bool,
    },
    Syncing(Vec<(String, Bytes)>),
    Stable,
    /// A fatal error, which lasts until the member is dropped.
    Refused(ErrorCode),
}

/// The progress of a partition revocation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Handover {
    None,
    /// Consumed offsets are being committed, since this time.
    Committing(Instant),
    /// The commit has succeeded or failed permanently.
    Committed,
    /// The application has been notified. Its next poll releases the partitions.
    Told,
}

/// An in-flight heartbeat.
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

/// The pure state machine of a group member.
#[derive(Debug)]
pub(super) struct Membership {
    config: GroupConfig,
    coordinator: Coordinator,
    state: State,
    who: Who,
    /// The assignor of the current generation.
    assignor: Assignor,
    /// The partitions that the application owns.
    held: BTreeSet<Place>,
    /// The subset of `held` that the new assignment takes away.
    revoked: BTreeSet<Place>,
    /// Newly assigned partitions whose committed offsets have not been fetched yet.
    added: Vec<Place>,
    /// The lost partitions to report to the application, before any new `assignment`.
    lost: BTreeSet<Place>,
    assignment: Option<Assignment>,
    handover: Handover,
    /// Whether the member must rejoin the group.
    rejoins: bool,
    /// On the leader: the group's subscribed topics and their partition counts at the last assignment.
    watched: Option<BTreeMap<String, i32>>,
    /// The last time the application called poll or was waiting in it.
    polled: Instant,

    next_request: u64,
    /// The in-flight JoinGroup or SyncGroup request, and the time at which its delay triggers a coordinator
    /// lookup.
    entering: Option<(u64, Instant)>,
    beat: Option<Beat>,
    next_beat: Instant,
    fetching: Option<u64>,
    commit: Option<Commit>,
    committing: Option<(u64, Why, Who)>,
    /// The result of the application's commit.
    committed: Option<Result<(), CommitError>>,
    next_commit: Instant,
    /// The identity for a LeaveGroup request that has not been sent yet.
    farewell: Option<Who>,
    leaving: Option<u64>,
    /// The end of the backoff for JoinGroup, OffsetFetch and OffsetCommit, after `failures` consecutive
    /// failures.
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

    /// The coordinator lookup state.
    pub(super) fn coordinator(&mut self) -> &mut Coordinator {
        &mut self.coordinator
    }

    /// The partitions that the application may read.
    pub(super) fn held(&self) -> &BTreeSet<Place> {
        &self.held
    }

    /// Whether more records may be returned. False from the final commit of a revocation until the rejoin.
    pub(super) fn reads_on(&self) -> bool {
        self.handover == Handover::None
    }

    /// The fatal error, if the member has failed.
    pub(super) fn refusal(&self) -> Option<ErrorCode> {
        match self.state {
            State::Refused(code) => Some(code),
            _ => None,
        }
    }

    /// Records a poll, which acknowledges all records and changes returned earlier.
    pub(super) fn polled(&mut self, now: Instant) {
        self.polled = now;
        if self.state == State::Stable && self.handover == Handover::Told {
            let given: BTreeSet<Place> = self.departing().into_iter().collect();
            self.held.retain(|place| !given.contains(place));
            self.join();
        }
    }

    /// The next assignment change for the polling application. It takes priority over records.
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

    /// Revokes partitions, then rejoins.
    fn hand_over(&mut self, now: Instant) -> Option<Change> {
        let commits = self.config.auto_commit.is_some() && !self.held.is_empty();
        if self.handover == Handover::None && commits {
            self.handover = Handover::Committing(now);
        }
        if let Handover::Committing(since) = self.handover {
            // After the rebalance timeout, the group continues without this member.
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

    /// The partitions that the application must release before the member rejoins.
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
        // Partitions that were never started are not claimed as owned, so another member may get them.
        self.added.clear();
        (self.assignment, self.fetching, self.watched) = (None, None, None);
    }

    /// Resets the generation, sets the member ID to `member` and marks all partitions as lost.
    fn reset(&mut self, member: String) {
        let told = if self.handover == Handover::Told { self.departing() } else { Vec::new() };
        self.join();
        self.state = State::Idle;
        self.who = Who { member, generation: -1 };
        self.lost.append(&mut self.held);
        told.iter().for_each(|place| _ = self.lost.remove(place));
        (self.entering, self.beat) = (None, None);
    }

    /// Advances the shutdown. Returns true when no request is left to send or await.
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

    /// Leaves the group. A static member sends no LeaveGroup request, because it may return within its
    /// session.
    fn walk_out(&mut self) {
        if matches!(self.state, State::Idle | State::Refused(_)) {
            return;
        }
        if !self.who.member.is_empty() && self.config.instance.is_none() {
            self.farewell = Some(self.who.clone());
        }
        self.reset(String::new());
    }

    /// Processes timeouts. `random` selects the backoff jitter.
    pub(super) fn tick(&mut self, now: Instant, draw: u64) {
        if self.state != State::Idle && now - self.polled >= self.config.poll_interval_max {
            self.walk_out();
        }
        if self.beat.as_ref().is_some_and(|beat| now >= self.overdue(beat)) {
            self.lose_coordinator(now, draw);
        }
        if let Some((_, doubt)) = self.entering.as_mut().filter(|(_, doubt)| *doubt <= now) {
            // The coordinator may be waiting for other members, or it may have lost its role and be unable to
            // respond.
            *doubt = now + self.config.heartbeat_interval;
            self.coordinator.doubt();
        }
    }

    /// The deadline of a heartbeat. It leaves time for another heartbeat within the session.
    fn overdue(&self, beat: &Beat) -> Instant {
        beat.since + self.config.session_timeout / 2
    }

    /// The topics whose metadata the member needs.
    pub(super) fn topics(&self) -> BTreeSet<String> {
        match (&self.state, &self.watched) {
            (State::Assigning { members, .. }, _) => {
                members.iter().flat_map(|member| member.topics.iter().cloned()).collect()
            }
            (_, Some(watched)) => watched.keys().cloned().collect(),
            _ => BTreeSet::new(),
        }
    }

    /// Applies new metadata. The leader computes a pending assignment, or rejoins if a partition count
    /// changed.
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

    /// The reason for an automatic commit, if one is due. It applies only while the application waits in a
    /// poll.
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

    /// Queues a commit. [`Membership::committed`] returns the result of one that the application requested.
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

    /// Takes the result of the application's commit.
    pub(super) fn committed(&mut self) -> Option<Result<(), CommitError>> {
        self.committed.take()
    }

    /// Cancels the application's queued commit. Returns false if it is already in flight.
    pub(super) fn withdraw(&mut self) -> bool {
        self.commit.take_if(|commit| commit.why == Why::Owner);
        !matches!(self.committing, Some((_, Why::Owner, _)))
    }

    /// The next request for the coordinator, if one is due.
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
        // Heartbeats go first, so that an evicted member finds out before it sends other requests.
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

    /// The encoded subscription for each configured assignor.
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
            // Leaders that decode only version 0 or 1 read the generation from the user data.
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

    /// The next time after `now` at which a timer creates new work.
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

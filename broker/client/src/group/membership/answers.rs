//! What the coordinator's answers mean for the member, and what it means that there is none.
//!
//! Refusals are Kafka's, and so is what follows from each: NOT_COORDINATOR and COORDINATOR_NOT_AVAILABLE have the member look
//! for another coordinator, and it stays what it is; ILLEGAL_GENERATION leaves it its id and nothing else, UNKNOWN_MEMBER_ID not
//! even that; FENCED_INSTANCE_ID ends it, because somebody else has its name. An answer to who it was before says nothing.

use super::{Beat, Handover, Joined, Membership, State, Told, Who, Why};
use crate::consumer::Progress;
use crate::group::assignor::{Assignor, Plan, Subscriber};
use crate::group::config::{Assignment, CommitError, Place};
use bytes::Bytes;
use model::time::Instant;
use protocol::ErrorCode;
use records::consumer_protocol::{
    self, AssignedTopicPartition, ConsumerProtocolAssignment, ConsumerProtocolSubscription,
};
use std::collections::{BTreeMap, BTreeSet};

impl Membership {
    /// The coordinator is this broker.
    pub(in crate::group) fn coordinator_found(&mut self, node: i32, now: Instant) {
        if self.coordinator.found(node) {
            self.forget_questions(now);
        }
    }

    /// Whoever was asked for the coordinator did not name one.
    pub(in crate::group) fn coordinator_not_found(
        &mut self,
        code: Option<ErrorCode>,
        now: Instant,
        draw: u64,
    ) {
        self.coordinator.not_found(now, self.config.backoff, draw);
        if let Some(code) = code.filter(|code| !may_pass(*code)) {
            self.give_up(code);
        }
    }

    /// The broker is not the coordinator, or can't be reached.
    pub(in crate::group) fn lose_coordinator(&mut self, now: Instant, draw: u64) {
        if self.coordinator.lost(now, self.config.backoff, draw) {
            self.forget_questions(now);
        }
    }

    /// Nothing that is under way is waited for any more.
    fn forget_questions(&mut self, now: Instant) {
        if self.entering.take().is_some() {
            (self.state, self.watched) = (State::Joining, None);
        }
        // Whoever it is next hears of the member at once.
        (self.beat, self.next_beat) = (None, now);
        (self.fetching, self.leaving) = (None, None);
        if let Some((_, why, _)) = self.committing.take() {
            self.done(why, Err(CommitError::Unanswered));
        }
    }

    /// An answer, or that there is none; `draw` is random.
    pub(in crate::group) fn answered(&mut self, request: u64, told: Told, now: Instant, draw: u64) {
        let entering = self.entering.is_some_and(|(asked, _)| asked == request);
        let beating = self.beat.as_ref().is_some_and(|beat| beat.request == request);
        let committing = self.committing.as_ref().is_some_and(|(asked, ..)| *asked == request);
        let (fetching, leaving) = (self.fetching == Some(request), self.leaving == Some(request));
        if !(entering || beating || committing || fetching || leaving) {
            // Of a coordinator that was given up.
            return;
        }
        if told == Told::Nothing {
            return self.lose_coordinator(now, draw);
        }
        if entering {
            self.entering = None;
            self.entered(told, now, draw);
        } else if beating {
            let Beat { who, .. } = self.beat.take().expect("it was looked at");
            self.beaten(told, &who, now, draw);
        } else if committing {
            let (_, why, who) = self.committing.take().expect("it was looked at");
            self.commit_answered(told, why, &who, now, draw);
        } else if fetching {
            self.fetching = None;
            self.fetched(told, now, draw);
        } else {
            self.leaving = None;
        }
        self.assert_invariants();
    }

    /// To a join or a sync. Whatever it says but success, the member joins again, if it may.
    fn entered(&mut self, told: Told, now: Instant, draw: u64) {
        let asked = std::mem::replace(&mut self.state, State::Joining);
        match (asked, told) {
            (State::Joining, Told::Joined(joined)) => self.joined(joined, now),
            (State::Joining, Told::Named(member)) => self.who.member = member,
            (State::Syncing(_), Told::Synced(assignment)) => self.synced(assignment, now),
            // The others are joining already.
            (State::Syncing(_), Told::Refused(ErrorCode::RebalanceInProgress)) => self.watched = None,
            (_, Told::Refused(ErrorCode::RebalanceInProgress)) => self.wait(now, draw),
            (_, Told::Refused(code)) => {
                self.watched = None;
                let who = self.who.clone();
                self.refused(code, &who, now, draw);
            }
            (asked, told) => unreachable!("{told:?} where {asked:?}"),
        }
    }

    fn joined(&mut self, joined: Joined, now: Instant) {
        let known = Assignor::by_name(&joined.assignor);
        let Some(assignor) = known.filter(|assignor| self.config.assignors.contains(assignor)) else {
            self.state = State::Refused(ErrorCode::InconsistentGroupProtocol);
            return;
        };
        (self.assignor, self.who) = (assignor, joined.who);
        self.coordinator.confirmed();
        self.next_beat = now + self.config.heartbeat_interval;
        self.state = match joined.members {
            None => State::Syncing(Vec::new()),
            Some(members) => State::Assigning {
                members: members.into_iter().map(subscriber).collect(),
                skip: joined.skip_assignment,
            },
        };
    }

    fn synced(&mut self, assignment: Bytes, now: Instant) {
        let Some(assigned) = read(assignment) else {
            self.state = State::Refused(ErrorCode::InconsistentGroupProtocol);
            return;
        };
        self.state = State::Stable;
        self.failures = 0;
        self.next_commit = now + self.config.auto_commit.unwrap_or_default();
        self.revoked = self.held.difference(&assigned).cloned().collect();
        // Those who are to get it wait for the next generation.
        self.rejoins = !self.revoked.is_empty();
        self.added = assigned.difference(&self.held).cloned().collect();
        if self.added.is_empty() {
            self.assigned(&BTreeMap::new());
        }
    }

    /// It is known where to begin: the owner can be told.
    fn assigned(&mut self, offsets: &BTreeMap<Place, Option<Progress>>) {
        let added = std::mem::take(&mut self.added).into_iter();
        self.assignment = Some(Assignment {
            generation: self.who.generation,
            kept: self.held.difference(&self.revoked).cloned().collect(),
            added: added.map(|place| (place.clone(), offsets.get(&place).copied().flatten())).collect(),
        });
    }

    fn fetched(&mut self, told: Told, now: Instant, draw: u64) {
        match told {
            Told::Offsets(offsets) => {
                self.failures = 0;
                self.assigned(&offsets);
            }
            Told::Refused(code) => {
                let who = self.who.clone();
                self.refused(code, &who, now, draw);
            }
            told => unreachable!("{told:?} where offsets were asked for"),
        }
    }

    fn beaten(&mut self, told: Told, who: &Who, now: Instant, draw: u64) {
        match told {
            Told::Done => self.coordinator.confirmed(),
            Told::Refused(ErrorCode::RebalanceInProgress) => {
                self.coordinator.confirmed();
                self.rejoins |= self.state == State::Stable;
            }
            Told::Refused(code) => self.refused(code, who, now, draw),
            told => unreachable!("{told:?} where it lives"),
        }
    }

    fn commit_answered(&mut self, told: Told, why: Why, who: &Who, now: Instant, draw: u64) {
        let code = match told {
            Told::Done => {
                self.failures = 0;
                return self.done(why, Ok(()));
            }
            Told::Refused(code) => code,
            told => unreachable!("{told:?} where offsets were committed"),
        };
        match code {
            // It was written and not replicated in time, for one.
            ErrorCode::RequestTimedOut => self.lose_coordinator(now, draw),
            ErrorCode::RebalanceInProgress => self.rejoins |= self.state == State::Stable,
            ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::UnknownMemberId
            | ErrorCode::IllegalGeneration
            | ErrorCode::FencedInstanceId => self.refused(code, who, now, draw),
            code if may_pass(code) => self.wait(now, draw),
            // It says something about the offsets alone.
            _ => {}
        }
        self.done(why, Err(CommitError::Refused(code)));
    }

    pub(super) fn done(&mut self, why: Why, result: Result<(), CommitError>) {
        // A topic that is gone takes along how far it was read. Nobody waits for that, and the rest is committed.
        let is_gone = result == Err(CommitError::Refused(ErrorCode::UnknownTopicOrPartition));
        let again = !is_gone && result.is_err_and(|error| error.is_retriable());
        match why {
            Why::Owner => self.committed = Some(result),
            Why::Interval if again => self.next_commit = self.not_before,
            Why::Handover if !again && matches!(self.handover, Handover::Committing(_)) => {
                self.handover = Handover::Committed;
            }
            Why::Interval | Why::Handover => {}
        }
    }

    /// A refusal of what was asked as `who`.
    fn refused(&mut self, code: ErrorCode, who: &Who, now: Instant, draw: u64) {
        match code {
            ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable => {
                self.lose_coordinator(now, draw)
            }
            _ if *who != self.who || self.refusal().is_some() => {}
            ErrorCode::UnknownMemberId => self.reset(String::new()),
            ErrorCode::IllegalGeneration => self.reset(who.member.clone()),
            code if may_pass(code) => self.wait(now, draw),
            code => self.give_up(code),
        }
    }

    /// The group will not have it. What it has asked before changes nothing about that: a join may be under way.
    fn give_up(&mut self, code: ErrorCode) {
        (self.state, self.entering) = (State::Refused(code), None);
    }

    fn wait(&mut self, now: Instant, draw: u64) {
        self.failures = self.failures.saturating_add(1);
        self.not_before = now + self.config.backoff.after(self.failures, draw);
    }
}

/// Whether it may be otherwise later. A broker that does not know itself may.
fn may_pass(code: ErrorCode) -> bool {
    code.is_retriable() || code == ErrorCode::UnknownServerError
}

/// What a member has told. One that can't be understood gets nothing.
fn subscriber((member, instance, subscription): (String, Option<String>, Bytes)) -> Subscriber {
    let told: ConsumerProtocolSubscription = consumer_protocol::decode(subscription).unwrap_or_default();
    let owned = told.owned_partitions.into_iter();
    let places = owned.flat_map(|of| of.partitions.into_iter().map(move |index| (of.topic.clone(), index)));
    Subscriber {
        member,
        instance,
        topics: told.topics.into_iter().collect(),
        owned: places.collect(),
        generation: told.generation_id,
    }
}

/// What everybody gets, as it goes over the wire.
pub(super) fn written(plan: Plan) -> Vec<(String, Bytes)> {
    let assignment = |places: BTreeSet<Place>| {
        let mut topics: Vec<AssignedTopicPartition> = Vec::new();
        for (topic, partition) in places {
            match topics.last_mut().filter(|last| last.topic == topic) {
                Some(last) => last.partitions.push(partition),
                None => topics.push(AssignedTopicPartition { topic, partitions: vec![partition] }),
            }
        }
        ConsumerProtocolAssignment { assigned_partitions: topics, user_data: None }
    };
    let written = |places| consumer_protocol::encode(&assignment(places)).expect("names of topics are short");
    plan.into_iter().map(|(member, places)| (member, written(places))).collect()
}

/// What this member gets; none if it can't be understood. A leader that gives it nothing may say nothing.
fn read(assignment: Bytes) -> Option<BTreeSet<Place>> {
    if assignment.is_empty() {
        return Some(BTreeSet::new());
    }
    let told: ConsumerProtocolAssignment = consumer_protocol::decode(assignment).ok()?;
    let topics = told.assigned_partitions.into_iter();
    let places = topics.flat_map(|of| of.partitions.into_iter().map(move |index| (of.topic.clone(), index)));
    Some(places.collect())
}

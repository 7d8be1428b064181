//! Applies the coordinator's responses, and missing responses, to the membership state.
//!
//! Errors have the same effect as in Kafka's client:
//!
//! * NOT_COORDINATOR and COORDINATOR_NOT_AVAILABLE trigger a coordinator lookup and keep the membership.
//! * ILLEGAL_GENERATION resets everything except the member ID. UNKNOWN_MEMBER_ID resets that too.
//! * FENCED_INSTANCE_ID is fatal, because another member has the same instance ID.
//!
//! A membership error for an earlier member ID or generation is ignored.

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
    /// Records the coordinator that a lookup returned.
    pub(in crate::group) fn coordinator_found(&mut self, node: i32, now: Instant) {
        if self.coordinator.found(node) {
            self.forget_questions(now);
        }
    }

    /// Records a failed coordinator lookup.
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

    /// Drops the coordinator after it denied the role or became unreachable.
    pub(in crate::group) fn lose_coordinator(&mut self, now: Instant, draw: u64) {
        if self.coordinator.lost(now, self.config.backoff, draw) {
            self.forget_questions(now);
        }
    }

    /// Abandons all in-flight requests.
    fn forget_questions(&mut self, now: Instant) {
        if self.entering.take().is_some() {
            (self.state, self.watched) = (State::Joining, None);
        }
        // Send a heartbeat to the next coordinator immediately.
        (self.beat, self.next_beat) = (None, now);
        (self.fetching, self.leaving) = (None, None);
        if let Some((_, why, _)) = self.committing.take() {
            self.done(why, Err(CommitError::Unanswered));
        }
    }

    /// Applies a response, or its absence. `random` selects the backoff jitter.
    pub(in crate::group) fn answered(&mut self, request: u64, told: Told, now: Instant, draw: u64) {
        let entering = self.entering.is_some_and(|(asked, _)| asked == request);
        let beating = self.beat.as_ref().is_some_and(|beat| beat.request == request);
        let committing = self.committing.as_ref().is_some_and(|(asked, ..)| *asked == request);
        let (fetching, leaving) = (self.fetching == Some(request), self.leaving == Some(request));
        if !(entering || beating || committing || fetching || leaving) {
            // The request was abandoned when the coordinator changed.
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

    /// Applies a JoinGroup or SyncGroup response. After any non-fatal error, the member joins again.
    fn entered(&mut self, told: Told, now: Instant, draw: u64) {
        let asked = std::mem::replace(&mut self.state, State::Joining);
        match (asked, told) {
            (State::Joining, Told::Joined(joined)) => self.joined(joined, now),
            (State::Joining, Told::Named(member)) => self.who.member = member,
            (State::Syncing(_), Told::Synced(assignment)) => self.synced(assignment, now),
            // Another rebalance has started, so rejoin without a backoff.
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
        // The revoked partitions can move to their new owners only in the next generation.
        self.rejoins = !self.revoked.is_empty();
        self.added = assigned.difference(&self.held).cloned().collect();
        if self.added.is_empty() {
            self.assigned(&BTreeMap::new());
        }
    }

    /// Prepares the assignment for the application, once the committed offsets are known.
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
            // For example, the commit was appended but not replicated in time.
            ErrorCode::RequestTimedOut => self.lose_coordinator(now, draw),
            ErrorCode::RebalanceInProgress => self.rejoins |= self.state == State::Stable,
            ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::UnknownMemberId
            | ErrorCode::IllegalGeneration
            | ErrorCode::FencedInstanceId => self.refused(code, who, now, draw),
            code if may_pass(code) => self.wait(now, draw),
            // The error concerns only the offsets, not the membership.
            _ => {}
        }
        self.done(why, Err(CommitError::Refused(code)));
    }

    pub(super) fn done(&mut self, why: Why, result: Result<(), CommitError>) {
        // A deleted topic has no offsets, so do not retry. The other partitions have been committed.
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

    /// Handles an error response to a request that was sent as `identity`.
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

    /// Fails the member permanently. An in-flight join is abandoned so that its response cannot clear the
    /// error.
    fn give_up(&mut self, code: ErrorCode) {
        (self.state, self.entering) = (State::Refused(code), None);
    }

    fn wait(&mut self, now: Instant, draw: u64) {
        self.failures = self.failures.saturating_add(1);
        self.not_before = now + self.config.backoff.after(self.failures, draw);
    }
}

/// Whether an error may be transient. This includes UNKNOWN_SERVER_ERROR.
fn may_pass(code: ErrorCode) -> bool {
    code.is_retriable() || code == ErrorCode::UnknownServerError
}

/// Decodes a member's subscription. A member with an invalid subscription is assigned nothing.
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

/// Encodes each member's assignment.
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

/// Decodes this member's assignment, or returns `None` if it is invalid. Empty bytes mean an empty
/// assignment.
fn read(assignment: Bytes) -> Option<BTreeSet<Place>> {
    if assignment.is_empty() {
        return Some(BTreeSet::new());
    }
    let told: ConsumerProtocolAssignment = consumer_protocol::decode(assignment).ok()?;
    let topics = told.assigned_partitions.into_iter();
    let places = topics.flat_map(|of| of.partitions.into_iter().map(move |index| (of.topic.clone(), index)));
    Some(places.collect())
}

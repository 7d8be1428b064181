//! Applies the coordinator's responses, and missing responses, to the membership state.
//!
//! Errors have the same effect as in Kafka's client:
//!
//! * NOT_COORDINATOR and COORDINATOR_NOT_AVAILABLE trigger a coordinator lookup and keep the membership.
//! * ILLEGAL_GENERATION resets everything except the member ID. UNKNOWN_MEMBER_ID resets that too.
//! * FENCED_INSTANCE_ID is fatal, because another member has the same instance ID.
//!
//! A membership error for an earlier member ID or generation is ignored.

use super::{
    CommitReason, GroupResponse, Handover, Joined, MemberGeneration, Membership, PendingHeartbeat, State,
};
use crate::consumer::Progress;
use crate::group::assignor::{Assignor, Plan, Subscriber};
use crate::group::config::{Assignment, CommitError, TopicPartition};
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
            self.abandon_requests(now);
        }
    }

    /// Records a failed coordinator lookup.
    pub(in crate::group) fn coordinator_not_found(
        &mut self,
        code: Option<ErrorCode>,
        now: Instant,
        random: u64,
    ) {
        self.coordinator.not_found(now, self.config.backoff, random);
        if let Some(code) = code.filter(|code| !is_transient(*code)) {
            self.fail(code);
        }
    }

    /// Drops the coordinator after it denied the role or became unreachable.
    pub(in crate::group) fn lose_coordinator(&mut self, now: Instant, random: u64) {
        if self.coordinator.lost(now, self.config.backoff, random) {
            self.abandon_requests(now);
        }
    }

    /// Abandons all in-flight requests.
    fn abandon_requests(&mut self, now: Instant) {
        if self.joining.take().is_some() {
            (self.state, self.watched) = (State::Joining, None);
        }
        // Send a heartbeat to the next coordinator immediately.
        (self.heartbeat, self.next_heartbeat) = (None, now);
        (self.fetching, self.leaving) = (None, None);
        if let Some((_, reason, _)) = self.committing.take() {
            self.finish_commit(reason, Err(CommitError::Unanswered));
        }
    }

    /// Applies a response, or its absence. `random` selects the backoff jitter.
    pub(in crate::group) fn handle_response(
        &mut self,
        request: u64,
        response: GroupResponse,
        now: Instant,
        random: u64,
    ) {
        let is_join = self.joining.is_some_and(|(pending, _)| pending == request);
        let is_heartbeat = self.heartbeat.as_ref().is_some_and(|heartbeat| heartbeat.request == request);
        let committing = self.committing.as_ref().is_some_and(|(pending, ..)| *pending == request);
        let (fetching, leaving) = (self.fetching == Some(request), self.leaving == Some(request));
        if !(is_join || is_heartbeat || committing || fetching || leaving) {
            // The request was abandoned when the coordinator changed.
            return;
        }
        if response == GroupResponse::NoResponse {
            return self.lose_coordinator(now, random);
        }
        if is_join {
            self.joining = None;
            self.on_join_or_sync(response, now, random);
        } else if is_heartbeat {
            let PendingHeartbeat { identity, .. } = self.heartbeat.take().expect("checked above");
            self.on_heartbeat(response, &identity, now, random);
        } else if committing {
            let (_, reason, identity) = self.committing.take().expect("checked above");
            self.on_commit(response, reason, &identity, now, random);
        } else if fetching {
            self.fetching = None;
            self.on_offsets_fetched(response, now, random);
        } else {
            self.leaving = None;
        }
        self.assert_invariants();
    }

    /// Applies a JoinGroup or SyncGroup response. After any non-fatal error, the member joins again.
    fn on_join_or_sync(&mut self, response: GroupResponse, now: Instant, random: u64) {
        let previous = std::mem::replace(&mut self.state, State::Joining);
        match (previous, response) {
            (State::Joining, GroupResponse::Joined(joined)) => self.joined(joined, now),
            (State::Joining, GroupResponse::MemberIdRequired(member)) => self.identity.member = member,
            (State::Syncing(_), GroupResponse::Synced(assignment)) => self.synced(assignment, now),
            // Another rebalance has started, so rejoin without a backoff.
            (State::Syncing(_), GroupResponse::Error(ErrorCode::RebalanceInProgress)) => self.watched = None,
            (_, GroupResponse::Error(ErrorCode::RebalanceInProgress)) => self.back_off(now, random),
            (_, GroupResponse::Error(code)) => {
                self.watched = None;
                let identity = self.identity.clone();
                self.on_error(code, &identity, now, random);
            }
            (previous, response) => unreachable!("unexpected response {response:?} in state {previous:?}"),
        }
    }

    fn joined(&mut self, joined: Joined, now: Instant) {
        let known = Assignor::by_name(&joined.assignor);
        let Some(assignor) = known.filter(|assignor| self.config.assignors.contains(assignor)) else {
            self.state = State::Failed(ErrorCode::InconsistentGroupProtocol);
            return;
        };
        (self.assignor, self.identity) = (assignor, joined.identity);
        self.coordinator.confirmed();
        self.next_heartbeat = now + self.config.heartbeat_interval;
        self.state = match joined.members {
            None => State::Syncing(Vec::new()),
            Some(members) => State::Assigning {
                members: members.into_iter().map(subscriber).collect(),
                skip: joined.skip_assignment,
            },
        };
    }

    fn synced(&mut self, assignment: Bytes, now: Instant) {
        let Some(assigned) = decode_assignment(assignment) else {
            self.state = State::Failed(ErrorCode::InconsistentGroupProtocol);
            return;
        };
        self.state = State::Stable;
        self.failures = 0;
        self.next_commit = now + self.config.auto_commit.unwrap_or_default();
        self.revoked = self.held.difference(&assigned).cloned().collect();
        // The revoked partitions can move to their new owners only in the next generation.
        self.needs_rejoin = !self.revoked.is_empty();
        self.added = assigned.difference(&self.held).cloned().collect();
        if self.added.is_empty() {
            self.assigned(&BTreeMap::new());
        }
    }

    /// Prepares the assignment for the application, once the committed offsets are known.
    fn assigned(&mut self, offsets: &BTreeMap<TopicPartition, Option<Progress>>) {
        let added = std::mem::take(&mut self.added).into_iter();
        self.assignment = Some(Assignment {
            generation: self.identity.generation,
            kept: self.held.difference(&self.revoked).cloned().collect(),
            added: added.map(|key| (key.clone(), offsets.get(&key).copied().flatten())).collect(),
        });
    }

    fn on_offsets_fetched(&mut self, response: GroupResponse, now: Instant, random: u64) {
        match response {
            GroupResponse::Offsets(offsets) => {
                self.failures = 0;
                self.assigned(&offsets);
            }
            GroupResponse::Error(code) => {
                let identity = self.identity.clone();
                self.on_error(code, &identity, now, random);
            }
            response => unreachable!("unexpected OffsetFetch response: {response:?}"),
        }
    }

    fn on_heartbeat(
        &mut self,
        response: GroupResponse,
        identity: &MemberGeneration,
        now: Instant,
        random: u64,
    ) {
        match response {
            GroupResponse::Done => self.coordinator.confirmed(),
            GroupResponse::Error(ErrorCode::RebalanceInProgress) => {
                self.coordinator.confirmed();
                self.needs_rejoin |= self.state == State::Stable;
            }
            GroupResponse::Error(code) => self.on_error(code, identity, now, random),
            response => unreachable!("unexpected Heartbeat response: {response:?}"),
        }
    }

    fn on_commit(
        &mut self,
        response: GroupResponse,
        reason: CommitReason,
        identity: &MemberGeneration,
        now: Instant,
        random: u64,
    ) {
        let code = match response {
            GroupResponse::Done => {
                self.failures = 0;
                return self.finish_commit(reason, Ok(()));
            }
            GroupResponse::Error(code) => code,
            response => unreachable!("unexpected OffsetCommit response: {response:?}"),
        };
        match code {
            // For example, the commit was appended but not replicated in time.
            ErrorCode::RequestTimedOut => self.lose_coordinator(now, random),
            ErrorCode::RebalanceInProgress => self.needs_rejoin |= self.state == State::Stable,
            ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::UnknownMemberId
            | ErrorCode::IllegalGeneration
            | ErrorCode::FencedInstanceId => self.on_error(code, identity, now, random),
            code if is_transient(code) => self.back_off(now, random),
            // The error concerns only the offsets, not the membership.
            _ => {}
        }
        self.finish_commit(reason, Err(CommitError::Refused(code)));
    }

    pub(super) fn finish_commit(&mut self, reason: CommitReason, result: Result<(), CommitError>) {
        // A deleted topic has no offsets, so do not retry. The other partitions have been committed.
        let topic_deleted = result == Err(CommitError::Refused(ErrorCode::UnknownTopicOrPartition));
        let retry = !topic_deleted && result.is_err_and(|error| error.is_retriable());
        match reason {
            CommitReason::Application => self.committed = Some(result),
            CommitReason::Interval if retry => self.next_commit = self.not_before,
            CommitReason::Handover if !retry && matches!(self.handover, Handover::Committing(_)) => {
                self.handover = Handover::Committed;
            }
            CommitReason::Interval | CommitReason::Handover => {}
        }
    }

    /// Handles an error response to a request that was sent as `identity`.
    fn on_error(&mut self, code: ErrorCode, identity: &MemberGeneration, now: Instant, random: u64) {
        match code {
            ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable => {
                self.lose_coordinator(now, random)
            }
            _ if *identity != self.identity || self.fatal_error().is_some() => {}
            ErrorCode::UnknownMemberId => self.reset(String::new()),
            ErrorCode::IllegalGeneration => self.reset(identity.member.clone()),
            code if is_transient(code) => self.back_off(now, random),
            code => self.fail(code),
        }
    }

    /// Fails the member permanently. An in-flight join is abandoned so that its response cannot clear the
    /// error.
    fn fail(&mut self, code: ErrorCode) {
        (self.state, self.joining) = (State::Failed(code), None);
    }

    fn back_off(&mut self, now: Instant, random: u64) {
        self.failures = self.failures.saturating_add(1);
        self.not_before = now + self.config.backoff.after(self.failures, random);
    }
}

/// Whether an error may be transient. This includes UNKNOWN_SERVER_ERROR.
fn is_transient(code: ErrorCode) -> bool {
    code.is_retriable() || code == ErrorCode::UnknownServerError
}

/// Decodes a member's subscription. A member with an invalid subscription is assigned nothing.
fn subscriber((member, instance, subscription): (String, Option<String>, Bytes)) -> Subscriber {
    let decoded: ConsumerProtocolSubscription = consumer_protocol::decode(subscription).unwrap_or_default();
    let owned = decoded.owned_partitions.into_iter();
    let keys =
        owned.flat_map(|entry| entry.partitions.into_iter().map(move |index| (entry.topic.clone(), index)));
    Subscriber {
        member,
        instance,
        topics: decoded.topics.into_iter().collect(),
        owned: keys.collect(),
        generation: decoded.generation_id,
    }
}

/// Encodes each member's assignment.
pub(super) fn encode(plan: Plan) -> Vec<(String, Bytes)> {
    let assignment = |keys: BTreeSet<TopicPartition>| {
        let mut topics: Vec<AssignedTopicPartition> = Vec::new();
        for (topic, partition) in keys {
            match topics.last_mut().filter(|last| last.topic == topic) {
                Some(last) => last.partitions.push(partition),
                None => topics.push(AssignedTopicPartition { topic, partitions: vec![partition] }),
            }
        }
        ConsumerProtocolAssignment { assigned_partitions: topics, user_data: None }
    };
    let encode =
        |keys| consumer_protocol::encode(&assignment(keys)).expect("topic names are short enough to encode");
    plan.into_iter().map(|(member, keys)| (member, encode(keys))).collect()
}

/// Decodes this member's assignment, or returns `None` if it is invalid. Empty bytes mean an empty
/// assignment.
fn decode_assignment(assignment: Bytes) -> Option<BTreeSet<TopicPartition>> {
    if assignment.is_empty() {
        return Some(BTreeSet::new());
    }
    let decoded: ConsumerProtocolAssignment = consumer_protocol::decode(assignment).ok()?;
    let topics = decoded.assigned_partitions.into_iter();
    let keys =
        topics.flat_map(|entry| entry.partitions.into_iter().map(move |index| (entry.topic.clone(), index)));
    Some(keys.collect())
}

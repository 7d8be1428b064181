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

mod next_request;
mod responses;

use super::assignor::{Assignor, Subscriber};
use super::config::{Assignment, Change, CommitError, GroupConfig, GroupMetadata, Offsets, TopicPartition};
use crate::consumer::Progress;
use crate::coordinator::Coordinator;
use crate::metadata::Metadata;
use bytes::Bytes;
use model::time::{Duration, Instant};
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet};

/// A topic counts as deleted after brokers have reported it as unknown for this long. Consumers use a shorter
/// timeout, so they have notified their applications by then.
const TOPIC_DELETED_TIMEOUT: Duration = Duration::from_secs(15);

/// A member's identity in requests to the coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct MemberGeneration {
    /// The member ID, or empty before one is assigned.
    pub(super) member: String,
    /// The generation, or -1 for none.
    pub(super) generation: i32,
}

/// A request to the coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum GroupRequest {
    /// JoinGroup, with the subscription for each assignor.
    Join(MemberGeneration, Vec<(Assignor, Bytes)>),
    /// SyncGroup. The leader includes every member's assignment.
    Sync(MemberGeneration, Assignor, Vec<(String, Bytes)>),
    Heartbeat(MemberGeneration),
    Leave(MemberGeneration),
    Commit(MemberGeneration, Offsets),
    /// OffsetFetch for these partitions.
    FetchOffsets(Vec<TopicPartition>),
}

/// A request with the ID that matches it to its response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NumberedRequest {
    pub(super) id: u64,
    pub(super) body: GroupRequest,
}

/// The outcome of a request to the coordinator.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum GroupResponse {
    Joined(Joined),
    /// The member must rejoin with this member ID (KIP-394).
    MemberIdRequired(String),
    Synced(Bytes),
    /// Success, for responses that carry no data.
    Done,
    Offsets(BTreeMap<TopicPartition, Option<Progress>>),
    Error(ErrorCode),
    /// No response arrived.
    NoResponse,
}

/// The result of a successful JoinGroup request.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Joined {
    pub(super) identity: MemberGeneration,
    /// The name of the selected assignor.
    pub(super) assignor: String,
    /// The ID, instance ID and subscription of every member. Only the leader receives them.
    pub(super) members: Option<Vec<(String, Option<String>, Bytes)>>,
    /// Whether the leader must skip the assignment, so that members keep their partitions (KIP-814).
    pub(super) skip_assignment: bool,
}

/// The reason for an offset commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CommitReason {
    /// The application requested it.
    Application,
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
    Failed(ErrorCode),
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
    Notified,
}

/// An in-flight heartbeat.
#[derive(Debug)]
struct PendingHeartbeat {
    request: u64,
    since: Instant,
    identity: MemberGeneration,
}

#[derive(Debug)]
struct Commit {
    reason: CommitReason,
    offsets: Offsets,
}

/// The pure state machine of a group member.
#[derive(Debug)]
pub(super) struct Membership {
    config: GroupConfig,
    coordinator: Coordinator,
    state: State,
    identity: MemberGeneration,
    /// The assignor of the current generation.
    assignor: Assignor,
    /// The partitions that the application owns.
    held: BTreeSet<TopicPartition>,
    /// The subset of `held` that the new assignment takes away.
    revoked: BTreeSet<TopicPartition>,
    /// Newly assigned partitions whose committed offsets have not been fetched yet.
    added: Vec<TopicPartition>,
    /// The lost partitions to report to the application, before any new `assignment`.
    lost: BTreeSet<TopicPartition>,
    assignment: Option<Assignment>,
    handover: Handover,
    /// Whether the member must rejoin the group.
    needs_rejoin: bool,
    /// On the leader: the group's subscribed topics and their partition counts at the last assignment.
    watched: Option<BTreeMap<String, i32>>,
    /// The last time the application called poll or was waiting in it.
    polled: Instant,

    next_request: u64,
    /// The in-flight JoinGroup or SyncGroup request, and the time at which its delay triggers a coordinator
    /// lookup.
    joining: Option<(u64, Instant)>,
    heartbeat: Option<PendingHeartbeat>,
    next_heartbeat: Instant,
    fetching: Option<u64>,
    commit: Option<Commit>,
    committing: Option<(u64, CommitReason, MemberGeneration)>,
    /// The result of the application's commit.
    committed: Option<Result<(), CommitError>>,
    next_commit: Instant,
    /// The identity for a LeaveGroup request that has not been sent yet.
    pending_leave: Option<MemberGeneration>,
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
            identity: MemberGeneration::unassigned(),
            held: BTreeSet::new(),
            revoked: BTreeSet::new(),
            added: Vec::new(),
            lost: BTreeSet::new(),
            assignment: None,
            handover: Handover::None,
            needs_rejoin: false,
            watched: None,
            polled: now,
            next_request: 0,
            joining: None,
            heartbeat: None,
            next_heartbeat: now,
            fetching: None,
            commit: None,
            committing: None,
            committed: None,
            next_commit: now,
            pending_leave: None,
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
    pub(super) fn held(&self) -> &BTreeSet<TopicPartition> {
        &self.held
    }

    /// The member's identity in its current generation, if it has one.
    pub(super) fn group_metadata(&self) -> Option<GroupMetadata> {
        (self.identity.generation >= 0 && self.fatal_error().is_none()).then(|| GroupMetadata {
            group: self.config.group.clone(),
            generation: self.identity.generation,
            member: self.identity.member.clone(),
            instance: self.config.instance.clone(),
        })
    }

    /// Whether more records may be returned. False from the final commit of a revocation until the rejoin.
    pub(super) fn may_return_records(&self) -> bool {
        self.handover == Handover::None
    }

    /// The fatal error, if the member has failed.
    pub(super) fn fatal_error(&self) -> Option<ErrorCode> {
        match self.state {
            State::Failed(code) => Some(code),
            _ => None,
        }
    }

    /// Records a poll, which acknowledges all records and changes returned earlier.
    pub(super) fn polled(&mut self, now: Instant) {
        self.polled = now;
        if self.state == State::Stable && self.handover == Handover::Notified {
            let released: BTreeSet<TopicPartition> = self.to_revoke().into_iter().collect();
            self.held.retain(|key| !released.contains(key));
            self.join();
        }
    }

    /// The next assignment change for the polling application. It takes priority over records.
    pub(super) fn next_change(&mut self, now: Instant) -> Option<Change> {
        self.polled = now;
        if !self.lost.is_empty() {
            return Some(Change::Lost(std::mem::take(&mut self.lost).into_iter().collect()));
        }
        if let Some(assignment) = self.assignment.take() {
            self.held.extend(assignment.added.iter().map(|(key, _)| key.clone()));
            return Some(Change::Assigned(assignment));
        }
        match self.state {
            State::Idle => self.join(),
            State::Stable if self.needs_rejoin => return self.hand_over(now),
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
        let to_revoke = self.to_revoke();
        if to_revoke.is_empty() {
            self.join();
            return None;
        }
        self.handover = Handover::Notified;
        Some(Change::Revoked(to_revoke))
    }

    /// The partitions that the application must release before the member rejoins.
    fn to_revoke(&self) -> Vec<TopicPartition> {
        let to_revoke = if self.config.is_cooperative() { &self.revoked } else { &self.held };
        to_revoke.iter().cloned().collect()
    }

    fn join(&mut self) {
        if matches!(self.commit.take(), Some(Commit { reason: CommitReason::Application, .. })) {
            self.committed = Some(Err(CommitError::Rebalancing));
        }
        self.state = State::Joining;
        (self.handover, self.needs_rejoin) = (Handover::None, false);
        self.revoked.clear();
        // Partitions that were never started are not claimed as owned, so another member may get them.
        self.added.clear();
        (self.assignment, self.fetching, self.watched) = (None, None, None);
    }

    /// Resets the generation, sets the member ID to `member` and marks all partitions as lost.
    fn reset(&mut self, member: String) {
        let already_revoked = if self.handover == Handover::Notified { self.to_revoke() } else { Vec::new() };
        self.join();
        self.state = State::Idle;
        self.identity = MemberGeneration { member, generation: -1 };
        self.lost.append(&mut self.held);
        already_revoked.iter().for_each(|key| _ = self.lost.remove(key));
        (self.joining, self.heartbeat) = (None, None);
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
                Handover::Committed | Handover::Notified => {}
            }
        }
        self.leave_group();
        self.pending_leave.is_none() && self.leaving.is_none()
    }

    /// Leaves the group. A static member sends no LeaveGroup request, because it may return within its
    /// session.
    fn leave_group(&mut self) {
        if matches!(self.state, State::Idle | State::Failed(_)) {
            return;
        }
        if !self.identity.member.is_empty() && self.config.instance.is_none() {
            self.pending_leave = Some(self.identity.clone());
        }
        self.reset(String::new());
    }

    /// Processes timeouts. `random` selects the backoff jitter.
    pub(super) fn tick(&mut self, now: Instant, random: u64) {
        if self.state != State::Idle && now - self.polled >= self.config.poll_interval_max {
            self.leave_group();
        }
        if self.heartbeat.as_ref().is_some_and(|heartbeat| now >= self.heartbeat_deadline(heartbeat)) {
            self.lose_coordinator(now, random);
        }
        if let Some((_, lookup_at)) = self.joining.as_mut().filter(|(_, lookup_at)| *lookup_at <= now) {
            // The coordinator may be waiting for other members, or it may have lost its role and be unable to
            // respond.
            *lookup_at = now + self.config.heartbeat_interval;
            self.coordinator.suspect();
        }
    }

    /// The deadline of a heartbeat. It leaves time for another heartbeat within the session.
    fn heartbeat_deadline(&self, heartbeat: &PendingHeartbeat) -> Instant {
        heartbeat.since + self.config.session_timeout / 2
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

    /// Whether the member is the group leader and waits for metadata to compute the assignment.
    pub(super) fn is_assigning(&self) -> bool {
        matches!(self.state, State::Assigning { .. })
    }

    /// Applies new metadata. The leader computes a pending assignment, or rejoins if a partition count
    /// changed.
    pub(super) fn on_metadata(&mut self, metadata: &Metadata) {
        let topics = self.topics();
        let is_known = |topic: &String| metadata.topic(topic).is_some() || metadata.error(topic).is_some();
        if topics.is_empty() || !topics.iter().all(is_known) {
            return;
        }
        let is_deleted =
            |topic: &str| metadata.unknown_for(topic).is_some_and(|long| long >= TOPIC_DELETED_TIMEOUT);
        let count = |topic: String| {
            let known = metadata.topic(&topic).filter(|_| !is_deleted(&topic));
            (topic, known.map_or(0, |known| known.partitions.len()) as i32)
        };
        let counts: BTreeMap<String, i32> = topics.into_iter().map(count).collect();
        match &self.state {
            State::Assigning { members, skip } => {
                let plan = if *skip { BTreeMap::new() } else { self.assignor.assign(members, &counts) };
                self.state = State::Syncing(responses::encode(plan));
                self.watched = Some(counts);
            }
            State::Stable => self.needs_rejoin |= self.watched.as_ref() != Some(&counts),
            _ => {}
        }
    }

    /// The reason for an automatic commit, if one is due. It applies only while the application waits in a
    /// poll.
    pub(super) fn wants_commit(&self, now: Instant) -> Option<CommitReason> {
        let is_busy = self.commit.is_some() || self.committing.is_some();
        if self.state != State::Stable || is_busy || self.not_before > now {
            return None;
        }
        match self.handover {
            Handover::Committing(_) => Some(CommitReason::Handover),
            Handover::None if self.config.auto_commit.is_some() && self.next_commit <= now => {
                (!self.held.is_empty()).then_some(CommitReason::Interval)
            }
            _ => None,
        }
    }

    /// Queues a commit. [`Membership::committed`] returns the result of one that the application requested.
    pub(super) fn commit(&mut self, reason: CommitReason, offsets: Offsets, now: Instant) {
        if let Some(interval) = self.config.auto_commit.filter(|_| reason != CommitReason::Application) {
            self.next_commit = now + interval;
        }
        let rejection = match self.state {
            State::Stable if offsets.keys().all(|key| self.held.contains(key)) => None,
            State::Joining | State::Assigning { .. } | State::Syncing(_) => Some(CommitError::Rebalancing),
            _ => Some(CommitError::NotOwned),
        };
        match rejection {
            None if offsets.is_empty() => self.finish_commit(reason, Ok(())),
            None => self.commit = Some(Commit { reason, offsets }),
            Some(error) => self.finish_commit(reason, Err(error)),
        }
    }

    /// Takes the result of the application's commit.
    pub(super) fn committed(&mut self) -> Option<Result<(), CommitError>> {
        self.committed.take()
    }

    /// Cancels the application's queued commit. Returns false if it is already in flight.
    pub(super) fn cancel_commit(&mut self) -> bool {
        self.commit.take_if(|commit| commit.reason == CommitReason::Application);
        !matches!(self.committing, Some((_, CommitReason::Application, _)))
    }

    /// The next time after `now` at which a timer creates new work.
    pub(super) fn wake(&self, now: Instant) -> Option<Instant> {
        let is_member = self.state != State::Idle;
        let times = [
            is_member.then(|| self.polled + self.config.poll_interval_max),
            is_member.then_some(self.next_heartbeat),
            self.heartbeat.as_ref().map(|heartbeat| self.heartbeat_deadline(heartbeat)),
            self.joining.map(|(_, lookup_at)| lookup_at),
            Some(self.not_before),
            Some(self.next_commit),
            Some(self.coordinator.wake()),
        ];
        times.into_iter().flatten().filter(|at| *at > now).min()
    }

    fn assert_invariants(&self) {
        assert!(self.revoked.is_subset(&self.held), "only owned partitions can be revoked");
        assert!(self.held.is_disjoint(&self.lost), "a lost partition is not owned");
        let joining = matches!(self.state, State::Joining | State::Assigning { .. } | State::Syncing(_));
        assert!(
            !joining || self.config.is_cooperative() || self.held.is_empty(),
            "an eager member revokes all partitions before it rejoins"
        );
        assert!(
            self.held.is_empty() || self.identity.generation >= 0,
            "a member with partitions has a generation"
        );
    }
}

impl MemberGeneration {
    pub(super) fn unassigned() -> MemberGeneration {
        MemberGeneration { member: String::new(), generation: -1 }
    }
}

#[cfg(test)]
#[path = "membership_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "membership_test.rs"]
mod tests;

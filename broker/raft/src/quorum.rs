//! The replica's state machine.
//!
//! ```text
//! role            input                                 next role    effects
//! unattached      election timeout (voter)              prospective  request pre-votes
//! unattached      election timeout (only voter)         leader       persist epoch + 1, vote; leader change
//! unattached      Vote from an up-to-date candidate     unattached   persist the vote; grant it
//! follower        fetch timeout, or the leader is down  prospective  request pre-votes
//! prospective     majority of pre-votes                 candidate    persist epoch + 1, vote; request votes
//! prospective     rejected, or election timeout         follower of the last known leader, else unattached
//! candidate       majority of votes                     leader       persist the leader; leader change
//! candidate       rejected, or election timeout         prospective  after a growing backoff
//! leader          no majority fetches, or append fails  resigned     send EndQuorumEpoch
//! resigned        election timeout                      unattached
//! any but leader  leader of this or a later epoch       follower     persist epoch and leader; fetch
//! any             a later epoch                         unattached   persist epoch
//! any             Resign                                stops taking part; a leader sends EndQuorumEpoch
//! ```
//!
//! An observer is only ever unattached or a follower. Every process starts unattached, so each leadership has
//! its own epoch, which is durable before any other replica sees it.
//!
//! - `roles`: the transitions.
//! - `votes`: sending and handling Vote.
//! - `epochs`: sending and handling BeginQuorumEpoch and EndQuorumEpoch.
//! - `serve`: handling fetches on the leader.
//! - `follow`: fetching records and snapshots.
//! - `refusal`: a leader that lacks committed records.
//! - `voter_changes`: adding and removing voters.
//! - `timers`: timeouts, and sending the requests that are due.

mod appends;
mod epochs;
mod follow;
mod refusal;
mod serve;
mod timers;
mod transitions;
mod voter_changes;
mod voter_recovery;
mod votes;

pub use voter_changes::{VOTERS_MAX, VoterChange, VoterChangeError};

use crate::config::Config;
use crate::effect::{Effect, Input, RequestId, Token};
use crate::election::ElectionState;
use crate::log_view::{LogView, SnapshotId};
use crate::message::{Rejection, Request, Response, ResponseBody, Vote};
use crate::quorum::voter_recovery::VoterRecovery;
use crate::request_tracker::RequestTracker;
use crate::role::{FetchState, Follower, Progress, Role, RoleName, Unattached};
use crate::voter_history::VoterHistory;
use crate::voters::{ReplicaKey, Voters};
use model::time::{Duration, controller_backoff};
use model::{BrokerId, Instant, LeaderEpoch, Offset};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The offsets and epoch assigned to proposed records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Placement {
    /// The epoch to append the records in.
    pub epoch: LeaderEpoch,
    /// Offset of the first record.
    pub base: Offset,
    /// One past the last record. The records are committed once the high watermark reaches this offset.
    pub end: Offset,
}

/// The reason why a proposal is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// This replica is not the leader.
    NotLeader {
        /// The current epoch.
        epoch: LeaderEpoch,
        /// The leader of that epoch, if known.
        leader: Option<BrokerId>,
    },
}

/// Maximum accepted jump of the epoch in a response: about 200 days of one election per second. Epochs have
/// 31 bits, never decrease and are persisted, so a bogus epoch permanently uses up part of the range.
const RESPONSE_EPOCH_JUMP_MAX: i32 = 1 << 24;
/// Maximum accepted jump of the epoch in a request. A replica that is further behind learns the current epoch
/// from responses.
const REQUEST_EPOCH_JUMP_MAX: i32 = 64;

/// A replica of the metadata quorum.
#[derive(Clone, Debug)]
pub struct Quorum {
    config: Config,
    /// The configured voters, which apply while `history` is empty.
    static_voters: Voters,
    history: VoterHistory,
    /// The voter sets in records that are being appended, or in the snapshot that is being installed.
    incoming_voters: VoterHistory,
    /// The addresses at which to look for the leader, besides those of the voters.
    bootstrap_servers: Vec<BrokerId>,
    /// The current epoch, written by `transition` and `refusal`. Invariant: at least the log's last epoch.
    epoch: LeaderEpoch,
    /// The current role, written only by `transition`.
    role: Role,
    /// The content of `quorum-state` once all effects so far are performed. Invariant: matches the role's
    /// epoch, vote and leader.
    persisted: ElectionState,
    log: LogView,
    /// One past the last offset assigned to a record, appended or not. Invariant: at least the log end.
    placed_end: Offset,
    /// The high watermark, written only by `advance_high_watermark`. `None` until a record is known to be
    /// committed. Invariant: at most the log's durable end.
    high_watermark: Option<Offset>,
    /// The offset below which an earlier process has seen the log committed.
    committed_before_start: Offset,
    /// Set from a leader's request to truncate committed records until a leader's log matches this one.
    refused_truncation: Option<Offset>,
    /// The ID of the next request.
    next_request: u64,
    /// Set while this voter may have lost votes or acknowledged records.
    recovery: Option<VoterRecovery>,
    /// Whether the replica has started and is not shutting down.
    running: bool,
    /// The time of the last input. It never decreases.
    now: Instant,
    /// The random number of the last input.
    random: u64,
    /// The time of the first retry since the last response from a leader.
    retrying_since: Option<Instant>,
}

impl Quorum {
    /// Creates a replica at process start: unattached, in the highest epoch found in the file or the log.
    /// `persisted` is the content of `quorum-state`, if the file exists.
    pub fn new(config: Config, persisted: Option<ElectionState>, log: LogView) -> Quorum {
        log.assert_invariants();
        let found = persisted.unwrap_or(ElectionState::NONE);
        let epoch = found.epoch.max(log.last().epoch);
        let voted = found.voted.filter(|_| epoch == found.epoch);
        let role = Unattached { voted, deadline: None, discovery: RequestTracker::new([]) };
        let placed_end = log.end().0;
        let mut quorum = Quorum {
            static_voters: config.voters.clone(),
            history: VoterHistory::default(),
            incoming_voters: VoterHistory::default(),
            bootstrap_servers: Vec::new(),
            config,
            epoch,
            role: Role::Unattached(role),
            persisted: ElectionState { epoch, leader: None, voted },
            log,
            placed_end,
            high_watermark: None,
            committed_before_start: Offset::ZERO,
            refused_truncation: None,
            next_request: 0,
            recovery: None,
            running: false,
            now: Instant::default(),
            random: 0,
            retrying_since: None,
        };
        if persisted.is_none() {
            quorum.recover_lost_votes();
        }
        quorum
    }

    /// Makes a voter that has not started recover as one without `quorum-state` does: it may have lost its
    /// votes and the records that it acknowledged.
    pub fn recover_lost_votes(&mut self) {
        assert!(!self.running, "the replica has started");
        let peers: BTreeSet<BrokerId> = self.config.peers().map(|peer| peer.id).collect();
        if self.config.is_voter() && !peers.is_empty() {
            self.static_voters = self.config.voters.clone();
            self.recovery = Some(VoterRecovery::new(peers));
        }
    }

    /// Handles an input at `now`, and returns the effects to perform, in order. Each call needs a fresh
    /// random number, which is used to jitter timeouts.
    #[must_use]
    pub fn step(&mut self, now: Instant, random: u64, input: Input) -> Vec<Effect> {
        assert!(now >= self.now, "time went back from {:?} to {now:?}", self.now);
        (self.now, self.random) = (now, random);
        let mut effects = Vec::new();
        match input {
            Input::Start => self.start(),
            Input::Tick => {}
            Input::Request(token, request) => self.handle_request(token, request, &mut effects),
            Input::Response(id, response) => self.handle_response(id, response, &mut effects),
            Input::Failed(id, failure) => self.handle_failure(id, failure),
            Input::Appended { end } => self.appended(end, &mut effects),
            Input::AppendFailed => self.append_failed(&mut effects),
            Input::Synced { end } => self.synced(end, &mut effects),
            Input::SnapshotTaken(id) => self.log.snapshot_taken(id),
            Input::Trimmed(id) => {
                self.log.advance_start(id);
                self.history.advance_start(id.end);
            }
            Input::SnapshotInstalled(id) => self.installed(id, &mut effects),
            Input::SnapshotFailed(id) => self.install_failed(id),
            Input::Resign => self.stop(&mut effects),
        }
        self.resign_if_removed(&mut effects);
        self.run_timers(&mut effects);
        self.assert_invariants();
        effects
    }

    /// Assigns the next offsets to `records` records. The caller appends them there, in one or more batches
    /// and after all earlier proposals, and then reports [`Input::Appended`] or [`Input::AppendFailed`].
    /// After a retriable error, it [withdraws](Quorum::withdraw) the proposal instead.
    pub fn propose(&mut self, records: usize) -> Result<Placement, ProposeError> {
        assert!(records > 0, "a proposal needs at least one record");
        let Role::Leader(leader) = &self.role else {
            return Err(ProposeError::NotLeader { epoch: self.epoch, leader: self.leader() });
        };
        let (epoch, base) = (leader.epoch(), self.placed_end);
        let end = base.plus(i64::try_from(records).expect("records fit an offset"));
        self.placed_end = end;
        self.assert_invariants();
        Ok(Placement { epoch, base, end })
    }

    /// Cancels a placement of which nothing was appended, for example because the disk is full. Only the last
    /// placement can be withdrawn. Its offsets are assigned again.
    pub fn withdraw(&mut self, placement: Placement) {
        let Placement { epoch, base, end } = placement;
        assert_eq!(epoch, self.epoch, "{placement:?} withdrawn in another epoch");
        assert_eq!(end, self.placed_end, "{placement:?} withdrawn, but it is not the last placement");
        assert!(base >= self.log.end().0, "{placement:?} withdrawn, but the log ends at {}", self.log.end());
        self.placed_end = base;
        self.incoming_voters.truncate(base);
        self.assert_invariants();
    }

    /// The current epoch.
    pub fn epoch(&self) -> LeaderEpoch {
        self.epoch
    }

    /// The current role.
    pub fn role(&self) -> RoleName {
        self.role.name()
    }

    /// The leader of the current epoch, if known. A resigned leader no longer names itself.
    pub fn leader(&self) -> Option<BrokerId> {
        match self.role {
            Role::Resigned(_) => None,
            _ => self.role.elected(self.config.me),
        }
    }

    /// Whether the quorum has a live leader as far as this replica knows: itself, or a leader that it has
    /// heard from and does not suspect. In contrast, [`Quorum::leader`] keeps naming a lost leader while no
    /// majority is reachable.
    pub fn has_live_leader(&self) -> bool {
        match &self.role {
            Role::Leader(_) => true,
            Role::Follower(follower) => follower.leader_alive,
            _ => false,
        }
    }

    /// Whether this replica has resigned and still has EndQuorumEpoch requests in flight.
    pub fn is_announcing_resignation(&self) -> bool {
        matches!(self.role, Role::Resigned(_))
            && self.role.requests().is_some_and(RequestTracker::has_in_flight)
    }

    /// One past the last committed record, once anything is known to be committed.
    pub fn high_watermark(&self) -> Option<Offset> {
        self.high_watermark
    }

    /// The latest time at which this replica is known to have had all committed records. For a leader, that
    /// is the last time at which a majority certainly followed it and no other leader. A follower relies on
    /// its leader, which may have been deposed for up to the check-quorum timeout. `now` must not precede the
    /// last input.
    pub fn current_at(&self, now: Instant) -> Option<Instant> {
        match &self.role {
            Role::Leader(leader) if self.high_watermark.is_none_or(|end| end <= leader.start()) => None,
            Role::Leader(_) if self.config.voters.is_only(self.config.me) => Some(now),
            Role::Leader(leader) => leader.majority_followed_at(&self.config),
            Role::Follower(follower) => follower.current_at,
            _ => None,
        }
    }

    /// The view of the local log.
    pub fn log(&self) -> &LogView {
        &self.log
    }

    /// The snapshot that is being fetched. Chunks of any other snapshot are no longer written.
    pub fn fetching(&self) -> Option<SnapshotId> {
        match &self.role {
            Role::Follower(Follower { fetching: FetchState::Snapshot(download), .. }) => Some(download.id),
            Role::Follower(Follower { fetching: FetchState::Installing(id), .. }) => Some(*id),
            _ => None,
        }
    }

    /// This replica's configuration.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// The replication progress of the other voters, on the leader only (DescribeQuorum).
    pub fn voters(&self) -> Option<&BTreeMap<BrokerId, Progress>> {
        match &self.role {
            Role::Leader(leader) => Some(leader.voters()),
            _ => None,
        }
    }

    /// The replication progress of the observers, on the leader only (DescribeQuorum).
    pub fn observers(&self) -> Option<&BTreeMap<ReplicaKey, Progress>> {
        match &self.role {
            Role::Leader(leader) => Some(leader.observers()),
            _ => None,
        }
    }

    fn start(&mut self) {
        if self.running {
            return;
        }
        self.running = true;
        if let Some(recovery) = &mut self.recovery {
            recovery.votes_expire_at = Some(self.now + self.config.timeouts.election_duration_max());
        }
        let (may_be_candidate, peers) = (self.may_be_candidate(), self.discovery_peers());
        if let Role::Unattached(unattached) = &mut self.role {
            // A short delay is safe because voters with a leader reject the pre-vote, and it lets a new
            // cluster elect a leader quickly.
            let delay = self.config.timeouts.election / 10;
            let alone = self.config.voters.is_only(self.config.me);
            let delay = if alone { Duration::ZERO } else { jitter(delay, self.random) };
            unattached.deadline = may_be_candidate.then(|| self.now + delay);
            unattached.discovery = RequestTracker::new(peers);
        }
    }

    /// Stops taking part in the quorum permanently.
    fn stop(&mut self, effects: &mut Vec<Effect>) {
        self.running = false;
        match &self.role {
            Role::Leader(_) => self.resign(effects),
            Role::Resigned(_) => {}
            _ => {
                let voted = self.role.voted(self.config.me);
                let discovery = RequestTracker::new([]);
                let unattached = Unattached { voted, deadline: None, discovery };
                // The epoch's leader is already persisted, and the epoch does not change again.
                self.role = Role::Unattached(unattached);
            }
        }
        if let Role::Resigned(resigned) = &mut self.role {
            resigned.deadline = None;
        }
    }

    fn handle_request(&mut self, token: Token, request: Request, effects: &mut Vec<Effect>) {
        let body = match request {
            Request::Vote(Vote { epoch, .. })
            | Request::BeginEpoch { epoch, .. }
            | Request::EndEpoch { epoch, .. }
                if epoch.0 > self.epoch.0.saturating_add(REQUEST_EPOCH_JUMP_MAX) =>
            {
                Err(Rejection::Invalid)
            }
            Request::Vote(vote) => self.handle_vote(vote, effects),
            Request::BeginEpoch { epoch, leader } => self.handle_begin_epoch(epoch, leader, effects),
            Request::EndEpoch { epoch, leader, successors } => {
                self.handle_end_epoch(epoch, leader, &successors, effects)
            }
            Request::Fetch(fetch) => match self.handle_fetch(token, fetch, effects) {
                Some(body) => body,
                None => return,
            },
            Request::FetchSnapshot(fetch) => self.handle_fetch_snapshot(fetch),
        };
        effects.push(self.reply(token, body));
    }

    /// Whether real elections could have reached `epoch`. This bounds how much of the epoch range one message
    /// can use up.
    fn is_plausible_epoch(&self, epoch: LeaderEpoch) -> bool {
        epoch.0 <= self.epoch.0.saturating_add(RESPONSE_EPOCH_JUMP_MAX)
    }

    /// Whether this replica may follow a leader of the current epoch or a later one.
    fn may_follow(&self) -> bool {
        let Some(recovery) = &self.recovery else { return true };
        recovery.has_enough_responses(self.static_voters.len(), self.static_voters.majority())
    }

    fn reply(&self, token: Token, body: Result<ResponseBody, Rejection>) -> Effect {
        Effect::Reply(token, Response { epoch: self.epoch, leader: self.leader(), body })
    }

    fn handle_response(&mut self, id: RequestId, response: Response, effects: &mut Vec<Effect>) {
        if !self.running {
            return;
        }
        if self.is_plausible_epoch(response.epoch)
            && let Some(peer) = self.role.requests().and_then(|tracker| tracker.peer_of(id))
            && self.static_voters.iter().any(|voter| voter.id == peer)
            && let Some(recovery) = &mut self.recovery
        {
            recovery.on_response(peer, id);
        }
        self.return_to_epoch(response.epoch);
        // Apply the response's epoch and leader in any case, but ignore a body from a stale epoch. Treat an
        // inconsistent response as a failed request.
        if !self.is_plausible_epoch(response.epoch)
            || self.observe_epoch(response.epoch, response.leader, effects).is_err()
        {
            return self.retry(id);
        }
        if response.epoch < self.epoch && response.body.is_ok() {
            self.retry(id);
            return;
        }
        match &self.role {
            Role::Follower(_) => self.handle_fetch_response(id, response.body, effects),
            Role::Prospective(_) | Role::Candidate(_) => {
                self.handle_vote_response(id, response.body, effects)
            }
            Role::Unattached(_) | Role::Leader(_) | Role::Resigned(_) => {
                self.handle_peer_response(id, response.epoch, response.body, effects);
            }
        }
    }

    fn handle_failure(&mut self, id: RequestId, failure: crate::effect::Failure) {
        match &self.role {
            Role::Follower(_) => self.fetch_failed(id, failure),
            _ => self.retry(id),
        }
    }

    /// The time of a retry after `backoff`. An observer waits longer during a long outage.
    fn retry_time(&mut self, backoff: Duration) -> Instant {
        if self.config.is_voter() {
            return self.now + backoff;
        }
        let since = *self.retrying_since.get_or_insert(self.now);
        let pause = controller_backoff(backoff, self.now.since(since));
        self.now + (pause - jitter((pause - backoff) / 2, self.random))
    }

    /// Retries request `id` after the backoff.
    fn retry(&mut self, id: RequestId) {
        let at = self.retry_time(self.config.timeouts.backoff);
        if let Some(tracker) = self.role.requests_mut()
            && let Some(peer) = tracker.peer_of(id)
        {
            tracker.schedule(peer, at);
        }
        self.retry_fetch(id, at);
    }

    fn send(&mut self, to: BrokerId, request: Request, effects: &mut Vec<Effect>) -> RequestId {
        let id = RequestId(self.next_request);
        self.next_request += 1;
        if let Some(recovery) = &mut self.recovery
            && recovery.votes_expire_at.is_some_and(|votes_expire_at| votes_expire_at <= self.now)
        {
            recovery.first_request_after_expiry.get_or_insert(id);
        }
        effects.push(Effect::Send(to, id, request));
        id
    }

    fn assert_invariants(&self) {
        self.log.assert_invariants();
        assert!(self.epoch >= self.log.last().epoch, "{self:?}");
        assert_eq!(self.epoch, self.persisted.epoch, "{self:?}");
        assert!(self.log.end().0 <= self.placed_end, "{self:?}");
        assert_eq!(self.persisted.voted, self.role.voted(self.config.me), "{self:?}");
        if let Some(high_watermark) = self.high_watermark {
            assert!(
                high_watermark <= self.log.durable().0,
                "the high watermark exceeds the durable end: {self:?}"
            );
        }
        let voter = self.may_be_candidate();
        match &self.role {
            Role::Unattached(_) | Role::Resigned(_) => {}
            Role::Follower(follower) => assert_eq!(self.persisted.leader, Some(follower.leader), "{self:?}"),
            Role::Prospective(_) | Role::Candidate(_) => assert!(voter, "{self:?}"),
            Role::Leader(leader) => {
                assert!(voter && leader.epoch() == self.epoch, "{self:?}");
                assert_eq!(self.persisted.leader, Some(self.config.me.id), "{self:?}");
                assert!(leader.start() < self.placed_end, "{self:?}");
            }
        }
    }
}

/// A random duration below `span`.
fn jitter(span: Duration, random: u64) -> Duration {
    let nanos = u64::try_from(span.as_nanos()).unwrap_or(u64::MAX);
    Duration::from_nanos(random % nanos.max(1))
}

impl fmt::Display for ProposeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ProposeError::NotLeader { epoch, leader: Some(leader) } => {
                write!(f, "not the leader: node {leader} leads epoch {epoch}")
            }
            ProposeError::NotLeader { epoch, leader: None } => write!(f, "not the leader of epoch {epoch}"),
        }
    }
}

#[cfg(test)]
#[path = "quorum_test.rs"]
mod tests;

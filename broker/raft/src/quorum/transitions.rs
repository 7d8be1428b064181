//! The role transitions from the table in `quorum`. They are the only code that changes the epoch or the
//! persisted state.

use super::{Quorum, jitter};
use crate::effect::Effect;
use crate::election::ElectionState;
use crate::message::Rejection;
use crate::request_tracker::RequestTracker;
use crate::role::{FetchState, Follower, Leader, Prospective, Resigned, Role, RoleName, Unattached};
use crate::voters::ReplicaKey;
use model::{BrokerId, LeaderEpoch};

impl Quorum {
    /// Applies an epoch and leader from a message. Fails without any change if they contradict this replica's
    /// state.
    pub(super) fn observe_epoch(
        &mut self,
        epoch: LeaderEpoch,
        leader: Option<BrokerId>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        let leader = leader.filter(|leader| *leader != self.config.me.id);
        let is_unknown = |leader: BrokerId| self.config.voters.iter().all(|voter| voter.id != leader);
        if !self.has_dynamic_voters() && leader.is_some_and(is_unknown) {
            return Err(Rejection::NotVoter);
        }
        if epoch < self.epoch || !self.running {
            return Ok(());
        }
        let leader = leader.filter(|_| self.may_follow());
        match (leader, self.role.elected(self.config.me)) {
            (Some(leader), Some(known)) if epoch == self.epoch && leader != known => Err(Rejection::Invalid),
            // The leader is already known, so a prospective that timed out on it continues its election.
            (Some(_), Some(_)) if epoch == self.epoch => Ok(()),
            (Some(leader), _) => {
                self.become_follower(epoch, leader, effects);
                Ok(())
            }
            (None, _) => {
                if epoch > self.epoch {
                    self.become_unattached(epoch, None, effects);
                }
                Ok(())
            }
        }
    }

    /// Becomes a follower of `leader` in `epoch`.
    pub(super) fn become_follower(
        &mut self,
        epoch: LeaderEpoch,
        leader: BrokerId,
        effects: &mut Vec<Effect>,
    ) {
        let voted = self.role.voted(self.config.me).filter(|_| epoch == self.epoch);
        let follower = Follower {
            leader,
            voted,
            deadline: self.now + self.config.timeouts.fetch,
            leader_alive: false,
            leader_high_watermark: None,
            high_watermark_as_of: self.now,
            current_at: None,
            fetching: FetchState::NotBefore(self.now),
            fetch_sent_at: self.now,
        };
        self.transition(epoch, Role::Follower(follower), effects);
        effects.push(Effect::BecameFollower { epoch, leader });
    }

    /// Becomes unattached in `epoch`, with the vote `voted`. A running timeout keeps its deadline.
    pub(super) fn become_unattached(
        &mut self,
        epoch: LeaderEpoch,
        voted: Option<ReplicaKey>,
        effects: &mut Vec<Effect>,
    ) {
        let extra = jitter(self.config.timeouts.election, self.random);
        let fresh = self.now + self.config.timeouts.election + extra;
        let deadline = match &self.role {
            // Granting a vote restarts the election timeout. A new epoch alone does not.
            _ if voted.is_some() => fresh,
            Role::Unattached(role) => role.deadline.unwrap_or(fresh),
            Role::Follower(Follower { deadline, .. }) | Role::Prospective(Prospective { deadline, .. }) => {
                *deadline
            }
            Role::Candidate(_) | Role::Leader(_) | Role::Resigned(_) => fresh,
        };
        let voted = voted.or_else(|| self.role.voted(self.config.me).filter(|_| epoch == self.epoch));
        let unattached = Unattached {
            voted,
            deadline: self.may_be_candidate().then_some(deadline),
            discovery: RequestTracker::new(self.discovery_peers()),
        };
        self.transition(epoch, Role::Unattached(unattached), effects);
    }

    /// Resigns leadership, and starts notifying the other voters.
    pub(super) fn resign(&mut self, effects: &mut Vec<Effect>) {
        let Role::Leader(leader) = &self.role else { unreachable!("only a leader resigns") };
        let timeout = self.config.timeouts.election + jitter(self.config.timeouts.election, self.random);
        let resigned = Resigned {
            successors: leader.successors(&self.config),
            end_epoch_requests: RequestTracker::new(self.config.peers().map(|peer| peer.id)),
            deadline: Some(self.now + timeout),
        };
        self.transition(self.epoch, Role::Resigned(resigned), effects);
    }

    /// Becomes leader of `epoch`, elected by `granting`.
    pub(super) fn become_leader(
        &mut self,
        epoch: LeaderEpoch,
        granting: Vec<BrokerId>,
        effects: &mut Vec<Effect>,
    ) {
        // Placements of an earlier leadership were discarded when it ended.
        let base = self.log.end().0;
        self.refused_truncation = None;
        self.placed_end = base.plus(1);
        let leader = Leader::new(epoch, base, granting, &self.config, self.now);
        let message = leader.leader_change(&self.config);
        self.transition(epoch, Role::Leader(leader), effects);
        effects.push(Effect::BecameLeader { epoch, start: base });
        effects.push(Effect::AppendLeaderChange { base, epoch, message });
    }

    /// Changes the role and the epoch, and checks the transition against the table. Persists the new state
    /// first, then fails the old role's delayed fetches.
    pub(super) fn transition(&mut self, epoch: LeaderEpoch, role: Role, effects: &mut Vec<Effect>) {
        let (from, to) = (self.role.name(), role.name());
        let later = epoch > self.epoch;
        assert!(
            epoch >= self.epoch,
            "invalid transition from {from} in epoch {} to {to} in epoch {epoch}",
            self.epoch
        );
        let allowed = match (from, to) {
            (RoleName::Candidate, RoleName::Leader) | (RoleName::Leader, RoleName::Resigned) => !later,
            (RoleName::Prospective, RoleName::Candidate) => later,
            // A single voter needs no votes.
            (RoleName::Unattached | RoleName::Follower, RoleName::Leader) => {
                later && self.config.voters.is_only(self.config.me)
            }
            (_, RoleName::Leader | RoleName::Candidate | RoleName::Resigned) => false,
            (RoleName::Unattached | RoleName::Follower | RoleName::Candidate, RoleName::Prospective) => {
                !later
            }
            (_, RoleName::Prospective) => false,
            (RoleName::Leader, RoleName::Unattached | RoleName::Follower) => later,
            (RoleName::Follower, RoleName::Unattached) => {
                later || !self.may_be_candidate() || self.recovery.is_some()
            }
            (RoleName::Follower | RoleName::Resigned, RoleName::Follower) => later,
            (_, RoleName::Unattached | RoleName::Follower) => true,
        };
        assert!(allowed, "invalid transition from {from} in epoch {} to {to} in epoch {epoch}", self.epoch);
        if !later && let Some(voted) = self.role.voted(self.config.me) {
            let still = role.voted(self.config.me);
            assert_eq!(
                still,
                Some(voted),
                "the transition from {from} to {to} loses the vote in epoch {epoch}"
            );
        }
        let previous_role = std::mem::replace(&mut self.role, role);
        let before = std::mem::replace(&mut self.epoch, epoch);
        let state = ElectionState {
            epoch,
            leader: self.role.elected(self.config.me),
            voted: self.role.voted(self.config.me),
        };
        // Neither a pre-vote nor dropping a leader that may return changes the durable state.
        let only_drops_leader =
            state.leader.is_none() && state == ElectionState { leader: None, ..self.persisted };
        if state != self.persisted && !only_drops_leader {
            self.persisted = state;
            if self.recovery.is_none() && !self.distrusts_epoch() {
                effects.push(Effect::Persist(state));
            }
        }
        if let Role::Leader(leader) = previous_role {
            self.placed_end = self.log.end().0;
            self.incoming_voters.truncate(self.placed_end);
            effects.push(Effect::Resigned { epoch: before });
            for delayed in leader.delayed_fetches.into_values() {
                effects.push(self.reply(delayed.token, Err(Rejection::NotLeader)));
            }
        }
    }

    /// Ends the recovery of a voter without a `quorum-state` file. It persists its state and votes from now
    /// on.
    pub(super) fn finish_recovery(&mut self, effects: &mut Vec<Effect>) {
        if self.recovery.take().is_some() {
            effects.push(Effect::Persist(self.persisted));
        }
    }
}

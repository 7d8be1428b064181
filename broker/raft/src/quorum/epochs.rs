//! Sends and handles BeginQuorumEpoch and EndQuorumEpoch.

use super::{Quorum, jitter};
use crate::effect::{Effect, RequestId};
use crate::message::{Rejection, Request, ResponseBody};
use crate::role::Role;
use model::time::Duration;
use model::{BrokerId, LeaderEpoch};

impl Quorum {
    /// Handles BeginQuorumEpoch.
    pub(super) fn handle_begin_epoch(
        &mut self,
        epoch: LeaderEpoch,
        leader: BrokerId,
        effects: &mut Vec<Effect>,
    ) -> Result<ResponseBody, Rejection> {
        self.accept_leader(epoch, leader, effects)?;
        let deadline = self.now + self.config.timeouts.fetch;
        if let Role::Follower(follower) = &mut self.role {
            // The request shows that the leader is alive, even before a fetch succeeds.
            follower.deadline = deadline;
            follower.leader_alive = true;
        }
        Ok(ResponseBody::Noted)
    }

    /// Handles EndQuorumEpoch.
    pub(super) fn handle_end_epoch(
        &mut self,
        epoch: LeaderEpoch,
        leader: BrokerId,
        successors: &[BrokerId],
        effects: &mut Vec<Effect>,
    ) -> Result<ResponseBody, Rejection> {
        self.accept_leader(epoch, leader, effects)?;
        let rank = successors.iter().position(|id| *id == self.config.me.id);
        let delay = self.successor_delay(rank.unwrap_or(successors.len()));
        let deadline = self.now + delay;
        if let Role::Follower(follower) = &mut self.role {
            follower.deadline = follower.deadline.min(deadline);
            follower.leader_alive = false;
        }
        Ok(ResponseBody::Noted)
    }

    fn accept_leader(
        &mut self,
        epoch: LeaderEpoch,
        leader: BrokerId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        if epoch < self.epoch {
            return Err(Rejection::FencedEpoch);
        }
        if leader == self.config.me.id {
            return Err(Rejection::Invalid);
        }
        self.observe_epoch(epoch, Some(leader), effects)
    }

    /// The election delay for the successor at index `rank`, which gives the preferred successors a head
    /// start.
    fn successor_delay(&self, rank: usize) -> Duration {
        let step = self.config.timeouts.backoff * 2;
        match u32::try_from(rank) {
            Ok(0) => Duration::ZERO,
            rank => step.saturating_mul(rank.unwrap_or(u32::MAX)) + jitter(step, self.random),
        }
    }

    /// Sends BeginQuorumEpoch to a voter or, after resigning, EndQuorumEpoch.
    pub(super) fn send_epoch_request(&mut self, peer: BrokerId, effects: &mut Vec<Effect>) -> RequestId {
        let (epoch, leader) = (self.epoch, self.config.me.id);
        let request = match &self.role {
            Role::Resigned(resigned) => {
                Request::EndEpoch { epoch, leader, successors: resigned.successors.clone() }
            }
            _ => Request::BeginEpoch { epoch, leader },
        };
        self.send(peer, request, effects)
    }

    /// Handles the response to BeginQuorumEpoch, EndQuorumEpoch or a leader discovery fetch. Its epoch and
    /// leader have already been applied.
    pub(super) fn handle_peer_response(
        &mut self,
        id: RequestId,
        epoch: LeaderEpoch,
        body: Result<ResponseBody, Rejection>,
        effects: &mut Vec<Effect>,
    ) {
        let retry_at = match &self.role {
            Role::Leader(_) if body.is_ok() => self.now + self.begin_epoch_interval(),
            Role::Unattached(_) => self.retry_time(self.config.timeouts.backoff * 5),
            _ => self.now + self.config.timeouts.backoff,
        };
        let resigned = matches!(self.role, Role::Resigned(_));
        let Some(tracker) = self.role.requests_mut() else { return };
        let Some(peer) = tracker.peer_of(id) else { return };
        match resigned {
            true => tracker.done(peer),
            false => tracker.schedule(peer, retry_at),
        }
        // A voter in epoch 0 has never voted. If all voters were seen in epoch 0 since this process started,
        // nothing had been committed.
        if let Some(recovery) = &mut self.recovery
            && epoch == LeaderEpoch(0)
        {
            recovery.not_seen_in_epoch_zero.remove(&peer);
            if recovery.not_seen_in_epoch_zero.is_empty() {
                self.finish_recovery(effects);
            }
        }
    }

    /// Time without a fetch after which the leader resends BeginQuorumEpoch to a voter.
    pub(super) fn begin_epoch_interval(&self) -> Duration {
        self.config.timeouts.fetch / 2
    }
}

//! Sends and handles BeginQuorumEpoch and EndQuorumEpoch.

use super::{Quorum, share};
use crate::effect::{Effect, RequestId};
use crate::message::{Answer, Rejection, Request};
use crate::role::Role;
use model::time::Duration;
use model::{BrokerId, LeaderEpoch};

impl Quorum {
    /// Handles BeginQuorumEpoch.
    pub(super) fn epoch_begun(
        &mut self,
        epoch: LeaderEpoch,
        leader: BrokerId,
        effects: &mut Vec<Effect>,
    ) -> Result<Answer, Rejection> {
        self.told_of_leader(epoch, leader, effects)?;
        let deadline = self.now + self.config.timeouts.fetch;
        if let Role::Follower(follower) = &mut self.role {
            // The request shows that the leader is alive, even before a fetch succeeds.
            follower.deadline = deadline;
            follower.content = true;
        }
        Ok(Answer::Noted)
    }

    /// Handles EndQuorumEpoch.
    pub(super) fn epoch_ended(
        &mut self,
        epoch: LeaderEpoch,
        leader: BrokerId,
        successors: &[BrokerId],
        effects: &mut Vec<Effect>,
    ) -> Result<Answer, Rejection> {
        self.told_of_leader(epoch, leader, effects)?;
        let place = successors.iter().position(|id| *id == self.config.me.id);
        let patience = self.succession(place.unwrap_or(successors.len()));
        let deadline = self.now + patience;
        if let Role::Follower(follower) = &mut self.role {
            follower.deadline = follower.deadline.min(deadline);
            follower.content = false;
        }
        Ok(Answer::Noted)
    }

    fn told_of_leader(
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
        self.learn(epoch, Some(leader), effects)
    }

    /// The election delay for the successor at index `rank`, which gives the preferred successors a head
    /// start.
    fn succession(&self, place: usize) -> Duration {
        let step = self.config.timeouts.backoff * 2;
        match u32::try_from(place) {
            Ok(0) => Duration::ZERO,
            place => step.saturating_mul(place.unwrap_or(u32::MAX)) + share(step, self.draw),
        }
    }

    /// Sends BeginQuorumEpoch to a voter or, after resigning, EndQuorumEpoch.
    pub(super) fn tell_epoch(&mut self, peer: BrokerId, effects: &mut Vec<Effect>) -> RequestId {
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
    pub(super) fn told(
        &mut self,
        id: RequestId,
        epoch: LeaderEpoch,
        body: Result<Answer, Rejection>,
        effects: &mut Vec<Effect>,
    ) {
        let later = match &self.role {
            Role::Leader(_) if body.is_ok() => self.now + self.silence(),
            Role::Unattached(_) => self.now + self.config.timeouts.backoff * 5,
            _ => self.now + self.config.timeouts.backoff,
        };
        let resigned = matches!(self.role, Role::Resigned(_));
        let Some(canvass) = self.role.canvass() else { return };
        let Some(peer) = canvass.whom(id) else { return };
        match resigned {
            true => canvass.done(peer),
            false => canvass.again(peer, later),
        }
        // A voter in epoch 0 has never voted. If all voters were seen in epoch 0 since this process started,
        // nothing had been committed.
        if let Some(doubt) = &mut self.doubt
            && epoch == LeaderEpoch(0)
        {
            doubt.later.remove(&peer);
            if doubt.later.is_empty() {
                self.end_doubt(effects);
            }
        }
    }

    /// Time without a fetch after which the leader resends BeginQuorumEpoch to a voter.
    pub(super) fn silence(&self) -> Duration {
        self.config.timeouts.fetch / 2
    }
}

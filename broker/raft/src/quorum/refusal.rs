//! A leader that lacks committed records, because its disk was replaced or restored from a copy.
//!
//! The replica keeps its log and waits for a leader that has them. That leader may return in a lower epoch
//! than the refused one has reached. A voter's pre-vote then raises it. An observer cannot do that, so it
//! stores none of the refused leader's epochs and goes back to the lower one. That is safe because it has no
//! vote.

use super::Quorum;
use crate::effect::Effect;
use crate::election::ElectionState;
use crate::role::Role;
use model::{LeaderEpoch, Offset};

impl Quorum {
    /// Tells a new replica that its log is committed below `end`, so that it never truncates those records.
    #[must_use]
    pub fn with_committed(self, end: Offset) -> Quorum {
        Quorum { committed_before_start: end, ..self }
    }

    /// The offset from which the last leader lacks committed records of this replica, if it does.
    pub fn refused_truncation(&self) -> Option<Offset> {
        self.refused_truncation
    }

    pub(super) fn refuse_truncation(&mut self, to: Offset, effects: &mut Vec<Effect>) {
        if self.refused_truncation.replace(to).is_none() && self.distrusts_epoch() {
            effects
                .push(Effect::Persist(ElectionState { epoch: self.log.last().epoch, ..ElectionState::NONE }));
        }
    }

    /// Handles a response of a leader that has the committed records.
    pub(super) fn end_refusal(&mut self, effects: &mut Vec<Effect>) {
        if self.distrusts_epoch() {
            effects.push(Effect::Persist(self.persisted));
        }
        self.refused_truncation = None;
    }

    /// Whether this is an observer whose epoch may be that of a refused leader.
    pub(super) fn distrusts_epoch(&self) -> bool {
        self.refused_truncation.is_some() && !self.may_be_candidate() && self.persisted.voted.is_none()
    }

    /// Lowers such an observer's epoch to that of a response.
    pub(super) fn return_to_epoch(&mut self, epoch: LeaderEpoch) {
        let is_earlier = (self.log.last().epoch..self.epoch).contains(&epoch);
        if is_earlier && self.distrusts_epoch() && matches!(self.role, Role::Unattached(_)) {
            (self.epoch, self.persisted) = (epoch, ElectionState { epoch, ..ElectionState::NONE });
        }
    }
}

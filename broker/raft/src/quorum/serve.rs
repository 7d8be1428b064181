//! The leader's side of replication: handling Fetch and FetchSnapshot.

use super::Quorum;
use crate::effect::{Effect, Token};
use crate::log_view::FetchValidation;
use crate::message::{Fetch, FetchSnapshot, Records, Rejection, ResponseBody, SnapshotPiece};
use crate::role::{DelayedFetch, Role};
use bytes::Bytes;
use model::{LeaderEpoch, Offset};

impl Quorum {
    /// Handles Fetch. Returns `None` if the response is delayed.
    pub(super) fn handle_fetch(
        &mut self,
        token: Token,
        fetch: Fetch,
        effects: &mut Vec<Effect>,
    ) -> Option<Result<ResponseBody, Rejection>> {
        let Fetch { replica, from, last_epoch, .. } = fetch;
        if let Err(rejection) = self.check_leader(fetch.epoch) {
            return Some(Err(rejection));
        }
        if replica.id == self.config.me.id {
            return Some(Err(Rejection::Invalid));
        }
        let validation = self.log.validate_fetch(from, last_epoch);
        let (now, leader_end) = (self.now, self.log.end().0);
        let Role::Leader(leader) = &mut self.role else { unreachable!("checked above") };
        // A new fetch completes the replica's delayed one, which the replica has abandoned.
        let older = leader.delayed_fetches.remove(&replica);
        let durable = if validation == FetchValidation::Valid { from } else { Offset::ZERO };
        leader.record_fetch(replica, durable, leader_end, &self.config, now);
        if let Some(older) = older {
            effects.push(self.reply(older.token, Ok(self.records(&older.fetch))));
        }
        match validation {
            FetchValidation::Diverging(end) => return Some(Ok(ResponseBody::Diverging(end))),
            FetchValidation::Snapshot(id) => return Some(Ok(ResponseBody::Snapshot(id))),
            FetchValidation::Valid => {}
        }
        self.advance_as_leader(effects);
        if self.has_new_data(&fetch) || fetch.wait.is_zero() {
            return Some(Ok(self.records(&fetch)));
        }
        let wait = fetch.wait.min(self.config.timeouts.park);
        let delayed = DelayedFetch { token, fetch, deadline: now + wait };
        if let Role::Leader(leader) = &mut self.role {
            leader.delayed_fetches.insert(replica, delayed);
        }
        None
    }

    /// Handles FetchSnapshot. A snapshot older than the latest may have been deleted. The caller checks that
    /// when it reads the chunk.
    pub(super) fn handle_fetch_snapshot(&mut self, fetch: FetchSnapshot) -> Result<ResponseBody, Rejection> {
        let FetchSnapshot { replica, epoch, id, position } = fetch;
        self.check_leader(epoch)?;
        if self.log.snapshot() < Some(id) {
            return Err(Rejection::SnapshotNotFound);
        }
        let (now, leader_end) = (self.now, self.log.end().0);
        if let Role::Leader(leader) = &mut self.role {
            leader.record_fetch(replica, Offset::ZERO, leader_end, &self.config, now);
        }
        Ok(ResponseBody::SnapshotPiece(SnapshotPiece { id, size: 0, position, bytes: Bytes::new() }))
    }

    /// Checks that this replica is the leader of the sender's epoch.
    fn check_leader(&self, epoch: LeaderEpoch) -> Result<(), Rejection> {
        if epoch < self.epoch {
            return Err(Rejection::FencedEpoch);
        }
        if epoch > self.epoch {
            return Err(Rejection::UnknownEpoch);
        }
        match self.role {
            Role::Leader(_) => Ok(()),
            _ => Err(Rejection::NotLeader),
        }
    }

    /// Whether the leader has new records or a higher high watermark for this fetch.
    fn has_new_data(&self, fetch: &Fetch) -> bool {
        fetch.from < self.log.end().0 || self.high_watermark > fetch.high_watermark
    }

    fn records(&self, fetch: &Fetch) -> ResponseBody {
        ResponseBody::Records(Records {
            from: fetch.from,
            high_watermark: self.high_watermark,
            batches: None,
        })
    }

    /// Completes the delayed fetches that have new data.
    pub(super) fn complete_delayed_fetches(&mut self, effects: &mut Vec<Effect>) {
        let Role::Leader(leader) = &self.role else { return };
        let ready: Vec<DelayedFetch> = leader
            .delayed_fetches
            .values()
            .filter(|delayed| self.has_new_data(&delayed.fetch))
            .copied()
            .collect();
        self.respond_to_delayed(ready, effects);
    }

    /// Completes the delayed fetches whose wait has expired.
    pub(super) fn expire_delayed_fetches(&mut self, effects: &mut Vec<Effect>) {
        let Role::Leader(leader) = &self.role else { return };
        let expired =
            leader.delayed_fetches.values().filter(|delayed| delayed.deadline <= self.now).copied().collect();
        self.respond_to_delayed(expired, effects);
    }

    fn respond_to_delayed(&mut self, ready: Vec<DelayedFetch>, effects: &mut Vec<Effect>) {
        for delayed in ready {
            if let Role::Leader(leader) = &mut self.role {
                leader.delayed_fetches.remove(&delayed.fetch.replica);
            }
            effects.push(self.reply(delayed.token, Ok(self.records(&delayed.fetch))));
        }
    }
}

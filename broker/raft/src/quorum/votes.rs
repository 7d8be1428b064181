//! Votes and pre-votes (KIP-595, KIP-996): requesting, granting and counting them.

use super::{Quorum, jitter};
use crate::effect::{Effect, RequestId};
use crate::message::{Rejection, Request, ResponseBody, Vote};
use crate::request_tracker::RequestTracker;
use crate::role::{Candidate, Prospective, Role};
use model::time::Duration;
use model::{BrokerId, Instant, LeaderEpoch};
use std::collections::BTreeSet;

impl Quorum {
    /// Handles a Vote request.
    pub(super) fn handle_vote(
        &mut self,
        vote: Vote,
        effects: &mut Vec<Effect>,
    ) -> Result<ResponseBody, Rejection> {
        let Vote { epoch, candidate, last, pre_vote } = vote;
        if epoch < self.epoch {
            return Err(Rejection::FencedEpoch);
        }
        let is_unknown = !self.config.is_voter() || !self.config.voters.contains(candidate);
        if is_unknown && !self.has_dynamic_voters() {
            return Err(Rejection::NotVoter);
        }
        if candidate.id == self.config.me.id {
            return Err(Rejection::Invalid);
        }
        if !self.running {
            return Ok(ResponseBody::Vote { granted: false });
        }
        let is_newer_epoch = epoch > self.epoch;
        // Committed records are durable on a majority, so a candidate whose log is behind a voter's may lack
        // some.
        let is_up_to_date = last >= self.log.last();
        let can_grant = match &self.role {
            _ if self.recovery.is_some() => false,
            _ if is_newer_epoch => true,
            Role::Follower(follower) => pre_vote && !follower.leader_alive,
            Role::Leader(_) => false,
            _ if pre_vote => true,
            Role::Unattached(_) | Role::Prospective(_) => {
                let other =
                    self.role.voted(self.config.me).is_some_and(|voted| !voted.is_vote_for(candidate));
                !other && self.role.elected(self.config.me).is_none()
            }
            Role::Candidate(_) | Role::Resigned(_) => false,
        };
        let granted = is_up_to_date && can_grant;
        let already_voted = !is_newer_epoch && self.role.voted(self.config.me).is_some();
        if granted && !pre_vote && !already_voted {
            self.become_unattached(epoch, Some(candidate), effects);
        } else if is_newer_epoch {
            self.become_unattached(epoch, None, effects);
        }
        Ok(ResponseBody::Vote { granted })
    }

    /// Starts a pre-vote or, as the only voter, becomes the leader. `lost` is the number of consecutive lost
    /// elections.
    pub(super) fn start_election(&mut self, lost: u32, effects: &mut Vec<Effect>) {
        let me = self.config.me;
        if self.epoch == LeaderEpoch(i32::MAX) {
            // No higher epoch exists. Keep waiting, because this epoch's leader may still be discovered.
            let retry_at = self.now + self.config.timeouts.election;
            match &mut self.role {
                Role::Unattached(role) => role.deadline = Some(retry_at),
                Role::Follower(role) => role.deadline = retry_at,
                Role::Candidate(role) => role.deadline = retry_at,
                Role::Prospective(_) | Role::Leader(_) | Role::Resigned(_) => {
                    unreachable!("a replica in role {} cannot start an election", self.role.name())
                }
            }
            return;
        }
        if self.config.voters.is_only(me) {
            // The replica's own vote decides the election. One write persists both the vote and the result,
            // so the log never has a leader that the file lacks.
            return self.become_leader(self.epoch.next(), vec![me.id], effects);
        }
        let prospective = Prospective {
            voted: self.role.voted(me),
            leader: self.role.elected(me),
            granted: self.own_vote(),
            rejected: BTreeSet::new(),
            vote_requests: RequestTracker::new(self.config.peers().map(|peer| peer.id)),
            deadline: self.election_deadline(),
            elections_lost: lost,
        };
        self.transition(self.epoch, Role::Prospective(prospective), effects);
    }

    /// Sends a Vote request as a candidate, or a pre-vote as a prospective.
    pub(super) fn send_vote(&mut self, peer: BrokerId, effects: &mut Vec<Effect>) -> RequestId {
        let pre_vote = matches!(self.role, Role::Prospective(_));
        let vote = Vote { epoch: self.epoch, candidate: self.config.me, last: self.log.last(), pre_vote };
        self.send(peer, Request::Vote(vote), effects)
    }

    /// Handles a Vote response.
    pub(super) fn handle_vote_response(
        &mut self,
        id: RequestId,
        body: Result<ResponseBody, Rejection>,
        effects: &mut Vec<Effect>,
    ) {
        let (granted, rejected, tracker) = match &mut self.role {
            // Ignore votes after the deadline, however long this process was paused. A voter may have lost
            // its disk since, and relies on this election having ended.
            Role::Candidate(role) if role.deadline <= self.now => return,
            Role::Prospective(role) => (&mut role.granted, &mut role.rejected, &mut role.vote_requests),
            Role::Candidate(role) => (&mut role.granted, &mut role.rejected, &mut role.vote_requests),
            _ => return,
        };
        let Some(voter) = tracker.peer_of(id) else { return };
        tracker.done(voter);
        match body {
            Ok(ResponseBody::Vote { granted: true }) => granted.insert(voter),
            _ => rejected.insert(voter),
        };
        let majority = self.config.voters.majority();
        if granted.len() >= majority {
            self.on_election_won(effects);
        } else if rejected.len() > self.config.voters.len() - majority {
            self.on_election_lost(effects);
        }
    }

    /// Handles a majority of grants: a prospective becomes a candidate, and a candidate becomes the leader.
    fn on_election_won(&mut self, effects: &mut Vec<Effect>) {
        match &self.role {
            Role::Prospective(prospective) => {
                let candidate = Candidate {
                    granted: self.own_vote(),
                    rejected: BTreeSet::new(),
                    vote_requests: RequestTracker::new(self.config.peers().map(|peer| peer.id)),
                    deadline: self.election_deadline(),
                    elections_lost: prospective.elections_lost,
                };
                self.transition(self.epoch.next(), Role::Candidate(candidate), effects);
            }
            Role::Candidate(candidate) => {
                let granting = candidate.granted.iter().copied().collect();
                self.become_leader(self.epoch, granting, effects);
            }
            _ => unreachable!("only a prospective or a candidate can win"),
        }
    }

    /// Handles an election that a majority rejected or that timed out.
    pub(super) fn on_election_lost(&mut self, effects: &mut Vec<Effect>) {
        match &mut self.role {
            Role::Prospective(prospective) => {
                let (leader, lost) = (prospective.leader, prospective.elections_lost);
                let at = self.now + self.election_backoff(lost);
                match leader {
                    // The other voters may still reach the leader, so follow it again.
                    Some(leader) => self.become_follower(self.epoch, leader, effects),
                    None => {
                        let Role::Prospective(prospective) = &mut self.role else { unreachable!() };
                        prospective.deadline = at;
                        self.become_unattached(self.epoch, None, effects);
                    }
                }
            }
            Role::Candidate(candidate) => {
                let lost = candidate.elections_lost;
                let at = self.now + self.election_backoff(lost);
                let Role::Candidate(candidate) = &mut self.role else { unreachable!() };
                if candidate.deadline <= self.now {
                    // The election timed out, so start again with a pre-vote.
                    return self.start_election(lost + 1, effects);
                }
                candidate.deadline = candidate.deadline.min(at);
            }
            _ => unreachable!("only a prospective or a candidate can lose"),
        }
    }

    /// The votes with which an election starts.
    fn own_vote(&self) -> BTreeSet<BrokerId> {
        self.config.is_voter().then_some(self.config.me.id).into_iter().collect()
    }

    /// The randomized deadline of an election that starts now.
    fn election_deadline(&self) -> Instant {
        self.now + self.config.timeouts.election + jitter(self.config.timeouts.election, self.random)
    }

    /// The backoff after `lost` consecutive lost elections. It is random, so that two candidates do not
    /// collide again.
    fn election_backoff(&self, lost: u32) -> Duration {
        let timeouts = &self.config.timeouts;
        let span = timeouts.backoff.saturating_mul(2 << lost.min(10)).min(timeouts.election_backoff_max);
        timeouts.backoff + jitter(span, self.random)
    }
}

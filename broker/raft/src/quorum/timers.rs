//! Time-driven behaviour: role timeouts, and requests that are due.

use super::Quorum;
use crate::effect::Effect;
use crate::role::Role;
use model::Instant;
use model::time::Duration;

/// Bound on the role transitions in one step. The longest chain is leader, resigned, unattached, prospective,
/// follower.
const STEPS_MAX: usize = 8;

impl Quorum {
    /// When to step next if no other input arrives first.
    pub fn next_deadline(&self) -> Option<Instant> {
        if !self.running {
            return None;
        }
        let delayed = match &self.role {
            Role::Leader(leader) => leader.delayed_fetches.values().map(|delayed| delayed.deadline).min(),
            _ => None,
        };
        let tracker = self.role.requests().and_then(|tracker| tracker.next_deadline());
        let tracker = tracker.filter(|_| !matches!(self.role, Role::Unattached(_)) || self.log.is_durable());
        [self.role.deadline(), tracker, self.next_fetch(), delayed].into_iter().flatten().min()
    }

    /// Handles expired timeouts and sends the requests that are due.
    pub(super) fn run_timers(&mut self, effects: &mut Vec<Effect>) {
        if self.running {
            for _ in 0..STEPS_MAX {
                if self.role.deadline().is_none_or(|deadline| deadline > self.now) {
                    break;
                }
                self.on_role_timeout(effects);
            }
            self.expire_delayed_fetches(effects);
            self.fetch_if_due(effects);
        }
        self.send_due_requests(effects);
    }

    fn on_role_timeout(&mut self, effects: &mut Vec<Effect>) {
        let (is_recovering, may_be_candidate) = (self.recovery.is_some(), self.may_be_candidate());
        match &mut self.role {
            Role::Unattached(role) if is_recovering => {
                role.deadline = Some(self.now + self.config.timeouts.election)
            }
            Role::Unattached(_) => self.start_election(0, effects),
            Role::Follower(_) if !is_recovering && may_be_candidate => self.start_election(0, effects),
            // An observer or a recovering voter cannot start an election, so it searches for another leader.
            Role::Follower(_) => self.become_unattached(self.epoch, None, effects),
            Role::Prospective(_) => self.on_election_lost(effects),
            Role::Candidate(_) => self.on_election_lost(effects),
            Role::Leader(leader) => {
                let last_contact = leader.majority_fetched_at(&self.config);
                let until =
                    last_contact.map(|last_contact| last_contact + self.config.timeouts.check_quorum());
                match until.filter(|until| *until > self.now) {
                    Some(until) => leader.check_quorum = Some(until),
                    None => self.resign(effects),
                }
            }
            Role::Resigned(_) => self.become_unattached(self.epoch, None, effects),
        }
    }

    /// Sends the role's request to every peer for which it is due.
    fn send_due_requests(&mut self, effects: &mut Vec<Effect>) {
        let now = self.now;
        let Some(tracker) = self.role.requests() else { return };
        for peer in tracker.due(now) {
            let id = match &self.role {
                Role::Prospective(_) | Role::Candidate(_) => self.send_vote(peer, effects),
                Role::Leader(leader) => {
                    let since = Instant(now.0.saturating_sub(nanos(self.begin_epoch_interval())));
                    if leader.has_fetched_since(peer, since) {
                        let at = now + self.begin_epoch_interval();
                        self.role.requests_mut().expect("a leader has a request tracker").schedule(peer, at);
                        continue;
                    }
                    self.send_epoch_request(peer, effects)
                }
                Role::Resigned(_) => self.send_epoch_request(peer, effects),
                // A fetch acknowledges the log, so wait until the log is durable.
                Role::Unattached(_) if !self.log.is_durable() => return,
                Role::Unattached(_) => self.send_fetch(peer, Duration::ZERO, effects),
                Role::Follower(_) => unreachable!("a follower sends requests only to its leader"),
            };
            self.role.requests_mut().expect("the role has a request tracker").on_sent(peer, id);
        }
    }
}

fn nanos(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

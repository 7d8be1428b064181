//! Checks a quorum without faults: it commits without a timer, followers count as caught up under constant
//! load, and the leader stays.

use super::cluster::Cluster;
use super::replica::offset;
use crate::check::{Checked, Required};
use model::time::Duration;
use raft::Quorum;

/// Enough for three fetches of each follower.
const LOAD_ROUNDS: usize = 8;

impl Cluster {
    /// Call it after [`Cluster::heal`].
    pub(super) fn check_steady_state(&mut self) -> Checked {
        // The logs may have been equal before the faults ended. Another record makes every replica fetch.
        self.heal()?;
        let leader = self.leader().required()?;
        let epoch = self.running(leader)?.epoch();
        self.check_constant_load(leader)?;
        let until = self.now + self.running(leader)?.config().timeouts.fetch * 2;
        while self.now < until {
            let next = self.next_deadline().unwrap_or(until);
            self.wait_until(next.max(self.now + Duration::from_millis(1)))?;
            self.deliver_all()?;
        }
        self.propose(leader, 1)?;
        self.deliver_all()?;
        ensure!(self.leads(leader), "the leader resigns without a fault");
        let end = offset(self.replicas[leader].end());
        for at in 0..self.replicas.len() {
            let quorum = self.running(at)?;
            ensure_eq!(quorum.epoch(), epoch, "{at} changes its epoch without a fault");
            ensure_eq!(quorum.high_watermark(), Some(end), "the high watermark of {at} waits for a timer");
        }
        Ok(())
    }

    /// The leader appends before each fetch arrives, so no follower fetches from the log end.
    fn check_constant_load(&mut self, leader: usize) -> Checked {
        let (began, committed) = (self.now, self.committed.len());
        for _ in 0..LOAD_ROUNDS {
            self.now = self.now + Duration::from_millis(1);
            self.propose(leader, 1)?;
            for message in std::mem::take(&mut self.network) {
                self.arrive(message)?;
            }
            (0..self.replicas.len()).try_for_each(|at| self.sync(at))?;
        }
        ensure!(self.committed.len() > committed, "the leader commits nothing under constant load");
        for (id, progress) in self.running(leader)?.voters().required()? {
            ensure!(progress.caught_up > Some(began), "voter {id} counts as lagging under constant load");
        }
        self.deliver_all()
    }

    pub(super) fn running(&self, at: usize) -> Checked<&Quorum> {
        self.replicas[at].quorum.as_ref().required()
    }
}

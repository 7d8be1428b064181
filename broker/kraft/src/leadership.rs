//! Publishes the quorum's leader to the other tasks of this node.

use super::driver::KraftDriver;
use super::failure_detector::LivenessAlert;
use model::time::Duration;
use model::{BrokerId, Instant, LeaderEpoch};
use runtime::Runtime;
use tracing::warn;

/// Time in which a live majority elects a new active controller.
const ELECTED_WITHIN: Duration = Duration::from_secs(3);

/// The quorum's leader, as far as this node knows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QuorumLeadership {
    /// The quorum's epoch.
    pub epoch: LeaderEpoch,
    /// The leader. This node is named only once its controller is active. Another node stays named until it
    /// has a successor, even if it is dead.
    pub leader: Option<BrokerId>,
    /// Since when there has been no contact with an active controller; `None` while there is.
    pub no_controller_since: Option<Instant>,
}

impl QuorumLeadership {
    /// The active controller, while this node is in contact with it.
    pub fn active(self) -> Option<BrokerId> {
        self.leader.filter(|_| self.no_controller_since.is_none())
    }

    /// Whether there has been no contact with an active controller for longer than an election takes.
    pub fn lacks_controller(self, now: Instant) -> bool {
        self.no_controller_since.is_some_and(|since| now >= since + ELECTED_WITHIN)
    }
}

impl<R: Runtime> KraftDriver<R> {
    /// Publishes the quorum's leader within this process, and logs a warning if there has been none for long.
    pub(super) fn publish_leadership(&mut self) {
        let me = self.settings.node_id;
        let active = self.controller.active().is_some();
        assert!(active || self.pending.is_empty(), "responses are pending on an inactive controller");
        let leader = self.quorum.leader().filter(|leader| *leader != me || active);
        let leader = leader.filter(|_| self.quorum.refused_truncation().is_none());
        let before = *self.leadership.load();
        let in_contact = leader.is_some() && self.quorum.has_live_leader();
        let no_controller_since =
            (!in_contact).then(|| before.no_controller_since.unwrap_or_else(|| self.rt.now()));
        let leadership = QuorumLeadership { epoch: self.quorum.epoch(), leader, no_controller_since };
        if before != leadership {
            self.leadership.publish(leadership);
            let known = self.members.controllers.load();
            if let Some(controllers) = leader.and_then(|id| known.without_former_leader(id, leadership.epoch))
            {
                self.members.controllers.publish(controllers);
            }
            // If the queue is full, the detector is already awake.
            let _ = self.alerts.try_send(LivenessAlert::LeaderChanged);
        }
        // A single voter needs no majority, so the cause is something else and is logged elsewhere.
        let is_alone = self.quorum.config().voters.is_only(self.quorum.config().me);
        let is_led = is_alone || leadership.active().is_some();
        if let Some(lasted) = self.no_controller_warning.check(is_led, self.rt.now()) {
            warn!(
                seconds = lasted.as_secs(),
                "no active controller: a majority of the controllers must be running and able to reach \
                 each other; until then failed brokers are not replaced as leaders and topics cannot be \
                 changed"
            );
            let controllers = self.members.controllers.load();
            if controllers.stored.is_some() {
                warn!(
                    voters = controllers.voter_list(),
                    "if the voters have moved from these addresses, list their new ones in \
                     controller.quorum.bootstrap.servers on every node, and restart the nodes"
                );
            }
        }
    }
}

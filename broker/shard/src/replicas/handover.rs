//! Handover: before a planned change of leader, the leader lets its followers fetch all that it has
//! acknowledged, so that the change loses no record with acks=1.
//!
//! ```text
//! begin ─▶ the followers reach the log end, or DRAIN_MAX passes ─▶ the caller lets the change proceed
//!   ├─ until HOLD_MAX:     new requests with acks=1 wait, and are not appended
//!   └─ until HANDOVER_MAX: acks=1 is acknowledged only when the followers have the records
//! ```
//!
//! A handover ends with its leader epoch. The requests that waited then get NOT_LEADER_OR_FOLLOWER, and their
//! retries make no duplicates. The second rule covers a change that commits late, or that the leader learns
//! of late. It uses the followers' offsets, because the high watermark stops below `min.insync.replicas`.

use model::time::Duration;
use model::{Instant, LeaderEpoch, PartitionEpoch};
use replica::Leader;

/// Time after which requests are appended again. It covers the drain and a controller's commit.
const HOLD_MAX: Duration = Duration::from_secs(2);
/// Time after which a leader that has learned of no change acknowledges alone again. It is below the 10 s for
/// which Sarama lets a broker wait.
const HANDOVER_MAX: Duration = Duration::from_secs(9);

#[derive(Clone, Copy, Debug)]
pub struct Handover {
    epoch: LeaderEpoch,
    /// The ISR proposal that causes the change, if one does. Its result ends the handover.
    proposal: Option<PartitionEpoch>,
    pub holds_until: Instant,
    pub(super) ends_at: Instant,
}

impl Handover {
    pub(super) fn new(leader: &Leader, proposal: Option<PartitionEpoch>, now: Instant) -> Handover {
        Handover { epoch: leader.epoch(), proposal, holds_until: now + HOLD_MAX, ends_at: now + HANDOVER_MAX }
    }

    /// The handover of a leader that may have a successor at the shutdown, which `began` then.
    pub(super) fn of_shutdown(leader: &Leader, began: Instant) -> Option<Handover> {
        (leader.isr().len() > 1 || leader.proposal().is_some()).then(|| Handover::new(leader, None, began))
    }

    /// A retry of the change does not hold the requests again.
    pub(super) fn after(self, earlier: Handover) -> Handover {
        Handover { proposal: self.proposal.and(earlier.proposal), holds_until: earlier.holds_until, ..self }
    }

    /// Whether the change may still happen.
    pub(super) fn is_open(&self, leader: &Leader, now: Instant) -> bool {
        let pending = leader.proposal().map(|proposal| proposal.partition_epoch);
        now < self.ends_at
            && leader.epoch() == self.epoch
            && (self.proposal.is_none() || self.proposal == pending)
    }
}

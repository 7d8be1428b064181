//! What the harness reports to the checkers from the liveness phase.

use crate::checkers::audits::Observation;
use crate::checkers::{Audited, Seen};
use model::{LeaderEpoch, PartitionKey};

/// An observation of the liveness phase, in which a minority of the brokers is faulty.
#[derive(Clone, Copy, Debug)]
pub enum Finding<'a> {
    /// The healthy brokers did not complete a step in time.
    NoProgress {
        /// The healthy brokers.
        healthy: &'a [i32],
        /// The time limit of the step.
        limit_ms: u64,
        /// The step, and why its last attempt failed.
        what: &'a str,
    },
    /// A broker that no majority of the voters can reach still leads the metadata quorum.
    StillLeads {
        /// Broker ID.
        broker: i32,
        /// The epoch that it leads.
        epoch: LeaderEpoch,
        /// How long it has led without a majority.
        for_ms: u64,
    },
    /// A broker that the healthy ones have fenced acknowledged a new write that needs all in-sync replicas.
    Acknowledged {
        /// Broker ID.
        broker: i32,
        /// The partition that it wrote to.
        partition: PartitionKey,
        /// The request, in words.
        request: &'a str,
        /// The healthy brokers.
        healthy: &'a [i32],
    },
}

/// A test that the harness starts in the liveness phase. Only a failure leads to a [`Finding`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Attempt {
    /// It requires progress of the healthy brokers.
    Progress,
    /// It waits for a quorum leader to resign.
    Resignation,
    /// It sends a write to a fenced broker.
    FencedWrite,
}

impl Attempt {
    pub(super) fn is(self, seen: &Seen<'_>) -> bool {
        matches!(seen, Seen::Audited(Audited { what: Observation::Liveness(it), .. }) if *it == self)
    }
}

//! ISR membership: the ISR that the controller has committed, and the leader's one pending change to it
//! (KIP-497).
//!
//! ```text
//!           propose            controller's response
//! committed ───────▶ proposed ─┬─ Written, expansion ─────────────────────▶ committed, new ISR
//!    ▲                         ├─ Refused ────────────────────────────────▶ committed, old ISR
//!    │                         ├─ Unheard ────────────────────────────────▶ proposed, sent again
//!    │                         ├─ Written, shrink or ISR below minimum ───▶ proposed, awaits metadata
//!    │                         └─ Outdated ───────────────────────────────▶ proposed, awaits metadata
//!    └── the metadata log has a later partition epoch ◀──────────────────── all three
//! ```
//!
//! A replica that leaves the ISR may enter the ELR because of a `min.insync.replicas` that the leader has not
//! seen yet (KIP-966). While the ISR is below the minimum, the ELR may already have members, which stay if
//! that config was raised. In both cases the leader waits for the metadata log, which delivers the ISR and
//! the config together. It therefore never commits a record that an electable replica lacks.
//!
//! The controller may already have committed a pending change. Commits therefore wait for the members of both
//! sets (the *maximal* ISR), but only the committed ISR counts towards `min.insync.replicas`.

use crate::Isr;
use model::{BrokerEpoch, BrokerId, LeaderEpoch, PartitionEpoch};

/// An ISR change that a leader requests: one partition of an AlterPartition request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// The leader's epoch.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch known to the leader. It identifies the proposal, because only one is pending at a
    /// time.
    pub partition_epoch: PartitionEpoch,
    /// The new members in ascending order, each with the broker epoch of its last fetch. The epoch is `None`
    /// for the leader and for a current member that has not fetched yet.
    pub isr: Vec<(BrokerId, Option<BrokerEpoch>)>,
}

/// Result of a [`Proposal`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProposalResult {
    /// The controller committed the change.
    Written {
        /// The new partition epoch.
        partition_epoch: PartitionEpoch,
    },
    /// The result is unknown because there was no response or no active controller. The leader must retry.
    Unheard,
    /// The controller rejected the change for good, because a member is not eligible.
    Refused,
    /// The proposal's leader or partition epoch is stale. The leader waits for the metadata log.
    Outdated,
}

/// The members of one partition's ISR in one leader epoch.
#[derive(Clone, Debug)]
pub(crate) struct Membership {
    isr: Isr,
    partition_epoch: PartitionEpoch,
    /// Invariant: it has the epoch `partition_epoch`, and its members differ from `isr`.
    proposal: Option<Proposal>,
}

impl Membership {
    /// Creates the state from the metadata log's record of the partition.
    pub(crate) fn new(isr: Isr, partition_epoch: PartitionEpoch) -> Membership {
        Membership { isr, partition_epoch, proposal: None }
    }

    /// The committed ISR.
    pub(crate) fn isr(&self) -> &Isr {
        &self.isr
    }

    /// The partition epoch of the committed ISR.
    pub(crate) fn partition_epoch(&self) -> PartitionEpoch {
        self.partition_epoch
    }

    /// The pending change.
    pub(crate) fn proposal(&self) -> Option<&Proposal> {
        self.proposal.as_ref()
    }

    /// Whether `broker` is in the maximal ISR: the committed ISR or the pending proposal.
    pub(crate) fn may_contain(&self, broker: BrokerId) -> bool {
        let proposed = |proposal: &Proposal| proposal.isr.iter().any(|(id, _)| *id == broker);
        self.isr.contains(broker) || self.proposal.as_ref().is_some_and(proposed)
    }

    /// Makes `proposal` the pending change.
    pub(crate) fn propose(&mut self, proposal: Proposal) -> Proposal {
        assert!(self.proposal.is_none(), "two ISR changes are pending: {:?}, {proposal:?}", self.proposal);
        assert_eq!(
            proposal.partition_epoch, self.partition_epoch,
            "a proposal must use the current partition epoch"
        );
        self.proposal = Some(proposal.clone());
        self.proposal.clone().expect("just proposed")
    }

    /// Handles the result of the proposal for `partition_epoch`, which may be stale. Returns the proposal if
    /// it must be sent again.
    pub(crate) fn handle_result(
        &mut self,
        partition_epoch: PartitionEpoch,
        result: &ProposalResult,
    ) -> Option<Proposal> {
        let proposal = self.proposal.take_if(|proposal| proposal.partition_epoch == partition_epoch)?;
        match result {
            ProposalResult::Written { partition_epoch } => {
                assert!(*partition_epoch >= self.partition_epoch, "the partition's epoch went back");
                let members: Vec<_> = proposal.isr.iter().map(|(id, _)| *id).collect();
                if self.isr.is_short() || self.isr.members().any(|id| !members.contains(&id)) {
                    self.proposal = Some(proposal);
                    return None;
                }
                self.isr = self.isr.clone().with_members(&members);
                self.partition_epoch = *partition_epoch;
                None
            }
            ProposalResult::Refused => None,
            ProposalResult::Outdated => {
                self.proposal = Some(proposal);
                None
            }
            ProposalResult::Unheard => {
                self.proposal = Some(proposal.clone());
                Some(proposal)
            }
        }
    }

    /// Applies the ISR from the metadata log, which may be older than the controller's last response.
    pub(crate) fn apply_metadata(&mut self, isr: Isr, partition_epoch: PartitionEpoch) {
        if partition_epoch > self.partition_epoch {
            *self = Membership::new(isr, partition_epoch);
        } else {
            // The controller's response does not show that an expansion has completed a reassignment.
            let cap = if partition_epoch == self.partition_epoch { isr.cap() } else { self.isr.cap() };
            self.isr = self.isr.clone().with_min(isr.min()).with_cap(cap);
        }
    }
}

#[cfg(test)]
#[path = "membership_test.rs"]
mod tests;

//! Scenarios whose metadata quorum is dynamic (KIP-853).
//!
//! A cluster has a dynamic quorum if it has an operator that changes voters. [`Topology::voters`] then gives
//! the initial voters.
//!
//! [`Topology::voters`]: super::Topology::voters

use super::{Audit, Scenario};

/// The config with which controllers add themselves to the voters. The harness gives it only to them.
pub const AUTO_JOIN: &str = "controller.quorum.auto.join.enable";
/// The number of nodes after the initial voters that are controllers too. The rest are only brokers.
const SPARE_CONTROLLERS: usize = 2;

impl Scenario {
    /// Whether the voters are in the metadata log.
    pub fn has_dynamic_quorum(&self) -> bool {
        self.topology.brokers.len() > 1 && self.audits(Audit::VoterChanges)
    }

    /// The nodes that can become voters; none if the quorum is static.
    pub fn dynamic_controllers(&self) -> Vec<i32> {
        let count =
            if self.has_dynamic_quorum() { self.topology.voters().len() + SPARE_CONTROLLERS } else { 0 };
        self.topology.brokers.iter().copied().take(count).collect()
    }

    pub(super) fn validate_dynamic_quorum(&self) -> Result<(), String> {
        if !self.has_dynamic_quorum() {
            return Ok(());
        }
        if self.liveness.is_some() {
            return Err("a liveness phase needs fixed voters, so it cannot have voter changes".into());
        }
        let wiped = self.wiped();
        let is_tolerated =
            |first: &i32| wiped.iter().all(|id| id == first) && self.topology.voters().len() >= 3;
        match wiped.first().is_none_or(is_tolerated) {
            true => Ok(()),
            false => {
                Err("with voter changes, only one node may lose its disk, and that needs three voters".into())
            }
        }
    }
}

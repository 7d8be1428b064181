//! Rotates requests that any broker can serve, so that every reachable broker is tried before any is tried
//! twice.
//!
//! An open connection does not prove that a broker is healthy. Its process may be suspended, or it may be
//! partitioned from the controller. A retry therefore goes to a different broker.

use crate::cluster::Peer;
use std::collections::BTreeSet;

/// The brokers that have been tried in the current rotation.
#[derive(Debug, Default)]
pub struct BrokerRotation(BTreeSet<Peer>);

impl BrokerRotation {
    /// Whether `peer` has been tried in this rotation.
    pub(crate) fn was_tried(&self, peer: &Peer) -> bool {
        self.0.contains(peer)
    }

    /// Marks a broker as tried, under all of its aliases.
    pub(crate) fn mark_tried(&mut self, aliases: impl IntoIterator<Item = Peer>) {
        self.0.extend(aliases);
    }

    /// Starts a new rotation once every broker that may be reachable has been tried.
    pub(crate) fn restart_if_exhausted(&mut self, mut candidates: impl Iterator<Item = Peer>) {
        if candidates.all(|peer| self.was_tried(&peer)) {
            self.0.clear();
        }
    }
}

#[cfg(test)]
#[path = "broker_rotation_test.rs"]
mod tests;

//! Tracks which nodes have an active fault. A node has at most one fault at a time, and only a minority has
//! one at once.

use crate::fabric::HostId;
use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard};

/// The nodes that have an active fault.
#[derive(Debug, Default)]
pub struct Claims(Mutex<BTreeSet<HostId>>);

/// The exclusive right to inject a fault into a node, released on drop.
#[derive(Debug)]
pub struct Claim<'a> {
    /// The locked node.
    pub node: HostId,
    of: &'a Claims,
}

impl Claims {
    fn lock(&self) -> MutexGuard<'_, BTreeSet<HostId>> {
        self.0.lock().expect("a thread that panics ends the process")
    }

    /// Whether the node has an active fault.
    pub fn has(&self, node: HostId) -> bool {
        self.lock().contains(&node)
    }

    /// Locks the first free node of `nodes`. Panics if none is free.
    pub fn first(&self, mut nodes: impl Iterator<Item = HostId>) -> Claim<'_> {
        let mut taken = self.lock();
        let node = nodes.find(|id| !taken.contains(id)).expect("fewer than half are disturbed at once");
        taken.insert(node);
        Claim { node, of: self }
    }

    /// Locks this node if it is free.
    pub fn only(&self, node: HostId) -> Option<Claim<'_>> {
        // Construct the guard only on success, because dropping it would release the current holder's lock.
        let free = self.lock().insert(node);
        free.then(|| Claim { node, of: self })
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        self.of.lock().remove(&self.node);
    }
}

#[cfg(test)]
#[path = "claims_test.rs"]
mod tests;

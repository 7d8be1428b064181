//! Tracks which nodes have an active fault. A node has at most one fault at a time, and only a minority has
//! one at once.

use crate::fabric::HostId;
use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard};

/// The nodes that have an active fault.
#[derive(Debug, Default)]
pub struct FaultLocks(Mutex<BTreeSet<HostId>>);

/// The exclusive right to inject a fault into a node, released on drop.
#[derive(Debug)]
pub struct FaultGuard<'a> {
    /// The locked node.
    pub node: HostId,
    locks: &'a FaultLocks,
}

impl FaultLocks {
    fn lock(&self) -> MutexGuard<'_, BTreeSet<HostId>> {
        self.0.lock().expect("a panic aborts the process")
    }

    /// Whether the node has an active fault.
    pub fn is_locked(&self, node: HostId) -> bool {
        self.lock().contains(&node)
    }

    /// Locks the first free node of `nodes`. Panics if none is free.
    pub fn lock_first_free(&self, mut nodes: impl Iterator<Item = HostId>) -> FaultGuard<'_> {
        let mut taken = self.lock();
        let node =
            nodes.find(|id| !taken.contains(id)).expect("only a minority of nodes has a fault at once");
        taken.insert(node);
        FaultGuard { node, locks: self }
    }

    /// Locks this node if it is free.
    pub fn try_lock_node(&self, node: HostId) -> Option<FaultGuard<'_>> {
        // Construct the guard only on success, because dropping it would release the current holder's lock.
        let free = self.lock().insert(node);
        free.then(|| FaultGuard { node, locks: self })
    }
}

impl Drop for FaultGuard<'_> {
    fn drop(&mut self) {
        self.locks.lock().remove(&self.node);
    }
}

#[cfg(test)]
#[path = "fault_locks_test.rs"]
mod tests;

//! Tells fetch sessions which of their partitions have changed, so that a fetch need not read the others.
//!
//! A session registers a [`Watcher`] with a read. The watcher notifies the session once, when it is dropped:
//! after the offset that limits the read has advanced, after any change of the partition's role, ISR or log
//! start, and when the partition is removed.

use model::Offset;
use std::sync::{Arc, Weak};
use tokio::sync::mpsc;

/// One partition of a session. Dropping it cancels its watcher.
#[derive(Debug)]
pub struct Subscription(Arc<Target>);

#[derive(Debug)]
struct Target {
    id: u64,
    /// Size limit: a subscription has at most one watcher or notification at a time.
    changes: mpsc::UnboundedSender<u64>,
}

impl Subscription {
    /// Creates a subscription whose watchers send `id` to `changes`.
    pub fn new(id: u64, changes: mpsc::UnboundedSender<u64>) -> Subscription {
        Subscription(Arc::new(Target { id, changes }))
    }

    /// Creates a watcher, for a shard.
    pub fn watcher(&self) -> Watcher {
        Watcher(Arc::downgrade(&self.0))
    }
}

/// Notifies a session when it is dropped.
#[derive(Debug)]
pub struct Watcher(Weak<Target>);

impl Drop for Watcher {
    fn drop(&mut self) {
        if let Some(target) = self.0.upgrade() {
            // The session may be ending.
            let _ = target.changes.send(target.id);
        }
    }
}

/// The watchers of one offset of a partition.
#[derive(Debug, Default)]
pub struct Watchers {
    /// The offset that all of them have seen.
    seen: Offset,
    /// Size limit: twice the number of sessions that have the partition.
    list: Vec<Watcher>,
}

impl Watchers {
    /// Adds a watcher that has seen the current `offset`.
    pub fn add(&mut self, watcher: Watcher, offset: Offset) {
        self.update(offset);
        if self.list.len() == self.list.capacity() {
            self.list.retain(|watcher| watcher.0.strong_count() > 0);
            self.list.reserve_exact(self.list.len().max(1));
        }
        self.list.push(watcher);
    }

    /// Notifies all watchers if the offset has changed.
    pub fn update(&mut self, offset: Offset) {
        if std::mem::replace(&mut self.seen, offset) != offset {
            self.notify();
        }
    }

    /// Notifies all watchers.
    pub(crate) fn notify(&mut self) {
        self.list.clear();
    }
}

#[cfg(test)]
#[path = "watchers_test.rs"]
mod tests;

//! The totals over all transaction coordinators of a broker.

use crate::support::incidents::Incident;
use std::sync::Arc;
use sync::{Budget, Counter};

/// Counters for metrics, and the memory in use.
pub struct TransactionStats {
    /// Transactions whose commit markers this broker has written.
    pub committed: Counter,
    /// Transactions whose abort markers this broker has written.
    pub aborted: Counter,
    /// Transactions that were aborted at their timeout.
    pub timed_out: Incident,
    /// Attempts to write a marker that failed and were repeated.
    pub marker_retries: Incident,
    /// Requests that were rejected because of a limit.
    pub rejections: Incident,
    /// It has no limit of its own: what a coordinator loads from its log always counts.
    metadata: Budget,
}

impl TransactionStats {
    pub(super) fn new() -> TransactionStats {
        TransactionStats {
            committed: Counter::default(),
            aborted: Counter::default(),
            timed_out: Incident::default(),
            marker_retries: Incident::default(),
            rejections: Incident::default(),
            metadata: Budget::new(u64::MAX),
        }
    }

    /// The bytes that count towards `tidemark.transaction.metadata.max.bytes`.
    pub fn metadata_bytes(&self) -> u64 {
        self.metadata.used()
    }
}

/// One coordinator's part of the memory in use, released on drop.
pub(super) struct MemoryShare {
    stats: Arc<TransactionStats>,
    bytes: u64,
}

impl MemoryShare {
    pub(super) fn new(stats: Arc<TransactionStats>) -> MemoryShare {
        MemoryShare { stats, bytes: 0 }
    }

    /// Sets this coordinator's part.
    pub(super) fn set(&mut self, bytes: usize) {
        let bytes = bytes as u64;
        if bytes > self.bytes {
            assert!(self.stats.metadata.try_charge(bytes - self.bytes), "the sum has no limit");
        } else if bytes < self.bytes {
            self.stats.metadata.release(self.bytes - bytes);
        }
        self.bytes = bytes;
    }

    /// The part of the other coordinators.
    pub(super) fn others(&self) -> usize {
        self.stats.metadata_bytes().saturating_sub(self.bytes) as usize
    }
}

impl Drop for MemoryShare {
    fn drop(&mut self) {
        self.set(0);
    }
}

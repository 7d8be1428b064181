//! Describes one replica for the console.

use crate::partition::Partition;
use inspection::{EpochStart, ReplicaLog};
use runtime::Disk;

/// Maximum entries of the leader epoch cache in a description. Replicas diverge in the latest ones.
const EPOCHS_MAX: usize = 20;

impl<D: Disk> Partition<D> {
    /// The replica's role, offsets and size.
    pub(crate) fn describe_replica(&self) -> ReplicaLog {
        let (stats, epochs) = (self.stats(None), self.log.epochs());
        let latest = epochs[epochs.len().saturating_sub(EPOCHS_MAX)..].iter();
        ReplicaLog {
            is_leader: self.leader().is_ok(),
            leader_epoch: self.epoch().0,
            log_start: stats.start.0,
            log_end: stats.end.0.0,
            durable_end: self.log.durable_end().0.0,
            high_watermark: stats.high_watermark.0,
            last_stable: stats.last_stable.0,
            bytes: stats.bytes,
            segments: self.log.segments(),
            open_transactions: stats.open_transactions,
            epochs: latest.map(|entry| EpochStart { epoch: entry.epoch.0, start: entry.start.0 }).collect(),
        }
    }
}

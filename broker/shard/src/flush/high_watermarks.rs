//! Periodic checkpointing of high watermarks, so that after a restart consumers can read committed records
//! before all replicas are back (`replica.high.watermark.checkpoint.interval.ms`, Kafka's
//! `replication-offset-checkpoint`).

use crate::Partitions;
use model::Instant;
use model::time::Duration;
use runtime::Disk;
use storage::checkpoints::{Checkpoints, next_high_watermarks};

/// The checkpoint schedule. Each partition stores its last checkpointed value.
pub(crate) struct HighWatermarkSchedule {
    next: Instant,
    interval: Duration,
}

impl HighWatermarkSchedule {
    pub fn new(now: Instant, interval: Duration) -> HighWatermarkSchedule {
        HighWatermarkSchedule { next: next_high_watermarks(now, interval), interval }
    }

    /// Time of the next checkpoint.
    pub fn due(&self) -> Instant {
        self.next
    }

    /// Sends the changed high watermarks to the checkpoint task.
    pub fn report<D: Disk>(
        &mut self,
        partitions: &mut Partitions<D>,
        checkpoints: &Checkpoints,
        now: Instant,
    ) {
        self.next = next_high_watermarks(now, self.interval);
        let mut moved = Vec::new();
        for partition in partitions.values_mut().filter(|it| !it.log.is_truncating()) {
            let to = partition.high_watermark();
            if partition.checkpointed_watermark.replace(to) != Some(to) {
                moved.push((partition.name.clone(), to));
            }
        }
        if !moved.is_empty() {
            checkpoints.record_high_watermarks(moved);
        }
    }
}

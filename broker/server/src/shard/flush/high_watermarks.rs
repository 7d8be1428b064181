//! Periodic checkpointing of high watermarks, so that after a restart consumers can read committed records
//! before all replicas are back (`replica.high.watermark.checkpoint.interval.ms`, Kafka's
//! `replication-offset-checkpoint`).

use crate::shard::Shard;
use crate::storage::checkpoints::next_high_watermarks;
use model::Instant;
use model::time::Duration;
use runtime::Runtime;

/// The checkpoint schedule. Each partition stores its last checkpointed value.
pub(crate) struct HighWatermarkSchedule {
    next: Instant,
    interval: Duration,
}

impl HighWatermarkSchedule {
    pub(crate) fn new(now: Instant, interval: Duration) -> HighWatermarkSchedule {
        HighWatermarkSchedule { next: next_high_watermarks(now, interval), interval }
    }

    /// Time of the next checkpoint.
    pub(crate) fn due(&self) -> Instant {
        self.next
    }
}

impl<R: Runtime> Shard<R> {
    pub(crate) fn checkpoint_high_watermarks_if_due(&mut self, now: Instant) {
        if now >= self.high_watermark_schedule.next {
            self.checkpoint_high_watermarks();
        }
    }

    /// Sends the changed high watermarks to the checkpoint task.
    pub(crate) fn checkpoint_high_watermarks(&mut self) {
        self.high_watermark_schedule.next =
            next_high_watermarks(self.rt.now(), self.high_watermark_schedule.interval);
        let mut moved = Vec::new();
        for partition in self.partitions.values_mut().filter(|it| !it.log.is_truncating()) {
            let to = partition.high_watermark();
            if partition.checkpointed_watermark.replace(to) != Some(to) {
                moved.push((partition.name.clone(), to));
            }
        }
        if !moved.is_empty() {
            self.dir.checkpoints.record_high_watermarks(moved);
        }
    }
}

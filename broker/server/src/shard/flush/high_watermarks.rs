//! Periodic checkpointing of high watermarks, so that after a restart consumers can read committed records
//! before all replicas are back (`replica.high.watermark.checkpoint.interval.ms`, Kafka's
//! `replication-offset-checkpoint`).

use crate::shard::Shard;
use model::Instant;
use model::time::Duration;
use runtime::Runtime;

/// The checkpoint schedule. Each partition stores its last checkpointed value.
pub(crate) struct Noting {
    next: Instant,
    every: Duration,
}

impl Noting {
    pub(crate) fn new(now: Instant, every: Duration) -> Noting {
        Noting { next: now + every, every }
    }

    /// Time of the next checkpoint.
    pub(crate) fn due(&self) -> Instant {
        self.next
    }
}

impl<R: Runtime> Shard<R> {
    pub(crate) fn note_high_watermarks_if_due(&mut self, now: Instant) {
        if now >= self.noting.next {
            self.note_high_watermarks();
        }
    }

    /// Sends the changed high watermarks to the checkpoint task.
    pub(crate) fn note_high_watermarks(&mut self) {
        self.noting.next = self.rt.now() + self.noting.every;
        let mut moved = Vec::new();
        for partition in self.partitions.values_mut() {
            let to = partition.high_watermark();
            if partition.watermark_noted.replace(to) != Some(to) {
                moved.push((partition.name.clone(), to));
            }
        }
        if !moved.is_empty() {
            self.checkpoints.note_high_watermarks(moved);
        }
    }
}

//! Decides when a log stores its indexes and a producer snapshot, from which a recovery starts.
//!
//! A snapshot costs four fsyncs. So while records arrive, a shard stores at most ten a second, for logs that
//! have grown by an eighth of `tidemark.recovery.point.bytes`, and one every five seconds for logs that have
//! grown by 1/256 of it. When no record has arrived for half a second, it stores all of them, and then
//! checkpoints the recovery points.

use crate::log_state::{Queue, Snapshot};
use crate::table::LogTable;
use model::limits::limits;
use model::time::Duration;
use model::{Instant, PartitionKey};

/// The time without appends after which a shard is idle.
const IDLE_AFTER: Duration = Duration::from_millis(500);

/// The times of a shard's snapshots.
#[derive(Debug)]
pub(crate) struct Snapshots {
    /// For the logs that have grown a lot, and for those that have grown a little.
    classes: [Class; 2],
    idle_at: Instant,
    /// Whether an idle shard has stored snapshots and has not yet requested a checkpoint.
    needs_checkpoint: bool,
}

#[derive(Debug)]
struct Class {
    queue: Queue,
    bytes_min: u64,
    interval: Duration,
    /// The earliest time of the next snapshot while the shard is not idle.
    next: Instant,
}

impl Snapshots {
    pub(crate) fn new(recovery_point_bytes: u64, now: Instant) -> Snapshots {
        let classes =
            [(Queue::LargeSnapshot, 8, 100), (Queue::SmallSnapshot, 256, 5000)].map(|(queue, part, ms)| {
                let bytes_min = (recovery_point_bytes / part).max(1);
                Class { queue, bytes_min, interval: Duration::from_millis(ms), next: now }
            });
        Snapshots { classes, idle_at: now, needs_checkpoint: false }
    }

    pub(crate) fn record(&mut self, logs: &mut LogTable, key: PartitionKey, bytes: u64, now: Instant) {
        self.idle_at = now + IDLE_AFTER;
        let [is_large, is_wanted] = self.classes.each_ref().map(|class| bytes >= class.bytes_min);
        if !is_wanted {
            return;
        }
        match logs.get(key).and_then(|state| state.snapshot) {
            Some(Snapshot::Preparing) => {}
            Some(Snapshot::Wanted { is_large: was_large, .. }) if was_large == is_large => {}
            _ => logs.update(key, |state| state.snapshot = Some(Snapshot::Wanted { since: now, is_large })),
        }
    }

    pub(crate) fn due(&self, logs: &LogTable) -> Option<Instant> {
        let waiting = self.classes.iter().filter(|class| logs.len(class.queue) > 0);
        waiting.map(|class| class.next.min(self.idle_at)).min().filter(|_| has_room(logs))
    }

    pub(crate) fn start(&mut self, logs: &mut LogTable, now: Instant) -> Vec<PartitionKey> {
        let (mut started, is_idle) = (Vec::new(), now >= self.idle_at);
        for class in &mut self.classes {
            while (is_idle || now >= class.next)
                && has_room(logs)
                && let Some((_, key)) = logs.first(class.queue)
            {
                class.next = now + class.interval;
                logs.update(key, |state| state.snapshot = Some(Snapshot::Preparing));
                self.needs_checkpoint |= is_idle;
                started.push(key);
            }
        }
        started
    }

    pub(crate) fn take_checkpoint(&mut self, logs: &LogTable) -> bool {
        let queues = [Queue::LargeSnapshot, Queue::SmallSnapshot, Queue::PreparingSnapshot];
        queues.into_iter().all(|queue| logs.len(queue) == 0) && std::mem::take(&mut self.needs_checkpoint)
    }
}

fn has_room(logs: &LogTable) -> bool {
    logs.len(Queue::PreparingSnapshot) < limits().snapshot_group_logs
}

#[cfg(test)]
#[path = "snapshots_test.rs"]
mod tests;

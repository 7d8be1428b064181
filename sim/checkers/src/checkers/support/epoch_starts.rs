//! Tracks when each leader's high watermark reaches the start of its epoch. Until then, ListOffsets
//! fails with OFFSET_NOT_AVAILABLE (KIP-207).

use crate::checkers::Seen;
use model::{BrokerId, Instant, Offset, PartitionKey};
use runtime::Event;
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(crate) struct EpochStarts(BTreeMap<(BrokerId, PartitionKey), Replica>);

#[derive(Debug, Default)]
struct Replica {
    end: Offset,
    high_watermark: Offset,
    /// The log end offset at its last election.
    epoch_start: Offset,
    /// The last time at which a high watermark below that offset has changed.
    behind_until: Instant,
}

impl EpochStarts {
    pub(crate) fn observe(&mut self, now: Instant, seen: &Seen<'_>) {
        let Seen::Event { broker, event } = *seen else { return };
        match *event {
            Event::Appended { partition, end, .. }
            | Event::Recovered { partition, end, .. }
            | Event::Truncated { partition, end } => {
                self.0.entry((broker, partition)).or_default().end = end.0
            }
            Event::BecameLeader { partition, .. } => {
                self.0.entry((broker, partition)).and_modify(|replica| replica.epoch_start = replica.end);
            }
            Event::HighWatermark { partition, to } => {
                let replica = self.0.entry((broker, partition)).or_default();
                if std::mem::replace(&mut replica.high_watermark, to) < replica.epoch_start {
                    replica.behind_until = now;
                }
            }
            _ => {}
        }
    }

    /// Whether the broker's high watermark has been below the start of its epoch since `time`.
    pub(crate) fn was_behind(&self, broker: BrokerId, partition: PartitionKey, time: Instant) -> bool {
        let replica = self.0.get(&(broker, partition));
        replica.is_some_and(|it| it.high_watermark < it.epoch_start || it.behind_until >= time)
    }
}

//! Finds the batches with acks=1 that a replicated topic must keep: those that their leader has committed in
//! the epoch of the acknowledgement. A new leader may lack any other.

use crate::checkers::{Context, Operation, Outcome, Seen};
use crate::history::{Call, Reply};
use model::{BrokerId, Instant, PartitionIndex, PartitionKey};
use runtime::Event;
use std::collections::BTreeMap;

#[derive(Default)]
pub(super) struct LeaderAcks {
    /// The partition and the start time of each open operation.
    open: BTreeMap<u64, (PartitionKey, Instant)>,
    uncommitted: BTreeMap<PartitionKey, Vec<AckedBatch>>,
    high_watermarks: BTreeMap<(BrokerId, PartitionKey), i64>,
}

pub(super) struct AckedBatch {
    pub(super) operation: Operation,
    pub(super) base: i64,
    sent: Instant,
}

impl LeaderAcks {
    /// Returns the batches that the topic must keep from now on.
    pub(super) fn observe(&mut self, seen: &Seen<'_>, context: &Context) -> Option<Vec<AckedBatch>> {
        let key = match *seen {
            Seen::Invoked(Operation {
                id, call: Call::Produce { topic, partition, acks: 1, .. }, ..
            }) if context.replicated(topic) => {
                let (&topic, _) = context.names.iter().find(|(_, name)| *name == topic)?;
                self.open
                    .insert(*id, (PartitionKey { topic, index: PartitionIndex(*partition) }, context.now()));
                return None;
            }
            Seen::Done(operation, outcome) => {
                let (key, sent) = self.open.remove(&operation.id)?;
                let Outcome::Ok(&Reply::Produced { base }) = outcome else { return None };
                let batch = AckedBatch { operation: operation.clone(), base, sent };
                self.uncommitted.entry(key).or_default().push(batch);
                key
            }
            Seen::Event { broker, event: &Event::HighWatermark { partition, to } } => {
                self.high_watermarks.insert((broker, partition), to.0);
                partition
            }
            _ => return None,
        };
        let batches = self.uncommitted.get_mut(&key)?;
        let leadership = context.leaders.of(key.topic, Some(key.index.0)).next()?;
        batches.retain(|batch| leadership.stable_leader(batch.sent).is_some());
        let committed = *self.high_watermarks.get(&(leadership.stable_leader(context.now())?, key))?;
        Some(batches.extract_if(.., |it| it.base + it.operation.values().len() as i64 <= committed).collect())
    }
}

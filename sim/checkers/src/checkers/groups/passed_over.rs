//! I17, checked from the records: a group never skips a record, whichever members read and whatever happens
//! to them.
//!
//! Members commit only what they have processed, so the group must have read everything before a member's
//! starting offset. Reading a record twice is allowed. Compacted topics are exempt, because a member's
//! position there may have passed offsets without records.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::{Checker, Outcome, Report, Seen};
use crate::history::{COMPACTED, Call, Reply};
use std::collections::BTreeMap;

/// The state of the `passed_over` checker.
#[derive(Default)]
pub struct PassedOver {
    /// The group for which each member reads each partition.
    reads_for: BTreeMap<(String, TopicPartition), String>,
    /// By group and partition: the offset below which everything was read.
    read: BTreeMap<(String, TopicPartition), i64>,
}

impl Checker for PassedOver {
    fn name(&self) -> &'static str {
        "passed_over"
    }

    fn invariant(&self) -> &'static str {
        "I17"
    }

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        let Seen::Done(operation, Outcome::Ok(reply)) = seen else { return };
        match (&operation.call, reply) {
            (Call::FetchOffsets { group, generation: 0.. }, Reply::Offsets { offsets }) => {
                for (topic, partition, offset) in offsets {
                    let place = (topic.clone(), *partition);
                    let read = self.read.entry((group.clone(), place.clone())).or_default();
                    if *offset > *read && !topic.starts_with(COMPACTED) {
                        report.violation(format!(
                            "{group}: {} resumed {topic}-{partition} at offset {offset}, but the group \
                             has read only up to {read}",
                            operation.client
                        ));
                    }
                    self.reads_for.insert((operation.client.clone(), place), group.clone());
                }
            }
            (Call::Fetch { topic, partition, from }, Reply::Fetched { records, .. }) => {
                let place = (topic.clone(), *partition);
                let key = (operation.client.clone(), place.clone());
                let Some(group) = self.reads_for.get(&key) else { return };
                let next = records.last().map_or(*from, |(offset, _)| offset + 1);
                let read = self.read.entry((group.clone(), place)).or_default();
                // `polls` checks that the fetch leaves no gap.
                *read = (*read).max(next);
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "passed_over_test.rs"]
mod tests;

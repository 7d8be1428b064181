//! I17, checked from the records: a group never skips a record, whichever members read and whatever happens
//! to them.
//!
//! Members commit only what they have processed, so the group must have read everything before a member's
//! starting offset. Reading a record twice is allowed. Compacted topics are exempt, because a member's
//! position there may have passed offsets without records. So are the offsets that retention or
//! DeleteRecords may have removed.

use super::{Observed, observed};
use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::{Checker, Outcome, Report, Rule, Seen};
use crate::history::{COMPACTED, Call, Reply};
use std::collections::BTreeMap;

const RESUME: Rule = Rule::new(
    "resume",
    "A group skips no record: it has read all that the log has before a member's first offset.",
);
const RESET: Rule = Rule::new(
    "reset",
    "A member's position jumps only from a deleted offset, and at most to the log start offset.",
);

/// The state of the `skipped_records` checker.
#[derive(Default)]
pub struct SkippedRecords {
    /// The group for which each member reads each partition.
    reads_for: BTreeMap<(String, TopicPartition), String>,
    /// By group and partition: the offset below which everything was read.
    read: BTreeMap<(String, TopicPartition), i64>,
}

impl Checker for SkippedRecords {
    identify!("skipped_records", "I17", [RESUME, RESET]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Some((member, Observed::PositionReset { partition, from, to })) = observed(seen) {
            let start = context.may_begin_at(partition).0;
            report.evaluated(RESET);
            if *from >= start || *to > start {
                report.violation(format!(
                    "{member} went from offset {from} of {partition:?} to offset {to}, but the log start \
                     offset is at most {start}"
                ));
            }
        }
        let Seen::Done(operation, Outcome::Ok(reply)) = seen else { return };
        match (&operation.call, reply) {
            (Call::FetchOffsets { group, generation: 0.. }, Reply::Offsets { offsets }) => {
                for (topic, partition, offset) in offsets.iter().filter(|it| !it.0.starts_with(COMPACTED)) {
                    let tp = (topic.clone(), *partition);
                    let read = self.read.entry((group.clone(), tp.clone())).or_default();
                    report.evaluated(RESUME);
                    if *offset > context.may_begin_at(&tp).0.max(*read) {
                        report.violation(format!(
                            "{group}: {} resumed {topic}-{partition} at offset {offset}, but the group \
                             has read only up to {read}",
                            operation.client
                        ));
                    }
                    self.reads_for.insert((operation.client.clone(), tp), group.clone());
                }
            }
            (Call::Fetch { topic, partition, from }, Reply::Fetched { records, .. }) => {
                let tp = (topic.clone(), *partition);
                let key = (operation.client.clone(), tp.clone());
                let Some(group) = self.reads_for.get(&key) else { return };
                let next = records.last().map_or(*from, |(offset, _)| offset + 1);
                let read = self.read.entry((group.clone(), tp)).or_default();
                // `polls` checks that the fetch leaves no gap.
                *read = (*read).max(next);
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "skipped_records_test.rs"]
mod tests;

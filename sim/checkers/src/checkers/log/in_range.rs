//! Invariant I21: a consumer gets `OFFSET_OUT_OF_RANGE` only for an offset that is really out of range.
//!
//! The error makes a consumer reset its position, often to the earliest offset. So a broker must not return
//! it for an offset at or below one that a client has read or seen as the high watermark, unless those
//! records may have been deleted or lost since.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::{Checker, Outcome, Report, Rule, Seen};
use crate::history::{Call, Reply};
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet};

const COMMITTED_OFFSET: Rule =
    Rule::new("committed_offset", "A committed offset is not reported as out of range.");

/// The state of the `in_range` checker.
#[derive(Default)]
pub struct InRange {
    /// Per partition: the topic's era, and the highest offset known to be committed in it.
    committed: BTreeMap<TopicPartition, (u32, i64)>,
    /// In-flight fetches whose offset is at or below the committed offset.
    within: BTreeSet<u64>,
    /// Topics that a client has tried to delete, and which may therefore be recreated.
    deleted: BTreeSet<String>,
}

impl Checker for InRange {
    identify!("in_range", "I21", [COMMITTED_OFFSET]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Invoked(operation) => match &operation.call {
                Call::DeleteTopic { topic } => {
                    self.deleted.insert(topic.clone());
                }
                Call::Fetch { topic, partition, from } if !self.deleted.contains(topic) => {
                    let committed = self.committed.get(&(topic.clone(), *partition));
                    if committed.is_some_and(|(era, end)| *era == operation.era && from <= end) {
                        report.evaluated(COMMITTED_OFFSET);
                        self.within.insert(operation.id);
                    }
                }
                _ => {}
            },
            Seen::Done(operation, outcome) => {
                let Call::Fetch { topic, partition, from } = &operation.call else { return };
                let was_within = self.within.remove(&operation.id);
                let tp = (topic.clone(), *partition);
                match outcome {
                    Outcome::Ok(Reply::Fetched { high_watermark, records, .. }) => {
                        let read = records.last().map_or(0, |(offset, _)| offset + 1);
                        let found = (operation.era, read.max(*high_watermark));
                        let known = self.committed.entry(tp).or_default();
                        *known = found.max(*known);
                    }
                    Outcome::Fail(why) | Outcome::Info(why)
                        if was_within
                            && why.starts_with(&format!("{:?}", ErrorCode::OffsetOutOfRange))
                            && operation.era == context.era(topic)
                            && *from >= context.may_begin_at(&tp).0
                            && !self.deleted.contains(topic) =>
                    {
                        report.violation(format!(
                            "{topic}-{partition}: {} got OFFSET_OUT_OF_RANGE for committed offset {from}",
                            operation.client
                        ));
                    }
                    _ => {}
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "in_range_test.rs"]
mod tests;

//! I21: a consumer is told that there is nothing at an offset only where that is so.
//!
//! It begins elsewhere then, many a one with the first record there is. So nobody says it of an offset up to which somebody has read, or
//! was told that it is committed, unless what is there may be gone by now.

use crate::checkers::context::{Context, Place};
use crate::checkers::{Checker, Outcome, Report, Seen};
use crate::history::{Call, Reply};
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet};

/// See the file's header.
#[derive(Default)]
pub struct InRange {
    /// How far a partition is known to be committed, and in which era of its topic's contents that was found.
    committed: BTreeMap<Place, (u32, i64)>,
    /// Fetches under way that begin no further than that.
    within: BTreeSet<u64>,
    /// Topics that somebody has tried to delete: another may come under the same name.
    deleted: BTreeSet<String>,
}

impl Checker for InRange {
    fn name(&self) -> &'static str {
        "in_range"
    }

    fn invariant(&self) -> &'static str {
        "I21"
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Invoked(operation) => match &operation.call {
                Call::DeleteTopic { topic } => {
                    self.deleted.insert(topic.clone());
                }
                Call::Fetch { topic, partition, from } if !self.deleted.contains(topic) => {
                    let committed = self.committed.get(&(topic.clone(), *partition));
                    if committed.is_some_and(|(era, end)| *era == operation.era && from <= end) {
                        self.within.insert(operation.id);
                    }
                }
                _ => {}
            },
            Seen::Done(operation, outcome) => {
                let Call::Fetch { topic, partition, from } = &operation.call else { return };
                let was_within = self.within.remove(&operation.id);
                let place = (topic.clone(), *partition);
                match outcome {
                    Outcome::Ok(Reply::Fetched { high_watermark, records, .. }) => {
                        let read = records.last().map_or(0, |(offset, _)| offset + 1);
                        let found = (operation.era, read.max(*high_watermark));
                        let known = self.committed.entry(place).or_default();
                        *known = found.max(*known);
                    }
                    Outcome::Fail(why) | Outcome::Info(why)
                        if was_within
                            && why.starts_with(&format!("{:?}", ErrorCode::OffsetOutOfRange))
                            && operation.era == context.era(topic)
                            && *from >= context.may_begin_at(&place).0
                            && !self.deleted.contains(topic) =>
                    {
                        report.violation(format!(
                            "{topic}-{partition}: {} is told that there is nothing at {from}, which is committed",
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

//! I28: a log begins later only by what is committed and may go; and where a broker said that it begins, it never begins earlier
//! again, but where it is cut, or begins anew.
//!
//! What may go is for `starts` to say. A start is noted before it is told: whatever a crash takes, it does not come back.

use crate::checkers::context::Context;
use crate::checkers::quorum::committed::METADATA;
use crate::checkers::{Checker, Report, Seen};
use crate::history::Note;
use ::runtime::Event;
use model::{Offset, PartitionKey};
use std::collections::BTreeMap;

/// See the file's header.
#[derive(Default)]
pub struct LogStarts {
    /// Where each broker's logs begin, by its own account.
    told: BTreeMap<(i32, PartitionKey), Offset>,
    /// How far anybody has ever said that a partition is committed.
    committed: BTreeMap<PartitionKey, Offset>,
}

impl Checker for LogStarts {
    fn name(&self) -> &'static str {
        "log_starts"
    }

    fn invariant(&self) -> &'static str {
        "I28"
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Note(Note::Wiped { broker } | Note::DiskLied { broker }) => {
                self.told.retain(|(of, _), _| of != broker);
            }
            Seen::Event { event: Event::HighWatermark { partition, to }, .. } => {
                let committed = self.committed.entry(*partition).or_default();
                *committed = (*committed).max(*to);
            }
            Seen::Event { broker, event: Event::Truncated { partition, end } } => {
                if let Some(told) = self.told.get_mut(&(*broker, *partition)) {
                    *told = end.0.min(*told);
                }
            }
            Seen::Event { broker, event: Event::Left { partition } } => {
                self.told.remove(&(*broker, *partition));
            }
            Seen::Event { broker, event: Event::Recovered { partition, start, .. } } => {
                let told = self.told.insert((*broker, *partition), *start);
                if let Some(told) = told.filter(|told| told > start) {
                    report.violation(format!(
                        "{}: the log of broker {broker} begins at {start}; it said that it begins at {told}",
                        context.name(*partition)
                    ));
                }
            }
            Seen::Trimmed { broker, partition, start, .. } if *partition != METADATA => {
                self.told.insert((*broker, *partition), *start);
                let name = context.name(*partition);
                let committed = self.committed.get(partition).copied().unwrap_or_default();
                if *start > committed {
                    report.violation(format!(
                        "{name}: broker {broker} lets go of records up to {start}; {committed} is committed"
                    ));
                }
                let may = context.may_begin(*partition);
                if let Some(may) = may.filter(|may| start > may) {
                    report.violation(format!(
                        "{name}: broker {broker} lets go of records up to {start}; it may do so up to {may}"
                    ));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "log_starts_test.rs"]
mod tests;

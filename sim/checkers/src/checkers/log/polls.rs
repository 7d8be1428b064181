//! Invariant I21: the records that a consumer polls are contiguous and ascending, and match their checksums.
//!
//! A manually assigned consumer fetches the offset after the last one it received. Except in compacted
//! topics, a gap is a violation because records were skipped. `Assign` resets the position.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::{Checker, Outcome, Report, Rule, Seen};
use crate::history::{COMPACTED, Call, OUT_OF_RANGE, Reply};
use std::collections::BTreeMap;

const CONTIGUOUS: Rule =
    Rule::new("contiguous", "A consumer's records are contiguous and ascending, and match their checksums.");

/// The state of the `polls` checker.
#[derive(Default)]
pub struct Polls {
    next: BTreeMap<(String, TopicPartition), i64>,
}

impl Checker for Polls {
    identify!("polls", "I21", [CONTIGUOUS]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Invoked(operation) => match &operation.call {
                Call::Assign { topic, partition, from, .. } => {
                    self.next.insert((operation.client.clone(), (topic.clone(), *partition)), *from);
                }
                Call::Fetch { topic, partition, from } => {
                    let key = (operation.client.clone(), (topic.clone(), *partition));
                    if let Some(next) =
                        self.next.get(&key).filter(|next| is_discontinuous(topic, **next, *from))
                    {
                        report.violation(format!(
                            "{topic}-{partition}: {} fetched from offset {from}, but its position is \
                             {next}",
                            operation.client
                        ));
                    }
                }
                _ => {}
            },
            Seen::Done(operation, Outcome::Ok(reply)) => {
                let Call::Fetch { topic, partition, from } = &operation.call else { return };
                match reply {
                    Reply::Fetched { records, .. } => {
                        report.evaluated_if(!records.is_empty(), CONTIGUOUS);
                        let mut next = *from;
                        for (offset, value) in records {
                            if is_discontinuous(topic, next, *offset) {
                                report.violation(format!(
                                    "{topic}-{partition}: {} fetched from offset {from} and got \
                                     {value} at offset {offset}; expected offset {next}",
                                    operation.client
                                ));
                            }
                            next = offset + 1;
                        }
                        self.next.insert((operation.client.clone(), (topic.clone(), *partition)), next);
                    }
                    // Retention or DeleteRecords has overtaken the consumer.
                    Reply::Corrupt { from, why }
                        if why == OUT_OF_RANGE
                            && *from < context.may_begin_at(&(topic.clone(), *partition)).0 => {}
                    Reply::Corrupt { from, why } => report.violation(format!(
                        "{topic}-{partition}: {} fetched from offset {from} and got corrupt records: \
                         {why}",
                        operation.client
                    )),
                    _ => {}
                }
            }
            _ => {}
        }
    }
}

/// Whether a consumer at position `next` must not continue at offset `at`.
fn is_discontinuous(topic: &str, next: i64, at: i64) -> bool {
    at < next || at > next && !topic.starts_with(COMPACTED)
}

#[cfg(test)]
#[path = "polls_test.rs"]
mod tests;

//! Invariant I2: an offset of a partition always holds the same record, across acknowledgements and polls,
//! and every record that is read was sent by a producer.
//!
//! A page-cache topic that loses its tail in a power loss reuses the lost offsets. So a value observed in an
//! earlier era is replaced once a new value is observed at that offset. In a replicated topic, a deposed and
//! partitioned leader may still serve the old value afterwards.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::support::dense::{ByValue, Dense};
use crate::checkers::{Checker, Operation, Outcome, Report, Rule, Seen};
use crate::history::{Call, Reply, Value};
use std::collections::BTreeMap;

const SENT: Rule = Rule::new("sent", "A producer sent every record that is read.");
const UNCHANGED: Rule = Rule::new("unchanged", "An offset always holds the same record.");

/// The value observed at an offset.
struct Known {
    value: Value,
    era: u32,
    /// The value observed in the previous era.
    earlier: Option<Value>,
}

/// The state of the `one_record` checker.
#[derive(Default)]
pub struct OneRecord {
    /// By partition and offset.
    known: BTreeMap<TopicPartition, Dense<Known>>,
    sent: ByValue<()>,
}

impl Checker for OneRecord {
    identify!("one_record", "I2", [SENT, UNCHANGED]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Invoked(operation) => {
                for value in operation.values() {
                    self.sent.insert(*value, ());
                }
            }
            Seen::Done(operation, Outcome::Ok(reply)) => match (&operation.call, reply) {
                (Call::Produce { topic, partition, values, .. }, Reply::Produced { base }) if *base >= 0 => {
                    let tp = (topic.clone(), *partition);
                    let acked = (*base..).zip(values.iter().copied());
                    self.check_records(tp, acked, "acknowledged", operation, context, report);
                }
                (Call::Fetch { topic, partition, .. }, Reply::Fetched { records, .. }) => {
                    report.evaluated_if(!records.is_empty(), SENT);
                    for (offset, value) in records {
                        if self.sent.get(*value).is_none() {
                            report.violation(format!(
                                "{topic}-{partition}: offset {offset} holds {value}, which no producer \
                                 sent"
                            ));
                        }
                    }
                    let tp = (topic.clone(), *partition);
                    self.check_records(tp, records.iter().copied(), "read", operation, context, report);
                }
                _ => {}
            },
            _ => {}
        }
    }
}

impl OneRecord {
    fn check_records(
        &mut self,
        tp: TopicPartition,
        records: impl Iterator<Item = (i64, Value)>,
        source: &str,
        operation: &Operation,
        context: &Context,
        report: &mut Report,
    ) {
        let (topic, partition) = tp.clone();
        // In a page-cache topic, an operation that spans a power loss may reflect either era, so ignore it.
        if !context.binding(operation, &topic) {
            return;
        }
        let era = context.era(&topic);
        // A deposed, partitioned leader may serve records that the other replicas have lost. The read-back is
        // exempt, as it runs when all brokers are reachable.
        let may_be_stale = context.replicated(&topic) && !operation.client.starts_with("reader-");
        let all = self.known.entry(tp).or_default();
        for (offset, value) in records {
            let Some(known) = all.get_mut(offset as u64) else {
                all.insert(offset as u64, Known { value, era, earlier: None });
                continue;
            };
            report.evaluated_if(known.era == era, UNCHANGED);
            let is_old_value =
                if known.era == era { known.earlier == Some(value) } else { known.value == value };
            // The lost value can be identified only if it was observed before the loss.
            let has_lost = known.era == era && era > 0;
            if known.era == era && known.value == value || (may_be_stale || has_lost) && is_old_value {
                continue;
            }
            if may_be_stale && has_lost && known.earlier.is_none() {
                known.earlier = Some(value);
                continue;
            }
            if known.era == era {
                report.violation(format!(
                    "{topic}-{partition}: offset {offset} was {} and is now {source} as {value} to {}",
                    known.value, operation.client
                ));
            }
            *known = Known { value, era, earlier: Some(known.value) };
        }
    }
}

#[cfg(test)]
#[path = "one_record_test.rs"]
mod tests;

//! Invariant I67: no transactions read each other's records in a cycle (G1c).
//!
//! One read in such a cycle precedes the commit of its record, so `one_log` fails too. This checker
//! shows that the read had an effect. It ignores the transactions that a late commit of the old protocol may
//! have [split](super::tracker).

use super::tracker::Tracker;
use super::{Name, Observed, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use std::collections::BTreeSet;

const ACYCLIC: Rule = Rule::new("acyclic", "No transactions read each other's records in a cycle (G1c).");

/// The state of the `read_cycles` checker.
#[derive(Default)]
pub struct ReadCycles {
    /// The transactions whose records another one has read. Only these can complete a cycle.
    read: BTreeSet<Name>,
}

impl Checker for ReadCycles {
    identify!("read_cycles", "I67", [ACYCLIC]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((_, _, Observed::Processed(reader, _))) = observed(seen) else { return };
        let tracker = &context.transactions;
        self.read.extend(writers(tracker, *reader));
        report.evaluated(ACYCLIC);
        if !self.read.contains(reader) {
            return;
        }
        let (mut visited, mut left) = (BTreeSet::new(), vec![*reader]);
        while let Some(name) = left.pop() {
            for writer in writers(tracker, name) {
                if writer == *reader {
                    return report.violation(format!(
                        "{name} read a record of {reader}, which depends on a record of {name} (G1c)"
                    ));
                }
                left.extend(visited.insert(writer).then_some(writer));
            }
        }
    }
}

/// The transactions whose records `reader` has processed.
fn writers(tracker: &Tracker, reader: Name) -> impl Iterator<Item = Name> {
    let inputs = tracker.transactions[&reader].input.iter().flat_map(|input| &input.inputs);
    let writers = inputs.filter_map(|value| tracker.records.get(value)?.transaction);
    writers.filter(|writer| tracker.transactions[writer].is_atomic())
}

#[cfg(test)]
#[path = "read_cycles_test.rs"]
mod tests;

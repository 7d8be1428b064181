//! Invariant I61: a transaction ends the same way on all its partitions and in its offsets, for every
//! consumer, on every replica and at all times.
//!
//! The records of two transactions may be interleaved. The [`tracker`](super::tracker) describes the
//! exception for the old protocol.

use super::{Observed, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};

const PARTITIONS: Rule = Rule::new(
    "partitions",
    "A transaction ends the same way on all its partitions, for every consumer and replica.",
);
const OFFSETS: Rule = Rule::new("offsets", "Its offsets are committed with its records.");

/// The state of the `atomicity` checker.
pub struct Atomicity;

impl Checker for Atomicity {
    identify!("atomicity", "I61", [PARTITIONS, OFFSETS]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((_, began, observed)) = observed(seen) else { return };
        let tracker = &context.transactions;
        for name in &tracker.changed {
            let transaction = &tracker.transactions[name];
            if transaction.is_atomic() {
                report.evaluated(PARTITIONS);
            }
            if let (Some(committed), Some(aborted)) = (&transaction.committed, &transaction.aborted)
                && transaction.is_atomic()
            {
                report.violation(format!("{name} ended both ways: {}, and {}", committed.what, aborted.what));
            }
        }
        let Observed::OffsetFetched { group, offset, is_current: true, .. } = observed else { return };
        report.evaluated(OFFSETS);
        let mut later = tracker.of_group(group).filter(|(.., input)| input.next > *offset);
        let torn = later.find_map(|(name, transaction, input)| {
            let evidence = transaction.committed.as_ref().filter(|evidence| evidence.time < began)?;
            transaction.is_unaffected().then_some((name, evidence, input.next))
        });
        if let Some((name, evidence, next)) = torn {
            report.violation(format!(
                "group {group} has offset {offset}, but {name} has offset {next} and {}",
                evidence.what
            ));
        }
    }
}

#[cfg(test)]
#[path = "atomicity_test.rs"]
mod tests;

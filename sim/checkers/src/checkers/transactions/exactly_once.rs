//! Invariant I65: each committed input below a group's offset was processed by exactly one committed
//! transaction, and no later input by any.
//!
//! Checked at each read-back. The inputs of a transaction that a late request of the old protocol may have
//! [affected](super::tracker) are exempt.

use super::{Name, Observed, observed};
use crate::checkers::records::Visible;
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use crate::history::Value;
use std::collections::BTreeMap;

const ONCE: Rule = Rule::new(
    "once",
    "Each input below a group's offset was processed by one committed transaction, and no later input by \
     any.",
);

/// The state of the `exactly_once` checker.
#[derive(Default)]
pub struct ExactlyOnce {
    /// The latest offset of each group.
    offsets: BTreeMap<String, i64>,
}

/// The transactions that processed one input.
#[derive(Default)]
struct Attempts {
    committed: Vec<Name>,
    /// The number with an unknown outcome, which have no record with a marker.
    unknown: usize,
    is_exempt: bool,
}

impl Checker for ExactlyOnce {
    identify!("exactly_once", "I65", [ONCE]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((_, _, observed)) = observed(seen) else { return };
        match observed {
            Observed::OffsetFetched { group, offset, is_current: true, .. } => {
                self.offsets.insert(group.clone(), *offset);
            }
            Observed::ReadBackEnded => {
                for (group, offset) in &self.offsets {
                    self.check(group, *offset, context, report)
                        .into_iter()
                        .for_each(|what| report.violation(what));
                }
            }
            _ => {}
        }
    }
}

impl ExactlyOnce {
    /// Describes the first input that a group has processed too often or not at all.
    fn check(&self, group: &str, end: i64, context: &Context, report: &mut Report) -> Option<String> {
        let (mut attempts, mut tp) = (BTreeMap::<Value, Attempts>::new(), None);
        for (name, transaction, input) in context.transactions.of_group(group) {
            tp = Some(&input.tp);
            for value in &input.inputs {
                let attempts = attempts.entry(*value).or_default();
                attempts.is_exempt |= !transaction.is_unaffected() || transaction.has_late_offsets;
                if transaction.committed.is_some() || transaction.acknowledged.is_some() {
                    attempts.committed.push(name);
                } else if transaction.commit_requested && transaction.aborted.is_none() {
                    attempts.unknown += 1;
                }
            }
        }
        let (topic, partition) = tp?;
        let inputs = context.records.visible(tp?, 0..i64::MAX);
        inputs.iter().filter(|it| it.is_kept).find_map(|Visible { offset, value, .. }| {
            let Attempts { committed, unknown, is_exempt } = attempts.remove(value).unwrap_or_default();
            if !is_exempt {
                report.evaluated(ONCE);
            }
            let expected = usize::from(*offset < end);
            let is_right = (committed.len()..=committed.len() + unknown).contains(&expected);
            (!is_right && !is_exempt).then(|| {
                let names: Vec<String> = committed.iter().map(Name::to_string).collect();
                format!(
                    "group {group} has offset {end}, and processed {value} at {topic}-{partition} offset \
                     {offset} in {} committed transactions: [{}]",
                    names.len(),
                    names.join(", ")
                )
            })
        })
    }
}

#[cfg(test)]
#[path = "exactly_once_test.rs"]
mod tests;

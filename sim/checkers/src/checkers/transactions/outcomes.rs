//! Invariant I60: a transaction ends as its producer was told, and the same way in all its partitions and in
//! its offsets.
//!
//! The [model](crate::checkers::records) gives the markers, and requires that every replica serves what they
//! say. The [`tracker`](super::tracker) describes the exception for the old protocol.

use super::tracker::Tracker;
use super::{Observed, Read, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use model::Instant;

const MARKERS: Rule = Rule::new(
    "markers",
    "A transaction commits only on request (G1a), always if that was acknowledged, and in all its partitions \
     or in none.",
);
const OFFSETS: Rule = Rule::new(
    "offsets",
    "OffsetFetch returns no offset of an open or aborted transaction, and none before that of a committed one.",
);
const CONSUMER: Rule = Rule::new(
    "consumer",
    "With `read_committed`, the consumer of `broker/client` returns the committed records.",
);

/// The `outcomes` checker.
pub struct Outcomes;

impl Checker for Outcomes {
    identify!("outcomes", "I60", [MARKERS, OFFSETS, CONSUMER]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((client, began, observed)) = observed(seen) else { return };
        let tracker = &context.transactions;
        let acknowledged = if let Observed::Committed(name) = observed { Some(name) } else { None };
        for name in tracker.changed.iter().chain(acknowledged) {
            let transaction = &tracker.transactions[name];
            report.evaluated(MARKERS);
            report.violation(match (&transaction.committed, &transaction.aborted) {
                (Some(committed), _) if !committed.follows_request => {
                    format!("{name} has not requested a commit, but {} (G1a)", committed.what)
                }
                (_, Some(aborted)) if transaction.must_commit() => {
                    format!("the commit of {name} was acknowledged, but {}", aborted.what)
                }
                (Some(committed), Some(aborted)) if transaction.is_atomic() => {
                    format!("{name} ended both ways: {}, and {}", committed.what, aborted.what)
                }
                _ => continue,
            });
        }
        let violation = match observed {
            Observed::OffsetFetched { group, offset, is_current, .. } => {
                report.evaluated(OFFSETS);
                let what = check_offset(tracker, group, *offset, is_current.then_some(began));
                what.map(|what| format!("group {group} has offset {offset}, {what}"))
            }
            Observed::Read(read) => {
                report.evaluated(CONSUMER);
                check_read(read, context).map(|what| format!("{}-{}: {client} {what}", read.tp.0, read.tp.1))
            }
            Observed::Corrupt((topic, partition), why) => {
                Some(format!("{topic}-{partition}: {client} got corrupt records: {why}"))
            }
            _ => None,
        };
        violation.into_iter().for_each(|what| report.violation(what));
    }
}

/// The offset must include the commits before `current_at`.
fn check_offset(tracker: &Tracker, group: &str, offset: i64, current_at: Option<Instant>) -> Option<String> {
    let mut sources = tracker.of_group(group).filter(|(.., input)| input.next == offset);
    if offset >= 0
        && !sources.any(|(_, transaction, _)| transaction.may_commit() || transaction.has_late_offsets)
    {
        return Some("which no transaction has tried to commit (G1a)".to_owned());
    }
    let mut later =
        tracker.of_group(group).filter(|(_, it, input)| input.next > offset && it.is_unaffected());
    later.find_map(|(name, transaction, input)| {
        let times =
            transaction.acknowledged.into_iter().chain(transaction.committed.as_ref().map(|it| it.time));
        (times.min()? < current_at?).then(|| format!("but {name} has committed offset {}", input.next))
    })
}

fn check_read(Read { tp, from, next, records }: &Read, context: &Context) -> Option<String> {
    let visible = context.records.visible(tp, *from..*next);
    let is_visible = |(offset, value): &&(i64, _)| {
        visible.binary_search_by_key(offset, |it| it.offset).is_ok_and(|at| visible[at].value == *value)
    };
    if let Some((offset, value)) = records.iter().find(|it| !is_visible(it)) {
        return Some(format!("got {value} at offset {offset}, which is not committed there"));
    }
    let skipped =
        visible.iter().find(|it| it.is_kept && records.binary_search(&(it.offset, it.value)).is_err())?;
    Some(format!("skipped {} at offset {}", skipped.value, skipped.offset))
}

#[cfg(test)]
#[path = "outcomes_test.rs"]
mod tests;

//! Invariant I62: no write is lost. All records and offsets of an acknowledged commit are committed, also
//! after a power loss on all machines. Every acknowledged record stays in its log until retention or
//! compaction may remove it.
//!
//! The [`tracker`](super::tracker) describes the exception for the old protocol.

use super::{Observed, ReadAs, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use crate::history::COMPACTED;

const COMMITTED: Rule =
    Rule::new("committed", "All records of an acknowledged commit are committed (no lost write).");
const RECORDS_KEPT: Rule = Rule::new(
    "records_kept",
    "An acknowledged record stays in its log. Only a committed record supersedes one in a compacted log.",
);
const PLAIN_RECORDS: Rule =
    Rule::new("plain_records", "A consumer skips no record that is outside any transaction.");
const OFFSETS_KEPT: Rule = Rule::new("offsets_kept", "An acknowledged commit keeps its offsets.");

/// The state of the `acked_commits` checker.
pub struct AckedCommits;

impl Checker for AckedCommits {
    identify!("acked_commits", "I62", [COMMITTED, RECORDS_KEPT, PLAIN_RECORDS, OFFSETS_KEPT]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((client, began, observed)) = observed(seen) else { return };
        let tracker = &context.transactions;
        let acknowledged = if let Observed::Committed(name) = observed { Some(name) } else { None };
        for name in tracker.changed.iter().chain(acknowledged) {
            let transaction = &tracker.transactions[name];
            if transaction.must_commit() {
                report.evaluated(COMMITTED);
            }
            if let Some(evidence) = transaction.aborted.as_ref().filter(|_| transaction.must_commit()) {
                report.violation(format!("the commit of {name} was acknowledged, but {}", evidence.what));
            }
        }
        match observed {
            Observed::Log(log) => {
                let (topic, partition) = &log.tp;
                report.evaluated(RECORDS_KEPT);
                if let Some(first) = tracker.missing.first() {
                    report.violation(format!(
                        "{topic}-{partition}: {} acknowledged records lost, first {first} at offset {}",
                        tracker.missing.len(),
                        tracker.records[first].offset.unwrap_or(-1)
                    ));
                }
            }
            Observed::Read(read) if read.from < read.next && !read.tp.0.starts_with(COMPACTED) => {
                let (topic, partition) = &read.tp;
                report.evaluated(PLAIN_RECORDS);
                let is_plain = |value| tracker.records.get(value).is_some_and(|it| it.transaction.is_none());
                let is_returned = |offset: i64| {
                    let at = read.records.binary_search_by_key(&offset, |(offset, ..)| *offset);
                    at.is_ok_and(|at| read.records[at].2 != ReadAs::Aborted)
                };
                let known = tracker.offsets.get(&read.tp).into_iter();
                let mut known = known.flat_map(|offsets| offsets.range(read.from..read.next));
                if let Some((offset, value)) =
                    known.find(|(at, value)| !is_returned(**at) && is_plain(*value))
                {
                    report.violation(format!(
                        "{topic}-{partition}: {client} skipped {value} at offset {offset}, which is in no \
                         transaction"
                    ));
                }
            }
            Observed::OffsetFetched { group, offset, is_current: true, .. } => {
                report.evaluated(OFFSETS_KEPT);
                let lost = tracker.of_group(group).find(|(_, transaction, input)| {
                    input.next > *offset
                        && transaction.is_unaffected()
                        && transaction.acknowledged.is_some_and(|time| time < began)
                });
                if let Some((name, _, input)) = lost {
                    report.violation(format!(
                        "group {group} has offset {offset}, but the commit of {name} with offset {} was \
                         acknowledged",
                        input.next
                    ));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "acked_commits_test.rs"]
mod tests;

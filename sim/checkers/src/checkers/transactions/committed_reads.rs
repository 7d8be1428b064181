//! Invariant I60: a `read_committed` consumer gets no record of a transaction that is open or aborted (G1a),
//! and nothing at or above the last stable offset. OffsetFetch returns no offset of such a transaction.
//!
//! A transaction counts as open until its producer requests the commit. If the commit then fails,
//! `atomicity` reports the read.

use super::{Observed, Read, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};

const RECORDS: Rule =
    Rule::new("records", "No record of an open or aborted transaction is read as committed (G1a).");
const BELOW_STABLE: Rule =
    Rule::new("below_stable", "A `read_committed` consumer gets nothing at or above the last stable offset.");
const OFFSETS: Rule =
    Rule::new("offsets", "OffsetFetch returns no offset of an open or aborted transaction.");

/// The state of the `committed_reads` checker.
pub struct CommittedReads;

impl Checker for CommittedReads {
    identify!("committed_reads", "I60", [RECORDS, BELOW_STABLE, OFFSETS]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((client, _, observed)) = observed(seen) else { return };
        let tracker = &context.transactions;
        for name in &tracker.changed {
            let transaction = &tracker.transactions[name];
            if transaction.committed.is_some() {
                report.evaluated(RECORDS);
            }
            if let Some(evidence) = transaction.committed.as_ref().filter(|_| !transaction.may_commit()) {
                report.violation(format!("{name} has not requested a commit, but {} (G1a)", evidence.what));
            }
        }
        match observed {
            Observed::Read(Read {
                tp, read_committed: true, from, next, ends: Some((stable, _)), ..
            }) => {
                report.evaluated(BELOW_STABLE);
                if next <= from.max(stable) {
                    return;
                }
                let (topic, partition) = tp;
                report.violation(format!(
                    "{topic}-{partition}: {client} got batches up to {next} at last stable offset {stable}"
                ));
            }
            Observed::OffsetFetched { group, offset: offset @ 0.., .. } => {
                report.evaluated(OFFSETS);
                let mut sources = tracker.of_group(group).filter(|(.., input)| input.next == *offset);
                if !sources
                    .any(|(_, transaction, _)| transaction.may_commit() || transaction.has_late_offsets)
                    && tracker.changed.is_empty()
                {
                    report.violation(format!(
                        "group {group} has offset {offset}, which no transaction has tried to commit (G1a)"
                    ));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "committed_reads_test.rs"]
mod tests;

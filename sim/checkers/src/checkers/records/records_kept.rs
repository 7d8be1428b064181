//! Invariant I1, the first rule of the [model](super): an acknowledged record is readable, unless its
//! deletion was permitted or its last copy was destroyed.

use crate::checkers::{Checker, Context, Report, Rule, Seen};

pub(super) const ACKNOWLEDGED: Rule = Rule::new(
    "acknowledged",
    "A batch is at its acknowledged offset. With acks=all, or with one replica, it is committed.",
);
pub(super) const COPIES: Rule = Rule::new(
    "copies",
    "A leader commits a batch only once `min.insync.replicas` replicas, or all, have had it.",
);
pub(super) const ELECTIONS: Rule = Rule::new(
    "elections",
    "A leader has every committed batch that no fault has destroyed, unless its topic permits its unclean \
     election. No replica reports another loss.",
);
pub(super) const LOG_START: Rule = Rule::new(
    "log_start",
    "A log start offset passes only committed records that retention or DeleteRecords permits deleting. A \
     restart does not lower it.",
);
pub(super) const GAPS: Rule = Rule::new(
    "gaps",
    "A response, a disk or an object lacks only records that compaction may remove. A tombstone stays for \
     `delete.retention.ms`, and neither it nor a marker goes before the records that it ends.",
);
pub(super) const IN_RANGE: Rule = Rule::new("in_range", "A leader reports no such record as out of range.");
pub(super) const OBJECTS: Rule = Rule::new(
    "objects",
    "A remote segment is deleted only if each of its offsets is below a durable log start offset or in another \
     segment, or if its log may have diverged.",
);

/// The `records_kept` checker.
pub(crate) struct RecordsKept;

impl Checker for RecordsKept {
    identify!("records_kept", "I1", [ACKNOWLEDGED, COPIES, ELECTIONS, LOG_START, GAPS, IN_RANGE, OBJECTS]);

    fn see(&mut self, _: &Seen<'_>, context: &Context, report: &mut Report) {
        context.records.report(self.rules(), report);
    }
}

#[cfg(test)]
#[path = "records_kept_test.rs"]
mod tests;

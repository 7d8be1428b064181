//! Invariant I2, the second rule of the [model](super): every replica, object and response agrees with one
//! log that was written and never changes.

use crate::checkers::{Checker, Context, Report, Rule, Seen};

pub(super) const BATCHES: Rule = Rule::new(
    "batches",
    "The batches of a response, a disk or an object are those of one written log, in order and unchanged \
     except by compaction.",
);
pub(super) const REPLICAS: Rule =
    Rule::new("replicas", "A replica appends only written batches, and only to the log that they continue.");
pub(super) const HIGH_WATERMARK: Rule = Rule::new(
    "high_watermark",
    "Consumers and the bucket get only committed batches. The high watermark of a running replica never \
     decreases.",
);
pub(super) const COPIES: Rule = Rule::new(
    "copies",
    "A log has a batch at most as often as it was sent without a definite error. Without a leader change, \
     NOT_LEADER_OR_FOLLOWER is definite.",
);
pub(super) const SEQUENCES: Rule = Rule::new(
    "sequences",
    "A log has each sequence number of a producer epoch once and in order, and no batch of a stale producer \
     epoch. A retry of one of the last five batches is not out of order.",
);
pub(super) const STABLE_OFFSET: Rule = Rule::new(
    "stable_offset",
    "The last stable offset is the start of the oldest open transaction, or else the high watermark. A \
     `read_committed` consumer gets nothing from there on.",
);
pub(super) const TRANSACTIONS: Rule = Rule::new(
    "transactions",
    "A `read_committed` consumer drops exactly the records that have an abort marker.",
);
pub(super) const LOOKUPS: Rule = Rule::new(
    "lookups",
    "ListOffsets and OffsetForLeaderEpoch agree with the log. The latest offset is not below what any leader \
     has committed.",
);

/// The `one_log` checker.
pub(crate) struct OneLog;

impl Checker for OneLog {
    identify!(
        "one_log",
        "I2",
        [BATCHES, REPLICAS, HIGH_WATERMARK, COPIES, SEQUENCES, STABLE_OFFSET, TRANSACTIONS, LOOKUPS]
    );

    fn see(&mut self, _: &Seen<'_>, context: &Context, report: &mut Report) {
        context.records.report(self.rules(), report);
    }
}

#[cfg(test)]
#[path = "one_log_test.rs"]
mod tests;

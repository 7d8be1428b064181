//! Invariant I108: a broker's files agree with what it reports, at the moment of the report.
//!
//! `oracle::data_dir::reports` makes the comparisons. A disk is exempt once it has ignored an fsync, and a
//! log while one of its files has a write whose fsync failed.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};

pub(crate) const RECORDS: Rule = Rule::new(
    "records",
    "The records that a broker reports as fsynced or recovered are in its fsynced segments or journal.",
);
pub(crate) const TRUNCATION: Rule = Rule::new(
    "truncation",
    "A reported truncation survives a power loss. After it and after recovery, no producer snapshot or \
     aborted transaction is beyond the log end.",
);
pub(crate) const CHECKPOINTS: Rule = Rule::new(
    "checkpoints",
    "A recovery point covers only fsynced segments. A truncation lowers the checkpointed recovery point, \
     cleaner offset and high watermark.",
);
pub(crate) const LOG_START: Rule =
    Rule::new("log_start", "A reported log start offset survives a power loss.");
pub(crate) const INDEXES: Rule = Rule::new(
    "indexes",
    "The fsynced indexes of a sealed segment match its batches, and end with its maximum timestamp.",
);
pub(crate) const EPOCHS: Rule = Rule::new(
    "epochs",
    "The fsynced leader epoch checkpoint has the epoch of every batch below the recovery point.",
);
pub(crate) const RENAMES: Rule = Rule::new("renames", "A file is fsynced before it is renamed.");
pub(crate) const QUORUM: Rule =
    Rule::new("quorum", "A reported vote or metadata snapshot survives a power loss.");
pub(crate) const CLEAN_SHUTDOWN: Rule = Rule::new(
    "clean_shutdown",
    "The clean shutdown file is fsynced before a broker stops, and durably removed before it opens a log.",
);
pub(crate) const COMPACTION: Rule = Rule::new(
    "compaction",
    "The cleaner removes only records that are aborted, have no key, precede a committed record of their \
     key, or are tombstones or unused markers with a delete horizon. It changes no other record, and keeps \
     the first batch of each leader epoch.",
);

/// The `stored_files` checker.
pub struct StoredFiles;

impl Checker for StoredFiles {
    identify!(
        "stored_files",
        "I108",
        [
            RECORDS,
            TRUNCATION,
            CHECKPOINTS,
            LOG_START,
            INDEXES,
            EPOCHS,
            RENAMES,
            QUORUM,
            CLEAN_SHUTDOWN,
            COMPACTION,
        ]
    );

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        let Seen::FilesCompared(broker, verdicts) = *seen else {
            return;
        };
        for (rule, violation) in verdicts {
            report.evaluated(*rule);
            if let Some(text) = violation {
                report.violation(format!("broker {broker}: {text}"));
            }
        }
    }
}

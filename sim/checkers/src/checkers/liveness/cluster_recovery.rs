//! Invariant I23: after all faults have healed, the cluster recovers within the scenario's time limit.
//!
//! The harness waits for brokers to start, for partitions to be read to their end and for clean shutdowns.
//! This checker reports the steps that timed out.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Note;

const RECOVERY: Rule = Rule::new(
    "recovery",
    "After the faults have healed, all brokers are available, groups have assigned their partitions, and \
     operations succeed within the scenario's time limit.",
);

/// The state of the `cluster_recovery` checker.
pub struct ClusterRecovery;

impl Checker for ClusterRecovery {
    fn name(&self) -> &'static str {
        "cluster_recovery"
    }

    fn invariant(&self) -> &'static str {
        "I23"
    }

    fn rules(&self) -> &'static [Rule] {
        &[RECOVERY]
    }

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        report.evaluated_if(matches!(seen, Seen::Note(Note::ReadAll { .. })), RECOVERY);
        if let Seen::Stuck { what } = seen {
            report.violation(*what);
        }
    }
}

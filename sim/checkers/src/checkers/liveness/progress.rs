//! The liveness rule: once the faults have stopped, each wait of the harness ends within the time limit.
//!
//! The harness decides from the cluster's state what it may wait for, and this checker reports the timeouts.

use super::{Attempt, Finding};
use crate::checkers::audits::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Note;

const RECOVERY: Rule = Rule::new(
    "recovery",
    "After the faults have healed, all brokers are available, groups have assigned their partitions, and \
     operations succeed within the scenario's time limit.",
);
const PROGRESS: Rule = Rule::new(
    "progress",
    "A connected, healthy majority [makes progress](overview.md#the-liveness-phase) within a time limit, \
     even if the other brokers never recover.",
);
const PERIODIC_WORK: Rule = Rule::new(
    "periodic_work",
    "Retention and compaction run on every replica, preferred replicas become leaders, and abandoned groups \
     become empty. A node removes each file that neither the metadata nor a documented rule accounts for.",
);

/// What the harness waits for. Results have a checker name and an invariant for each.
#[derive(Clone, Copy)]
pub enum Progress {
    /// The recovery of the whole cluster.
    Recovery,
    /// The healthy brokers in the liveness phase.
    Majority,
    /// The periodic work in the audit phase.
    PeriodicWork,
}

impl Progress {
    fn identity(self) -> (&'static str, &'static str, &'static [Rule]) {
        match self {
            Progress::Recovery => ("cluster_recovery", "I23", &[RECOVERY]),
            Progress::Majority => ("majority_progress", "I31", &[PROGRESS]),
            Progress::PeriodicWork => ("periodic_work", "I48", &[PERIODIC_WORK]),
        }
    }
}

impl Checker for Progress {
    fn name(&self) -> &'static str {
        self.identity().0
    }

    fn invariant(&self) -> &'static str {
        self.identity().1
    }

    fn rules(&self) -> &'static [Rule] {
        self.identity().2
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match (*self, seen) {
            (Progress::Recovery, Seen::Note(Note::ReadAll { .. })) => report.evaluated(RECOVERY),
            (Progress::Recovery, Seen::Stuck { what }) => report.violation(*what),
            (Progress::Majority, Seen::Liveness(Finding::NoProgress { healthy, limit_ms, what })) => {
                let limit_s = limit_ms / 1000;
                report.violation(format!(
                    "brokers {healthy:?} were healthy and connected for {limit_s} s, but {what}"
                ));
            }
            (Progress::Majority, _) => report.evaluated_if(Attempt::Progress.is(seen), PROGRESS),
            (Progress::PeriodicWork, Seen::Audited(Audited { began, what, .. })) => {
                report.evaluated_if(
                    matches!(what, Observation::WorkDone | Observation::Overdue(_)),
                    PERIODIC_WORK,
                );
                if let Observation::Overdue(what) = what {
                    let waited_s = (context.now() - *began).as_secs();
                    report.violation(format!("after {waited_s} s without faults, {what}"));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "progress_test.rs"]
mod tests;

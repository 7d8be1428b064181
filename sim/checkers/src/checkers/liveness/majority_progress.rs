//! Invariant I31: healthy brokers that include a majority of the voters and reach each other make progress
//! within a time limit, even if the other brokers never recover.
//!
//! `workload::majority` defines the progress that each kind of outage permits. This checker reports the steps
//! that timed out.

use super::Attempt;
use super::Finding;
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};

const PROGRESS: Rule = Rule::new(
    "progress",
    "A connected, healthy majority [makes progress](overview.md#the-liveness-phase) within a time limit, \
     even if the other brokers never recover.",
);

/// The state of the `majority_progress` checker.
pub struct MajorityProgress;

impl Checker for MajorityProgress {
    fn name(&self) -> &'static str {
        "majority_progress"
    }

    fn invariant(&self) -> &'static str {
        "I31"
    }

    fn rules(&self) -> &'static [Rule] {
        &[PROGRESS]
    }

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        report.evaluated_if(Attempt::Progress.is(seen), PROGRESS);
        if let Seen::Liveness(Finding::NoProgress { healthy, limit_ms, what }) = seen {
            report.violation(format!(
                "brokers {healthy:?} were healthy and connected for {} s, but {what}",
                limit_ms / 1000
            ));
        }
    }
}

#[cfg(test)]
#[path = "majority_progress_test.rs"]
mod tests;

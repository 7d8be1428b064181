//! Invariant I48: a healthy cluster does its periodic work. Retention and compaction run, preferred replicas
//! become leaders, and abandoned group members are removed.
//!
//! The harness waits for each of these in the audit phase. This checker reports what did not happen.

use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};

const PERIODIC_WORK: Rule = Rule::new(
    "periodic_work",
    "Retention and compaction run on every replica, preferred replicas become leaders, and abandoned groups \
     become empty.",
);

/// The state of the `periodic_work` checker.
pub struct PeriodicWork;

impl Checker for PeriodicWork {
    fn name(&self) -> &'static str {
        "periodic_work"
    }

    fn invariant(&self) -> &'static str {
        "I48"
    }

    fn rules(&self) -> &'static [Rule] {
        &[PERIODIC_WORK]
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Seen::Audited(Audited { what: Observation::WorkDone | Observation::Overdue(_), .. }) = seen {
            report.evaluated(PERIODIC_WORK);
        }
        if let Seen::Audited(Audited { began, what: Observation::Overdue(what), .. }) = seen {
            let waited_s = (context.now - began) / 1_000_000_000;
            report.violation(format!("after {waited_s} s without faults, {what}"));
        }
    }
}

#[cfg(test)]
#[path = "periodic_work_test.rs"]
mod tests;

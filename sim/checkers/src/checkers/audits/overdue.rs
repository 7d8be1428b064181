//! Invariant I48: a healthy cluster does its periodic work. Retention and compaction run, preferred replicas
//! become leaders, and abandoned group members are removed.
//!
//! The harness waits for each of these in the audit phase. This checker reports what did not happen.

use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Seen};

/// The state of the `overdue` checker.
pub struct Overdue;

impl Checker for Overdue {
    fn name(&self) -> &'static str {
        "overdue"
    }

    fn invariant(&self) -> &'static str {
        "I48"
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Seen::Audited(Audited { began, what: Observation::Overdue(what), .. }) = seen {
            let waited_s = (context.now - began) / 1_000_000_000;
            report.violation(format!("after {waited_s} s without faults, {what}"));
        }
    }
}

#[cfg(test)]
#[path = "overdue_test.rs"]
mod tests;

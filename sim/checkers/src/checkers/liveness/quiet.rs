//! Invariant I23: after all faults have healed, the cluster recovers within the scenario's time limit.
//!
//! The harness waits for brokers to start, for partitions to be read to their end and for clean shutdowns.
//! This checker reports the steps that timed out.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Seen};

/// The state of the `quiet` checker.
pub struct Quiet;

impl Checker for Quiet {
    fn name(&self) -> &'static str {
        "quiet"
    }

    fn invariant(&self) -> &'static str {
        "I23"
    }

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        if let Seen::Stuck { what } = seen {
            report.violation(*what);
        }
    }
}

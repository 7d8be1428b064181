//! Invariant I73: after the faults have healed, every node accepts every valid login, permits every request
//! that the committed ACLs allow, and lists the committed ACLs, each within the scenario's time limit.
//!
//! I70 and I71 let a node act on old metadata for as long as it has applied nothing newer. This invariant
//! ends that allowance. The clients in `workload/security/recovery.rs` retry until the limit.

use super::observed::Observed;
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Seen};

/// The state of the `security_progress` checker.
pub struct SecurityProgress;

impl Checker for SecurityProgress {
    fn name(&self) -> &'static str {
        "security_progress"
    }

    fn invariant(&self) -> &'static str {
        "I73"
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Some((client, began, Observed::Unserved(what))) = super::observed(seen) {
            let waited_s = (context.now - began) / 1_000_000_000;
            report.violation(format!("{client} waited {waited_s} s for {what}, after all faults had healed"));
        }
    }
}

#[cfg(test)]
#[path = "security_progress_test.rs"]
mod tests;

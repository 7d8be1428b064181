//! Invariant I73: after the faults have healed, every node accepts every valid login, permits every request
//! that the committed ACLs allow, and lists the committed ACLs, each within the scenario's time limit.
//!
//! I70 and I71 let a node act on old metadata for as long as it has applied nothing newer. This invariant
//! ends that allowance. The clients in `workload/security/recovery.rs` retry until the limit.

use super::observed::Observed;
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Note;

const SERVED: Rule = Rule::new(
    "served",
    "After the faults have healed, every node accepts each user's password, permits the requests that the \
     ACLs allow, and lists the committed ACLs, within the scenario's time limit.",
);

/// The state of the `security_progress` checker.
#[derive(Default)]
pub struct SecurityProgress {
    /// Whether the faults have healed.
    has_healed: bool,
}

impl Checker for SecurityProgress {
    identify!("security_progress", "I73", [SERVED]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        self.has_healed |= matches!(seen, Seen::Note(Note::ReadDone { round: 1 }));
        if self.has_healed
            && matches!(super::observed(seen), Some((.., Observed::Listed { .. } | Observed::Unserved(_))))
        {
            report.evaluated(SERVED);
        }
        if let Some((client, began, Observed::Unserved(what))) = super::observed(seen) {
            let waited_s = (context.now() - began).as_secs();
            report.violation(format!("{client} waited {waited_s} s for {what}, after all faults had healed"));
        }
    }
}

#[cfg(test)]
#[path = "security_progress_test.rs"]
mod tests;

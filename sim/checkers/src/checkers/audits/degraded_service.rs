//! Invariant I34: what the manual promises for a degraded state works while that state lasts.
//!
//! The harness sends the requests in the degraded phase. No fault excuses a failure there.

use super::Observation;
use crate::checkers::{Audited, Checker, Context, Report, Rule, Seen};

pub const FULL_DISK: Rule = Rule::new(
    "full_disk",
    "In the [degraded phase](overview.md#the-degraded-phase), full disks stop no fetch, group, offset \
     commit, end of a transaction, metadata change, deletion or restart.",
);
pub const HUNG_DISK: Rule = Rule::new(
    "hung_disk",
    "The other brokers replace a leader whose writes hang, and end its open transaction.",
);
pub const NO_CONTROLLER: Rule = Rule::new(
    "no_controller",
    "Without an active controller, leaders and coordinators whose replicas all run keep serving.",
);
pub const BELOW_MIN_ISR: Rule = Rule::new(
    "below_min_isr",
    "Below `min.insync.replicas`, a leader serves fetches and acks=1, and rejects acks=all.",
);
pub const RESUMED: Rule =
    Rule::new("resumed", "When the state ends, acks=all works and all replicas return to the ISR.");

/// The checkers that run in the degraded phase. The others need a history of its records and its fault.
pub(crate) const CHECKERS: [&str; 4] =
    ["degraded_service", "cluster_recovery", "one_leader", "replayed_state"];

/// The `degraded_service` checker.
pub(crate) struct DegradedService;

impl Checker for DegradedService {
    identify!("degraded_service", "I34", [FULL_DISK, HUNG_DISK, NO_CONTROLLER, BELOW_MIN_ISR, RESUMED]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        if let Seen::Audited(Audited { what: Observation::Degraded(rule, result), .. }) = seen {
            report.evaluated(*rule);
            if let Err(what) = result {
                report.violation(what.clone());
            }
        }
    }
}

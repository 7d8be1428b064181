//! Invariant I3, the third rule of the [model](super): after the faults have healed, every replica serves the
//! whole log.
//!
//! The harness reads the replicas, and the other two rules judge the responses. I23, I48 and I132 require
//! that the remaining work ends, and that no other file or object remains.

use super::Observed;
use crate::checkers::audits::Observation;
use crate::checkers::{Audited, Checker, Context, Report, Rule, Seen};

pub const SERVED: Rule = Rule::new(
    "served",
    "After the faults, and the manual's steps for damage, every transaction ends, and every replica is in sync \
     and serves its log up to the leader's end.",
);
pub const REPAIRED: Rule =
    Rule::new("repaired", "Damaged segments become valid again, and the indexes and checkpoints match them.");

/// The `all_served` checker.
pub(crate) struct AllServed;

impl Checker for AllServed {
    identify!("all_served", "I3", [SERVED, REPAIRED]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        if let Seen::Audited(Audited {
            what: Observation::Records(Observed::Compared(rule, violation)),
            ..
        }) = seen
        {
            report.evaluated(*rule);
            violation.iter().for_each(|what| report.violation(what.clone()));
        }
    }
}

//! Invariant I50: the brokers of an idle cluster report the same metadata, each has only the logs that are
//! assigned to it, and a restart changes no topic, config, quota or committed offset.
//!
//! This needs no model. It finds state that a broker keeps in memory but has not written, or does not load.

use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};

const ACROSS_RESTART: Rule = Rule::new(
    "across_restart",
    "An idle cluster has the same topics, configs, groups and committed offsets after a power loss on all \
     machines. It is not checked with permanent packet loss, disks that ignore fsync, a short offset \
     retention or more than 10 brokers.",
);

/// The state of the `same_state` checker.
pub struct SameState;

impl Checker for SameState {
    identify!("same_state", "I50", [ACROSS_RESTART]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        if let Seen::Audited(Audited { what: Observation::StateCompared, .. }) = seen {
            report.evaluated(ACROSS_RESTART);
        }
        if let Seen::Audited(Audited { what: Observation::StateDiffers(what), .. }) = seen {
            report.violation(what.clone());
        }
    }
}

#[cfg(test)]
#[path = "same_state_test.rs"]
mod tests;

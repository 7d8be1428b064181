//! Invariant I50: the brokers of an idle cluster report the same metadata, each has only the logs that are
//! assigned to it, and a restart changes no topic, config, quota or committed offset.
//!
//! This needs no model. It finds state that a broker keeps in memory but has not written, or does not load.

use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Seen};

/// The state of the `same_state` checker.
pub struct SameState;

impl Checker for SameState {
    fn name(&self) -> &'static str {
        "same_state"
    }

    fn invariant(&self) -> &'static str {
        "I50"
    }

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        if let Seen::Audited(Audited { what: Observation::StateDiffers(what), .. }) = seen {
            report.violation(what.clone());
        }
    }
}

#[cfg(test)]
#[path = "same_state_test.rs"]
mod tests;

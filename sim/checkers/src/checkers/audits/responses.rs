//! Invariant I49: without faults, every response to an auditor with a model is the one that Kafka's rules
//! give.
//!
//! A fault can delay a request beyond later ones, or keep a change from reaching a broker. So a round counts
//! only if the run was [undisturbed](crate::checkers::support::conditions) from its start.

use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Seen};

/// The state of the `responses` checker.
pub struct Responses;

impl Checker for Responses {
    fn name(&self) -> &'static str {
        "responses"
    }

    fn invariant(&self) -> &'static str {
        "I49"
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Seen::Audited(Audited { client, began, what: Observation::Unexpected(what) }) = seen
            && context.conditions.undisturbed_since(*began)
            && !context.conditions.unsteady_clocks
        {
            report.violation(format!("{client}: {what}"));
        }
    }
}

#[cfg(test)]
#[path = "responses_test.rs"]
mod tests;

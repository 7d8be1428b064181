//! Invariant I70: no request succeeds that the committed ACLs forbid, and none is denied that they allow. A
//! node that has not loaded the ACLs permits only super users.
//!
//! The [tracker](super::tracker) says which committed states a node may act on. A node may check each access
//! of a request with another of those states.

use super::observed::{Observed, Request};
use super::rules::{self, Access};
use super::state::SecurityState;
use super::tracker::Decider;
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use sim_scenario::scenario::security::allows_if_no_acl;

const PERMITTED: Rule = Rule::new(
    "permitted",
    "A node permits no request that the committed ACLs forbid. Until it has loaded the ACLs, it permits \
     only super users.",
);
const DENIED: Rule = Rule::new("denied", "It denies no request that they allow.");

/// The state of the `authorization` checker.
pub struct Authorization;

impl Checker for Authorization {
    identify!("authorization", "I70", [PERMITTED, DENIED]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((_, began, Observed::Request(request))) = super::observed(seen) else { return };
        let Request { node, forwarded, caller, needs, permitted, .. } = request;
        let by_default = allows_if_no_acl(&context.conditions.configs);
        let allows = |state: &SecurityState, access: &Access| {
            rules::allows(state.acls.values(), by_default, caller, *access)
        };
        let decider = match (forwarded, permitted) {
            (false, _) => Decider::Node(*node),
            (true, true) => Decider::Controller,
            // A node that finds no active controller responds itself.
            (true, false) => Decider::ControllerOr(*node),
        };
        let window = context.security.window(decider, began);
        if *permitted {
            report.evaluated(PERMITTED);
            let may_pass = |access: &Access| window.any(|state| allows(state, access));
            if let Some(forbidden) = needs.iter().find(|one_of| !one_of.iter().any(may_pass)) {
                let why = window.describe(&format!("the ACLs forbid {}", forbidden[0]));
                report.violation(format!("{request}, but {why}"));
            }
        } else if !window.loading {
            report.evaluated(DENIED);
            let must_pass = |access: &Access| window.all(|state| allows(state, access));
            if needs.iter().all(|one_of| one_of.iter().any(must_pass)) {
                report.violation(format!("{request}, but {}", window.describe("the ACLs allow it")));
            }
        }
    }
}

#[cfg(test)]
#[path = "authorization_test.rs"]
mod tests;

//! Invariant I71: a node accepts a login if and only if the committed metadata has its credential, and serves
//! a session for at most `connections.max.reauth.ms`. A node that has not loaded the credentials accepts only
//! super users and the PLAIN users of its settings.
//!
//! The [tracker](super::tracker) says which committed states a node may act on. Expiry times are not checked
//! while a fault makes the node's clock wrong.

use super::observed::{Credential, Login, Observed};
use super::state::SecurityState;
use super::tracker::Decider;
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::time::{Instant, whole_ms};
use sim_scenario::scenario::security::{SESSION_MS, STATIC_PASSWORD};

const ACCEPTED: Rule = Rule::new(
    "accepted",
    "A node accepts a login only if the credential is committed and has not expired. Until it has loaded \
     the credentials, it accepts no SCRAM or token login of a restricted user.",
);
const REJECTED: Rule = Rule::new("rejected", "It rejects no login with such a credential.");
const SESSION_EXPIRY: Rule = Rule::new("session_expiry", "It does not serve an expired session.");

/// The state of the `authentication` checker.
pub struct Authentication;

impl Checker for Authentication {
    identify!("authentication", "I71", [ACCEPTED, REJECTED, SESSION_EXPIRY]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match super::observed(seen) {
            Some((_, began, Observed::Login(login))) => check_login(login, began, context, report),
            Some((_, began, Observed::Request(request))) => {
                let error = context.conditions.faults.timer_error(request.logged_in, began);
                let age_ms = whole_ms((began - request.logged_in).saturating_sub(error));
                let limit_ms = context.conditions.config(SESSION_MS, 0);
                if limit_ms > 0 {
                    report.evaluated(SESSION_EXPIRY);
                }
                if limit_ms > 0 && age_ms > limit_ms {
                    report.violation(format!(
                        "{request} {age_ms} ms after the login, but the session ends after {limit_ms} ms"
                    ));
                }
            }
            _ => {}
        }
    }
}

fn check_login(login: &Login, began: Instant, context: &Context, report: &mut Report) {
    let window = context.security.window(Decider::Node(login.node), began);
    // The earliest and the latest time that the node's clock may have shown.
    let error_ms = whole_ms(context.conditions.faults.wall_clock_error(began, context.now())) as i64;
    let (earliest_ms, latest_ms) = (login.wall_ms.0 - error_ms, login.wall_ms.1 + error_ms);
    let is_valid = |state: &SecurityState, at_ms: i64| match &login.credential {
        Credential::Scram { user, mechanism, password } => {
            state.password(user, *mechanism) == Some(password.as_str())
        }
        Credential::Plain { password, .. } => password == STATIC_PASSWORD,
        Credential::Token { id, .. } => state.tokens.get(id).is_some_and(|expiry_ms| at_ms <= *expiry_ms),
    };
    // The settings have the PLAIN passwords, so a node needs no metadata for them.
    let is_static = matches!(login.credential, Credential::Plain { .. })
        && is_valid(&SecurityState::default(), earliest_ms);
    if login.accepted {
        report.evaluated(ACCEPTED);
    } else if !window.loading {
        report.evaluated(REJECTED);
    }
    if login.accepted && !is_static && !window.any(|state| is_valid(state, earliest_ms)) {
        report.violation(format!("{login}, but {}", window.describe("that credential is invalid")));
    }
    if !login.accepted && !window.loading && window.all(|state| is_valid(state, latest_ms + 1)) {
        report.violation(format!("{login}, but {}", window.describe("that credential is valid")));
    }
}

#[cfg(test)]
#[path = "authentication_test.rs"]
mod tests;

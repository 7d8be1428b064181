//! Which logins a node must accept or reject, and when a session ends.

use super::*;
use crate::checkers::security::builder::{cluster, password, scram};
use crate::time::START;
use model::BrokerId;
use sim_scenario::scenario::{Action, ClockFault};

const VIOLATED: &[&str] = &["authentication"];

#[test]
fn only_the_committed_password_logs_in() {
    let set = || cluster().changes(10, password(Some("old"))).applied(2, 11);
    set().login(scram("old"), true).login(scram("wrong"), false).assert_violations(&[]);
    set().login(scram("wrong"), true).assert_violations(VIOLATED);
    set().login(scram("old"), false).assert_violations(VIOLATED);
}

#[test]
fn old_password_logs_in_until_the_node_applies_its_change_or_deletion() {
    for new in [Some("new"), None] {
        let changed =
            || cluster().changes(10, password(Some("old"))).applied(2, 11).changes(20, password(new));
        changed().login(scram("old"), true).login(scram("old"), false).assert_violations(&[]);
        changed().applied(2, 21).login(scram("old"), true).assert_violations(VIOLATED);
    }
}

#[test]
fn node_that_has_not_loaded_the_credentials_must_reject() {
    let restarted = || cluster().changes(10, password(Some("old"))).applied(2, 11).restarted(2);
    restarted().login(scram("old"), false).assert_violations(&[]);
    restarted().login(scram("old"), true).assert_violations(VIOLATED);
}

#[test]
fn plain_password_needs_no_metadata() {
    let plain = |password: &str| Credential::Plain { user: "alice".into(), password: password.into() };
    cluster().restarted(2).login(plain(STATIC_PASSWORD), true).assert_violations(&[]);
    cluster().login(plain(STATIC_PASSWORD), false).assert_violations(VIOLATED);
    cluster().login(plain("wrong"), true).assert_violations(VIOLATED);
}

#[test]
fn token_logs_in_until_it_expires() {
    let login = |expiry_ms, accepted| {
        let token = Credential::Token { id: "id".into(), hmac: Default::default() };
        cluster().token_created(expiry_ms).applied(2, 11).login(token, accepted)
    };
    login(2_000, true).assert_violations(&[]);
    login(2_000, false).assert_violations(VIOLATED);
    login(999, false).assert_violations(&[]);
    login(999, true).assert_violations(VIOLATED);
}

#[test]
fn expired_session_gets_no_response() {
    let limited = || cluster().under(|run| _ = run.configs.insert(SESSION_MS.into(), "5000".into()));
    limited().decided(2, false).assert_violations(&[]);
    limited().later(5).decided(2, false).assert_violations(VIOLATED);
    let slow = Action::Clock { fault: ClockFault::Drift(-200_000), for_ms: 60_000 };
    let drifting = || limited().under(|run| run.faults.inject("drift", &slow, BrokerId(2), START));
    drifting().later(5).decided(2, false).assert_violations(&[]);
    drifting().later(6).decided(2, false).assert_violations(VIOLATED);
}

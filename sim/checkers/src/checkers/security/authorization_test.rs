//! Which committed ACLs a node may act on.

use super::*;
use crate::checkers::security::builder::{READ, cluster, request};
use model::security::AclOperation;

const VIOLATED: &[&str] = &["authorization"];

#[test]
fn request_that_no_acl_allows_must_be_denied() {
    cluster().decided(2, false).assert_violations(&[]);
    cluster().decided(2, true).assert_violations(VIOLATED);
}

#[test]
fn node_may_use_old_acls_until_it_applies_newer_ones() {
    let lagging = || cluster().granted().applied(2, 11).revoked().applied(1, 21);
    lagging().applied(2, 20).decided(2, true).decided(2, false).assert_violations(&[]);
    lagging().applied(2, 21).decided(2, true).assert_violations(VIOLATED);
}

#[test]
fn request_in_flight_may_use_the_acls_from_its_start() {
    let revoked = || cluster().granted().applied(2, 11).later(100).revoked().applied(2, 21).later(100);
    revoked().responded(50, request(2, true)).assert_violations(&[]);
    revoked().responded(150, request(2, true)).assert_violations(VIOLATED);
}

#[test]
fn allowed_request_must_be_permitted_once_the_node_has_applied_its_acl() {
    cluster().granted().decided(2, false).assert_violations(&[]);
    cluster().granted().applied(2, 11).decided(2, false).assert_violations(VIOLATED);
}

#[test]
fn node_that_has_not_loaded_the_acls_must_deny() {
    let restarted = || cluster().granted().applied(2, 11).restarted(2);
    restarted().decided(2, false).assert_violations(&[]);
    restarted().decided(2, true).assert_violations(VIOLATED);
    restarted().applied(2, 11).decided(2, true).assert_violations(&[]);
}

#[test]
fn restarted_node_must_not_use_acls_from_below_the_high_watermark_at_its_start() {
    cluster().granted().revoked().restarted(2).applied(2, 11).decided(2, true).assert_violations(VIOLATED);
    cluster().granted().restarted(2).revoked().applied(2, 11).decided(2, true).assert_violations(&[]);
}

#[test]
fn forwarded_request_is_decided_with_the_acls_of_the_controller() {
    let forwarded = || Observed::Request(Request { forwarded: true, ..request(2, true) });
    let revoked = || cluster().granted().applied(1, 11).applied(2, 11).revoked();
    revoked().applied(2, 21).security(forwarded()).assert_violations(&[]);
    revoked().applied(1, 21).security(forwarded()).assert_violations(VIOLATED);
}

#[test]
fn request_needs_one_access_of_each_list() {
    let write = Access { operation: AclOperation::Write, ..READ };
    let permitted = |needs| {
        cluster().granted().applied(2, 11).security(Observed::Request(Request { needs, ..request(2, true) }))
    };
    permitted(vec![vec![write, READ]]).assert_violations(&[]);
    permitted(vec![vec![READ], vec![write]]).assert_violations(VIOLATED);
}

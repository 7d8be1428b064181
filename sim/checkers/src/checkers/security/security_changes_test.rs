//! The ways in which a change can be lost or made without a request.

use super::*;
use crate::checkers::Snapshot;
use crate::checkers::security::builder::{acl, acl_created, acl_deleted, cluster, password};
use crate::checkers::security::rules::Filter;
use model::LeaderEpoch;

const VIOLATED: &[&str] = &["security_changes"];

#[test]
fn acknowledged_change_must_be_committed() {
    cluster().granted().revoked().changes(30, password(Some("new"))).assert_violations(&[]);
    for change in [Change::CreateAcls(vec![acl()]), password(Some("new")).0, Change::CreateToken("id".into())]
    {
        cluster().security(Observed::Acknowledged(change)).assert_violations(VIOLATED);
    }
    let deleted = Observed::Acknowledged(Change::DeleteAcls(Filter::default()));
    cluster().granted().applied(1, 11).security(deleted).assert_violations(VIOLATED);
}

#[test]
fn record_without_a_pending_request_is_reported() {
    cluster().granted().commits(20, acl_deleted()).assert_violations(VIOLATED);
    let changed_twice = cluster().changes(10, password(Some("old"))).changes(20, password(Some("new")));
    changed_twice.commits(30, password(Some("old")).1).assert_violations(VIOLATED);
}

#[test]
fn unanswered_change_may_take_effect_and_a_denied_one_may_not() {
    let create = || Change::CreateAcls(vec![acl()]);
    let sent = || cluster().security(Observed::Sent(create()));
    sent().later(60).commits(10, acl_created()).assert_violations(&[]);
    sent().security(Observed::Denied(create())).commits(10, acl_created()).assert_violations(VIOLATED);
}

#[test]
fn snapshot_must_have_the_state_at_its_offset() {
    let snapshotted = |end, records| {
        let snapshots = vec![Snapshot { end: Offset(end), epoch: LeaderEpoch(1), records }];
        let metadata = &Metadata { snapshots, ..Metadata::default() };
        cluster().granted().revoked().seen(&Seen::Snapshotted { broker: BrokerId(2), metadata })
    };
    snapshotted(20, vec![acl_created()]).assert_violations(&[]);
    snapshotted(20, vec![]).assert_violations(VIOLATED);
    snapshotted(21, vec![acl_created()]).assert_violations(VIOLATED);
}

#[test]
fn node_must_list_the_acls_that_it_has_applied() {
    let none = || Observed::Listed { node: BrokerId(2), acls: Vec::new() };
    cluster().granted().security(none()).assert_violations(&[]);
    cluster().granted().applied(2, 11).security(none()).assert_violations(VIOLATED);
}

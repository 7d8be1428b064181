//! Tests which offsets OffsetFetch may return after a series of commits.

use crate::findings::fixture::*;
use protocol::messages::delete_groups::*;

#[test]
fn replaced_commit_must_not_return() {
    each_version(|run| {
        run.commit(3, Delivered);
        run.commit(5, Delivered);
        run.offset_fetch(3, false);
        run.assert_only("committed_offset_lost", "no less than offset 5");
    });
}

#[test]
fn late_commit_expiry_and_deletion_may_lower_the_offset() {
    let mut run = Run::new(13);
    run.commit(3, ClosedBeforeApply);
    run.commit(5, Delivered);
    run.offset_fetch(3, false);
    run.now += super::RETENTION_MIN_NS;
    run.offset_fetch(-1, false);
    run.commit(6, Delivered);
    run.exchange(&DeleteGroupsRequest { groups_names: vec!["g".into()] }, &Default::default(), Dropped);
    run.offset_fetch(-1, false);
    run.assert_none();
}

#[test]
fn transactional_offset_binds_a_stable_fetch_after_the_commit() {
    let mut run = Run::new(13);
    run.commit(3, Delivered);
    for committed in [false, true] {
        run.commit_in_transaction(5, Delivered);
        run.end(committed, Delivered);
        run.offset_fetch(3, !committed);
    }
    run.assert_none();
    run.offset_fetch(3, true);
    run.assert_only("committed_offset_lost", "no less than offset 5");
}

//! Tests when `commit_beyond_fetch` is reported, and when it is not.

use crate::findings::fixture::*;
use protocol::messages::list_offsets::*;

fn fetch_two(run: &mut Run) {
    run.without_invariants().append(&plain("a b", 1));
    run.fetch(true, Delivered);
}

#[test]
fn accepted_commit_above_the_delivered_records_is_reported() {
    each_version(|run| {
        fetch_two(run);
        run.append(&plain("c d", 1));
        run.fetch(true, Dropped);
        run.commit(2, Delivered);
        run.commit(3, Rejected(ErrorCode::IllegalGeneration));
        run.assert_none();
        run.commit(3, Dropped);
        run.commit(4, Delivered);
        run.assert_only("commit_beyond_fetch", "offset 3 of orders-0 for group \"g\"");
    });
}

#[test]
fn transactional_commit_above_the_log_end_is_reported() {
    let mut run = Run::new(13);
    fetch_two(&mut run);
    run.commit_in_transaction(9, Delivered);
    run.end(true, Delivered);
    run.assert_only("commit_beyond_fetch", "below offset 2");
}

#[test]
fn commit_may_skip_markers_aborted_records_and_gaps() {
    let mut run = Run::new(13);
    fetch_two(&mut run);
    run.transaction("c", false);
    run.log().end = 8;
    run.append(&plain("d", 1));
    run.commit(8, Delivered);
    run.assert_none();
}

#[test]
fn offsets_from_the_cluster_and_resets_are_not_reported() {
    each_version(|run| {
        fetch_two(run);
        run.offset_fetch(5, false);
        run.commit(5, Delivered);
        let partitions = vec![message!(ListOffsetsPartitionResponse { offset: 7 })];
        let topics = vec![ListOffsetsTopicResponse { name: "orders".into(), partitions }];
        run.exchange(
            &ListOffsetsRequest::default(),
            &ListOffsetsResponse { topics, throttle_time_ms: 0 },
            Delivered,
        );
        run.generation = -1;
        run.commit(7, Delivered);
        run.assert_none();
    });
}

#[test]
fn only_the_consumer_is_reported_without_a_generation_or_at_a_listed_offset() {
    let mut position = super::Position::default();
    position.listed(7);
    assert_eq!(position.exceeded_by(9, "consumer", false), None);
    position.fetches_from(2, "consumer");
    for (committed, may_be_reset) in [(9, true), (7, false)] {
        assert_eq!(position.exceeded_by(committed, "consumer", may_be_reset), Some(2));
        assert_eq!(position.exceeded_by(committed, "other", may_be_reset), None);
    }
    assert_eq!(position.exceeded_by(9, "other", false), Some(2));
}

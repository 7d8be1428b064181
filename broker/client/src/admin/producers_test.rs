//! Tests which open transactions count as hanging.

use super::*;

const NOW_MS: i64 = 100 * UNLISTED_IDLE_MS;
const PRODUCER: i64 = 7;

fn open(start_offset: i64, idle_ms: i64) -> HangingTransaction {
    let producer = ActiveProducer {
        id: PRODUCER,
        epoch: 0,
        last_timestamp_ms: NOW_MS - idle_ms,
        coordinator_epoch: -1,
        transaction_start: Some(start_offset),
    };
    let partition = TopicPartition::new("t", 0);
    HangingTransaction { partition, start_offset, producer, transactional_id: None }
}

/// A coordinator whose transaction has one partition of the topic.
fn coordinator(state: &str, partition: i32) -> Coordinators {
    let description = TransactionDescription {
        id: "id".to_owned(),
        state: state.to_owned(),
        coordinator: 1,
        producer_id: PRODUCER,
        producer_epoch: 0,
        timeout_ms: 60_000,
        start_ms: Some(0),
        partitions: vec![TopicPartition::new("t", partition)],
    };
    Coordinators { by_producer: BTreeMap::from([(PRODUCER, Ok(description))]), failure: None }
}

fn search(
    before: HangingTransaction,
    coordinators: &Coordinators,
    after: HangingTransaction,
) -> HangingSearch {
    let mut search = HangingSearch::default();
    search.compare(&[before], coordinators, vec![after], NOW_MS);
    search
}

#[test]
fn transaction_that_its_coordinator_has_does_not_hang() {
    for state in ["Ongoing", "PrepareCommit", "PrepareAbort"] {
        let found = search(open(5, NOW_MS), &coordinator(state, 0), open(5, NOW_MS));
        assert_eq!(found, HangingSearch::default(), "{state}");
    }
}

#[test]
fn transaction_that_its_coordinator_lacks_hangs() {
    for coordinators in [coordinator("CompleteCommit", 0), coordinator("Ongoing", 1)] {
        let expected = HangingTransaction { transactional_id: Some("id".to_owned()), ..open(5, 0) };
        assert_eq!(search(open(5, 0), &coordinators, open(5, 0)).hanging, [expected]);
    }
}

#[test]
fn transaction_that_began_during_the_search_does_not_hang() {
    assert_eq!(search(open(5, 0), &coordinator("CompleteCommit", 0), open(9, 0)), HangingSearch::default());
}

#[test]
fn unlisted_producer_hangs_only_after_the_longest_timeout() {
    let count = |idle_ms| search(open(5, idle_ms), &Coordinators::default(), open(5, idle_ms)).hanging.len();
    assert_eq!([count(UNLISTED_IDLE_MS), count(UNLISTED_IDLE_MS + 1)], [0, 1]);
}

#[test]
fn failed_coordinator_leaves_the_partition_unchecked() {
    let error = AdminError::rejected(ErrorCode::CoordinatorLoadInProgress);
    let unlisted = Coordinators { failure: Some(error.clone()), ..Coordinators::default() };
    let undescribed = Coordinators { by_producer: BTreeMap::from([(PRODUCER, Err(error))]), failure: None };
    for coordinators in [unlisted, undescribed] {
        let found = search(open(5, NOW_MS), &coordinators, open(5, NOW_MS));
        assert_eq!((found.hanging.len(), found.unchecked.len()), (0, 1));
    }
}

//! Tests of commits, loads, timers, limits and listings.

use super::*;
use crate::transaction::Protocol::{Classic, EpochBump};
use crate::transaction::fixture::*;
use model::ProducerId;

const MILLISECOND: Duration = Duration::from_millis(1);

/// A partition with an open transaction, and its producer.
fn ongoing() -> (Fixture, Producer) {
    let (mut fixture, p) = Fixture::at_epoch(2, 0);
    fixture.call(add(p, &[0], Classic)).unwrap();
    (fixture, p)
}

fn request(id: &str, operation: Operation) -> Request {
    Request { transactional_id: id.to_owned(), operation, new_producer_id: Some(ProducerId(1)) }
}

#[test]
fn markers_wait_for_commit_of_decision() {
    let (mut fixture, p) = ongoing();
    fixture.send(add(p, &[1], Classic));
    let token = fixture.send(commit(p, Classic));
    assert_eq!(fixture.response(token).unwrap().when, When::Committed);
    fixture.commit(1);
    assert_eq!(fixture.markers, []);
    fixture.commit(1);
    assert_eq!(fixture.markers.len(), 1);
}

/// In KAFKA-9749, a transaction whose marker had failed stayed in its Prepare state.
#[test]
fn every_new_coordinator_writes_markers_until_completion() {
    let (mut fixture, p) = ongoing();
    fixture.producer(commit(p, EpochBump));
    let markers = fixture.markers.clone();
    fixture.fail_over(3, 3);
    assert_eq!(fixture.markers, markers);
    fixture.fail_over(3, 2);
    assert_eq!(fixture.markers, [], "the decision may still be lost");
    assert_eq!([fixture.complete()], markers[..]);
    fixture.fail_over(4, 3);
    fixture.commit(1);
    assert_eq!(fixture.markers, []);
}

#[test]
fn retry_succeeds_only_with_new_commit() {
    let (mut fixture, p) = ongoing();
    for operation in [add(p, &[0], Classic), commit(p, Classic), commit(p, Classic)] {
        let token = fixture.send(operation);
        assert_eq!(fixture.response(token).unwrap().when, When::Committed);
        fixture.commit(1);
    }
    assert_eq!(fixture.markers.len(), 1);
}

#[test]
fn verification_waits_only_for_records_of_its_id() {
    let (mut fixture, p) = ongoing();
    fixture.core.handle(Token(99), request("other", init(None)), &fixture.environment);
    let token = fixture.send(verify(p, &[0]));
    assert_eq!(fixture.response(token).unwrap().when, When::Now);
    fixture.send(add(p, &[1], Classic));
    let token = fixture.send(verify(p, &[1]));
    assert_eq!(fixture.response(token).unwrap().when, When::Committed);
}

#[test]
fn requests_are_held_for_limited_time_and_in_limited_number() {
    let (mut fixture, p) = ongoing();
    fixture.producer(commit(p, Classic));
    let held: Vec<Token> = (0..HELD_MAX).map(|_| fixture.send(add(p, &[0], Classic))).collect();
    assert_eq!(fixture.call(init(None)), Err(TransactionError::Concurrent));
    fixture.pass(HOLD_TIME - MILLISECOND);
    assert_eq!(fixture.responses, []);
    fixture.pass(MILLISECOND);
    for token in held {
        assert_eq!(fixture.response(token).unwrap().result, Err(TransactionError::Concurrent));
    }
    assert_eq!(fixture.call(add(p, &[0], Classic)), Err(TransactionError::Concurrent));
    fixture.complete();
    assert_eq!(fixture.value().state, TransactionState::CompleteCommit);
}

#[test]
fn timeout_counts_from_first_partition_on_monotonic_clock() {
    let (mut fixture, p) = ongoing();
    fixture.environment.wall.0 += 86_400_000;
    fixture.pass(TIMEOUT - MILLISECOND);
    fixture.call(add(p, &[1], Classic)).unwrap();
    fixture.pass(MILLISECOND);
    assert_eq!(fixture.value().state, TransactionState::PrepareAbort);
}

#[test]
fn new_coordinator_waits_for_rest_of_timeout_at_most() {
    for (skew_ms, left) in [(10_000, TIMEOUT - Duration::from_secs(10)), (-86_400_000, TIMEOUT)] {
        let (mut fixture, _) = ongoing();
        fixture.environment.wall.0 += skew_ms;
        fixture.fail_over(2, 2);
        fixture.pass(left - MILLISECOND);
        assert_eq!(fixture.value().state, TransactionState::Ongoing);
        fixture.pass(MILLISECOND);
        assert_eq!(fixture.value().state, TransactionState::PrepareAbort);
    }
}

#[test]
fn id_expires_only_when_idle() {
    let (mut fixture, p) = ongoing();
    fixture.producer(commit(p, Classic));
    fixture.pass(EXPIRATION);
    fixture.complete();
    fixture.pass(EXPIRATION - Duration::from_secs(3600));
    assert_eq!(fixture.value().state, TransactionState::CompleteCommit);
    fixture.pass(Duration::from_secs(3600));
    assert_eq!((fixture.core.describe(ID), fixture.core.metadata_bytes()), (None, 0));
    assert_eq!(fixture.log.last().unwrap().value, None);
}

#[test]
fn jump_of_wall_clock_expires_no_id() {
    let (mut fixture, _) = Fixture::at_epoch(2, 0);
    fixture.pass(MILLISECOND);
    fixture.environment.wall.0 += 2 * EXPIRATION.as_millis() as i64;
    fixture.pass(Duration::from_secs(3600));
    assert_eq!(fixture.value().state, TransactionState::Empty);
}

#[test]
fn invalid_ids_and_timeouts_are_rejected() {
    let mut fixture = Fixture::new(2);
    for timeout_ms in [-1, 0, 900_001] {
        let result = fixture.call(Operation::Init { timeout_ms, current: None });
        assert_eq!(result, Err(TransactionError::InvalidTimeout));
    }
    for id in ["", &"x".repeat(ID_BYTES_MAX + 1)] {
        let effects = fixture.core.handle(Token(0), request(id, init(None)), &fixture.environment);
        assert_eq!(
            (&effects.responses[0].result, effects.records.len()),
            (&Err(TransactionError::InvalidId), 0)
        );
    }
}

#[test]
fn partitions_of_transaction_are_limited() {
    let (mut fixture, p) = ongoing();
    fixture.call(add(p, &(0..PARTITIONS_MAX as i32).collect::<Vec<_>>(), Classic)).unwrap();
    assert_eq!(fixture.call(add(p, &[-1], Classic)), Err(TransactionError::TooManyPartitions));
    fixture.producer(commit(p, Classic));
}

#[test]
fn memory_limit_rejects_new_ids_before_transactions_and_never_an_end() {
    let (mut fixture, p) = ongoing();
    fixture.environment.other_metadata_bytes = settings().metadata_bytes_max / 4 * 3;
    let effects = fixture.core.handle(Token(99), request("other", init(None)), &fixture.environment);
    assert_eq!(effects.responses[0].result, Err(TransactionError::MetadataLimitReached));
    fixture.call(add(p, &[1], Classic)).unwrap();
    fixture.environment.other_metadata_bytes = settings().metadata_bytes_max;
    assert_eq!(fixture.call(add(p, &[2], Classic)), Err(TransactionError::MetadataLimitReached));
    fixture.producer(commit(p, Classic));
    fixture.complete();
    fixture.producer(init(None));
}

#[test]
fn listing_applies_every_filter() {
    let (mut fixture, p) = ongoing();
    fixture.pass(Duration::from_secs(5));
    let wall = fixture.environment.wall;
    let count = |filter| fixture.core.list(&filter, wall).len();
    let states = |state| ListFilter { states: Some([state].into()), ..ListFilter::default() };
    assert_eq!([TransactionState::Ongoing, TransactionState::Empty].map(states).map(count), [1, 0]);
    let ids = |id| ListFilter { producer_ids: [id].into(), ..ListFilter::default() };
    assert_eq!([p.id, ProducerId(7)].map(ids).map(count), [1, 0]);
    let longer = |ms| ListFilter { duration_ms: Some(ms), ..ListFilter::default() };
    assert_eq!([4999, 5000].map(longer).map(count), [1, 0]);
    assert_eq!(fixture.core.summary(wall), Summary { ids: 1, ongoing: 1, completing: 0, oldest_ms: 5000 });
}

//! Tests of each operation under both protocols, and of bugs that Kafka had.

use super::*;
use crate::transaction::Protocol::{Classic, EpochBump};
use crate::transaction::fixture::{Fixture, TIMEOUT, abort, add, commit, init, partitions, producer, verify};

#[test]
fn classic_transaction_keeps_its_epoch() {
    let (mut fixture, p) = Fixture::at_epoch(2, 0);
    assert_eq!(fixture.call(commit(p, Classic)), Err(InvalidState));
    assert_eq!(fixture.call(abort(p, Classic)), Err(InvalidState));
    fixture.call(add(p, &[0], Classic)).unwrap();
    fixture.call(add(p, &[2], Classic)).unwrap();
    assert_eq!(fixture.call(verify(p, &[0, 1, 2])), Ok(Success::Missing(partitions(&[1]))));
    assert_eq!(fixture.producer(commit(p, Classic)), p);
    assert_eq!(fixture.call(verify(p, &[0])), Err(Concurrent));
    assert_eq!(fixture.call(abort(p, Classic)), Err(InvalidState));
    assert_eq!(fixture.producer(commit(p, Classic)), p, "a retry");
    let markers = fixture.complete();
    assert_eq!((markers.producer, markers.commit, markers.transaction_version), (p, true, 0));
    assert_eq!(markers.partitions, partitions(&[0, 2]));
    assert_eq!((fixture.value().state, fixture.markers.len()), (CompleteCommit, 0));
    assert_eq!(fixture.producer(commit(p, Classic)), p, "a retry");
    assert_eq!(fixture.call(abort(p, Classic)), Err(InvalidState));
    assert_eq!(fixture.call(verify(p, &[0])), Ok(Success::Missing(partitions(&[0]))));
}

/// The table is Kafka's.
#[test]
fn end_with_bump_follows_table_of_kip_890() {
    let (retry, current, next) = (producer(100, 4), producer(100, 5), producer(100, 6));
    let expected = [
        (None, [Err(Fenced), Ok(next), Err(Fenced), Err(InvalidState)]),
        (Some(false), [Ok(current), Ok(next), Err(InvalidState), Err(InvalidState)]),
        (Some(true), [Err(InvalidState), Ok(next), Ok(current), Err(InvalidState)]),
    ];
    for (last_outcome, results) in expected {
        let requests = [
            abort(retry, EpochBump),
            abort(current, EpochBump),
            commit(retry, EpochBump),
            commit(current, EpochBump),
        ];
        for (request, result) in requests.into_iter().zip(results) {
            let (mut fixture, p) = Fixture::at_epoch(2, if last_outcome.is_some() { 4 } else { 5 });
            if let Some(commit) = last_outcome {
                fixture.call(add(p, &[0], EpochBump)).unwrap();
                assert_eq!(
                    fixture.producer(Operation::End { producer: p, commit, protocol: EpochBump }),
                    current
                );
                assert_eq!(fixture.complete().producer, current);
            }
            assert_eq!(
                fixture.call(request.clone()),
                result.map(Success::Producer),
                "{last_outcome:?} {request:?}"
            );
        }
    }
}

#[test]
fn other_producer_ids_and_epochs_are_rejected() {
    let mut fixture = Fixture::new(2);
    let operations = |p| [add(p, &[0], Classic), verify(p, &[0]), commit(p, Classic), abort(p, EpochBump)];
    for operation in operations(producer(100, 0)) {
        assert_eq!(fixture.call(operation), Err(ProducerIdMismatch));
    }
    let (mut fixture, p) = Fixture::at_epoch(2, 5);
    fixture.call(add(p, &[0], Classic)).unwrap();
    for (other, error) in
        [(producer(7, 5), ProducerIdMismatch), (producer(100, 4), Fenced), (producer(100, 6), Fenced)]
    {
        for operation in operations(other) {
            assert_eq!(fixture.call(operation), Err(error));
        }
        assert_eq!(fixture.call(init(Some(other))), Err(Fenced), "and the transaction stays open");
    }
}

#[test]
fn init_aborts_open_transaction_and_fences_its_producer() {
    for level in [0, 1, 2] {
        let (mut fixture, old) = Fixture::at_epoch(level, 0);
        fixture.call(add(old, &[0], Classic)).unwrap();
        let token = fixture.send(init(None));
        assert_eq!(fixture.call(commit(old, Classic)), Err(Fenced));
        assert_eq!(fixture.call(init(Some(old))), Err(Fenced));
        let markers = fixture.complete();
        assert_eq!((markers.producer, markers.commit), (producer(100, 1), false));
        assert_eq!(markers.transaction_version, if level == 2 { 2 } else { 0 });
        assert_eq!(fixture.response(token).unwrap().result, Ok(Success::Producer(producer(100, 2))));
        assert_eq!(fixture.call(abort(old, EpochBump)), Err(Fenced));
    }
}

#[test]
fn retried_init_gets_same_epoch_from_any_coordinator() {
    let (mut fixture, p) = Fixture::at_epoch(2, 3);
    let bumped = fixture.producer(init(Some(p)));
    assert_eq!((bumped, fixture.producer(init(Some(p)))), (producer(100, 4), bumped));
    fixture.fail_over(3, 3);
    assert_eq!(fixture.producer(init(Some(p))), bumped);
    fixture.call(add(bumped, &[0], Classic)).unwrap();
    assert_eq!(fixture.call(init(Some(p))), Err(Fenced), "a late copy does not abort the transaction");
}

#[test]
fn producer_with_expired_id_gets_new_one() {
    assert_eq!(Fixture::new(2).producer(init(Some(producer(7, 3)))), producer(100, 0));
}

#[test]
fn producer_continues_after_timeout_only_at_level_two() {
    for (level, result) in [(1, Err(Fenced)), (2, Ok(Success::Producer(producer(100, 1))))] {
        let (mut fixture, p) = Fixture::at_epoch(level, 0);
        fixture.call(add(p, &[0], Classic)).unwrap();
        fixture.pass(TIMEOUT);
        assert!(!fixture.complete().commit);
        assert_eq!(fixture.call(commit(p, Classic)), Err(Fenced));
        assert_eq!(fixture.call(init(Some(p))), result);
    }
}

#[test]
fn end_rotates_producer_id_at_last_epoch() {
    let (mut fixture, p) = Fixture::at_epoch(2, 32766);
    fixture.call(add(p, &[0], EpochBump)).unwrap();
    let rotated = fixture.producer(commit(p, EpochBump));
    assert_eq!(rotated, producer(101, 0));
    fixture.fail_over(3, 3);
    assert_eq!(fixture.producer(commit(p, EpochBump)), rotated);
    assert_eq!(fixture.complete().producer, producer(100, 32767));
    assert_eq!(fixture.producer(commit(p, EpochBump)), rotated);
    assert_eq!(fixture.call(add(p, &[0], EpochBump)), Err(ProducerIdMismatch));
    fixture.call(add(rotated, &[0], EpochBump)).unwrap();
}

#[test]
fn init_rotates_producer_id_at_last_epoch() {
    let (mut fixture, p) = Fixture::at_epoch(2, 32766);
    let results = [(); 3].map(|()| fixture.producer(init(Some(p))));
    assert_eq!(results, [producer(101, 0); 3]);
}

#[test]
fn kafka_17754_late_end_does_not_end_next_transaction() {
    let (mut fixture, first) = Fixture::at_epoch(2, 0);
    fixture.call(add(first, &[0], EpochBump)).unwrap();
    let second = fixture.producer(commit(first, EpochBump));
    fixture.complete();
    fixture.call(add(second, &[0], EpochBump)).unwrap();
    assert_eq!(fixture.call(commit(first, EpochBump)), Err(Fenced));
    assert_eq!(fixture.call(abort(first, EpochBump)), Err(Fenced));
    assert_eq!(fixture.value().state, Ongoing);
}

#[test]
fn late_classic_end_is_not_held_until_next_transaction() {
    let (mut fixture, p) = Fixture::at_epoch(2, 0);
    fixture.call(add(p, &[0], Classic)).unwrap();
    fixture.producer(commit(p, Classic));
    fixture.send(add(p, &[1], Classic));
    fixture.producer(commit(p, Classic));
    fixture.complete();
    assert_eq!((fixture.value().state, &fixture.value().partitions), (Ongoing, &partitions(&[1])));
}

#[test]
fn kafka_18575_add_is_judged_after_previous_transaction_completes() {
    for protocol in [Classic, EpochBump] {
        let (mut fixture, p) = Fixture::at_epoch(2, 0);
        fixture.call(add(p, &[0, 1], protocol)).unwrap();
        let next = fixture.producer(commit(p, protocol));
        let token = fixture.send(add(next, &[0], protocol));
        assert_eq!(fixture.response(token), None);
        assert_eq!(fixture.complete().partitions, partitions(&[0, 1]));
        assert_eq!(fixture.response(token).unwrap().result, Ok(Success::Added));
        assert_eq!((fixture.value().state, &fixture.value().partitions), (Ongoing, &partitions(&[0])));
    }
}

#[test]
fn kafka_19367_fencing_at_last_epoch_does_not_overflow() {
    // Only a broker with that bug leaves a transaction open at 32767.
    for (level, epoch) in [(0, 32766), (2, 32766), (2, 32767)] {
        let (mut fixture, p) = Fixture::at_epoch(level, 32766);
        fixture.call(add(p, &[0], Classic)).unwrap();
        fixture.log[1].value.as_mut().unwrap().producer_epoch = epoch;
        fixture.fail_over(2, 2);
        let token = fixture.send(init(None));
        assert_eq!(fixture.complete().producer, producer(100, 32767));
        assert_eq!(fixture.response(token).unwrap().result, Err(NeedsProducerId));
        assert_eq!(fixture.call(add(producer(100, 32767), &[0], Classic)), Err(Fenced));
        assert_eq!(fixture.producer(init(None)), producer(101, 0));
    }
}

#[test]
fn abort_after_timeout_at_last_epoch_gets_new_producer_id() {
    for is_complete in [false, true] {
        let (mut fixture, p) = Fixture::at_epoch(2, 32766);
        fixture.call(add(p, &[0], EpochBump)).unwrap();
        fixture.pass(TIMEOUT);
        if is_complete {
            fixture.complete();
        }
        assert_eq!(fixture.call(commit(p, EpochBump)), Err(InvalidState));
        assert_eq!([(); 2].map(|()| fixture.producer(abort(p, EpochBump))), [producer(101, 0); 2]);
    }
}

#[test]
fn fenced_producer_cannot_pass_as_retry_of_its_classic_successor() {
    let (mut fixture, old) = Fixture::at_epoch(2, 0);
    let new = fixture.producer(init(None));
    fixture.call(add(new, &[0], Classic)).unwrap();
    fixture.producer(commit(new, Classic));
    fixture.complete();
    assert_eq!(fixture.call(commit(old, EpochBump)), Err(Fenced));
}

//! Tests of verification guards against markers, retries and the limit.

use super::*;
use ::log::producers::{AppendOrigin, Producers};
use model::{PartitionIndex, PartitionKey, Timestamp, TopicId, Uuid};
use proptest::prelude::*;
use records::batch::BatchBuilder;

const ID: ProducerId = ProducerId(7);
const LEADER: LeaderEpoch = LeaderEpoch(3);
const NOW: Instant = Instant(0);

fn batch(epoch: i16, sequence: i32) -> BatchHeader {
    let mut batch = BatchBuilder::produced().transactional().producer(ID, epoch, sequence);
    batch.push(Timestamp(0), None, Some(b"value"));
    BatchHeader::parse(&batch.build()).unwrap()
}

fn start_of(batch: &BatchHeader, adds_partition: bool) -> VerificationStart {
    VerificationStart {
        partition: PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(0) },
        producer_id: batch.producer_id,
        producer_epoch: batch.producer_epoch,
        sequence: batch.base_sequence,
        adds_partition,
    }
}

/// The guard for a batch of a producer that the log does not know.
fn guard(all: &mut Verifications, batch: &BatchHeader, adds_partition: bool) -> VerificationGuard {
    all.start(&start_of(batch, adds_partition), None, LEADER, NOW).unwrap().unwrap()
}

fn abort(producer_epoch: i16) -> TransactionMarker {
    TransactionMarker { producer_id: ID, producer_epoch, coordinator_epoch: 4, committed: false }
}

#[test]
fn marker_between_verification_and_append_cancels_the_guard_even_if_the_next_transaction_has_one() {
    let (mut all, late) = (Verifications::default(), batch(0, 0));
    let stale = guard(&mut all, &late, false);
    assert_eq!(all.check(&late, stale, LEADER, true), Ok(()));
    all.end_transaction(&abort(0), 1);
    let next = guard(&mut all, &late, false);
    assert_eq!(all.check(&late, stale, LEADER, true), Err(ErrorCode::InvalidTxnState));
    assert_eq!(all.check(&late, next, LEADER, true), Ok(()));
}

#[test]
fn marker_of_version_2_keeps_the_guard_of_the_next_transaction() {
    let (mut all, next) = (Verifications::default(), batch(1, 0));
    let waiting = guard(&mut all, &next, true);
    all.end_transaction(&abort(1), 2);
    assert_eq!(all.check(&next, waiting, LEADER, false), Ok(()));
    // Without its version, the marker may end the guard's own transaction.
    all.end_transaction(&abort(1), 0);
    assert_eq!(all.check(&next, waiting, LEADER, false), Err(ErrorCode::ConcurrentTransactions));
}

#[test]
fn second_batch_of_an_unknown_producer_does_not_overtake_the_first() {
    let (mut all, first, second) = (Verifications::default(), batch(0, 5), batch(0, 6));
    let (of_first, of_second) = (guard(&mut all, &first, false), guard(&mut all, &second, false));
    assert_eq!(all.check(&second, of_second, LEADER, true), Err(ErrorCode::OutOfOrderSequenceNumber));
    assert_eq!(all.check(&second, of_second, LEADER, false), Ok(()), "the log validates a known producer");
    assert_eq!(all.check(&first, of_first, LEADER, true), Ok(()));
    let adding = guard(&mut all, &first, true);
    assert_eq!(all.check(&first, adding, LEADER, true), Err(ErrorCode::OutOfOrderSequenceNumber));
}

#[test]
fn only_an_open_transaction_of_the_same_epoch_needs_no_guard() {
    let (mut all, table) = (Verifications::default(), Producers::default());
    let mut draft = table.draft();
    draft.admit_marker(&abort(1), 2).unwrap();
    draft.admit_from(AppendOrigin::Client, &batch(1, 0), true).unwrap();
    let mut start = |epoch| all.start(&start_of(&batch(epoch, 0), true), draft.get(ID), LEADER, NOW);
    assert_eq!((start(0), start(1)), (Err(ErrorCode::InvalidProducerEpoch), Ok(None)));
    assert_eq!(start(2).unwrap().map(|guard| guard.coordinator_epoch), Some(4));
}

#[test]
fn guard_of_another_leader_epoch_gets_a_retriable_error() {
    let (mut all, first) = (Verifications::default(), batch(0, 0));
    let guard = guard(&mut all, &first, false);
    assert_eq!(all.check(&first, guard, LeaderEpoch(5), true), Err(ErrorCode::NotLeaderOrFollower));
}

#[test]
fn guards_are_limited_and_expire() {
    let mut all = Verifications::default();
    let of = |id| BatchHeader { producer_id: ProducerId(id as i64), ..batch(0, 0) };
    let guards: Vec<_> = (0..=GUARDS_MAX).map(|id| guard(&mut all, &of(id), false)).collect();
    assert!(all.started.len() <= GUARDS_MAX);
    assert_eq!(all.check(&of(0), guards[0], LEADER, true), Err(ErrorCode::NotEnoughReplicas));
    all.expire(NOW + EXPIRES_AFTER / 2);
    assert_eq!(all.check(&of(GUARDS_MAX), guards[GUARDS_MAX], LEADER, true), Ok(()));
    all.expire(NOW + EXPIRES_AFTER);
    assert!(all.started.is_empty());
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    /// A step is a new guard, or a marker with its transaction version.
    #[test]
    fn guard_is_valid_until_a_marker_that_may_end_its_transaction(
        steps in prop::collection::vec((0i16..4, prop::option::of(0i8..3)), 1..40),
    ) {
        let (mut all, mut issued) = (Verifications::default(), Vec::new());
        for (epoch, marker) in steps {
            match marker {
                None => issued.push((epoch, guard(&mut all, &batch(epoch, 0), false), true)),
                Some(version) => {
                    all.end_transaction(&abort(epoch), version);
                    let ends_up_to = if version == 2 { epoch - 1 } else { epoch };
                    issued.iter_mut().for_each(|(epoch, _, is_valid)| *is_valid &= *epoch > ends_up_to);
                }
            }
            for (epoch, guard, is_valid) in &issued {
                prop_assert_eq!(all.check(&batch(*epoch, 0), *guard, LEADER, true).is_ok(), *is_valid);
            }
        }
    }
}

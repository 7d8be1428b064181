//! Tests of the sequence gate with clients that have several requests in flight, some of which are rejected.

use super::*;
use ::log::producers::{Admission, Draft, ProducerStateError, Producers};
use model::{LeaderEpoch, Timestamp};
use proptest::prelude::*;
use records::batch::BatchBuilder;
use std::collections::{BTreeSet, VecDeque};

const ID: ProducerId = ProducerId(7);

fn batch(sequence: i32) -> BatchHeader {
    let mut batch = BatchBuilder::produced().producer(ID, 0, sequence);
    batch.push(Timestamp(0), None, Some(b"value"));
    BatchHeader::parse(&batch.build()).unwrap()
}

/// Submits a batch to a leader with a complete history. The inner error is the gate's, and the outer one the
/// log's.
fn place(
    gate: &mut SequenceGate,
    log: &mut Draft<'_>,
    batch: (i32, Offset),
    now: Instant,
) -> Result<Result<Admission, ErrorCode>, ProducerStateError> {
    place_with(History::Complete, gate, log, batch, now)
}

fn place_with(
    history: History,
    gate: &mut SequenceGate,
    log: &mut Draft<'_>,
    (sequence, end): (i32, Offset),
    now: Instant,
) -> Result<Result<Admission, ErrorCode>, ProducerStateError> {
    let mut header = batch(sequence);
    header.assign_offset(end, LeaderEpoch(0));
    if let Err(code) = gate.check(&header, log.get(ID), history, now) {
        return Ok(Err(code));
    }
    let result = log.admit(&header)?;
    if result == Admission::Append {
        gate.appended(&header);
    }
    Ok(Ok(result))
}

#[test]
fn batch_after_a_rejected_one_gets_the_same_retriable_error() {
    let (table, mut gate) = (Producers::default(), SequenceGate::default());
    let mut log = table.draft();
    let mut place =
        |gate: &mut SequenceGate, sequence, now| place(gate, &mut log, (sequence, Offset(0)), now);
    let (start, full) = (Instant(0), ErrorCode::KafkaStorageError);
    gate.rejected(&batch(0), full, start);
    assert_eq!(
        place(&mut gate, 1, start),
        Ok(Err(full)),
        "it must not be accepted as the producer's first batch"
    );
    assert_eq!(place(&mut gate, 0, start), Ok(Ok(Admission::Append)));
    assert_eq!(place(&mut gate, 2, start), Ok(Err(full)), "batch 1 was rejected and must be retried first");
    assert_eq!(place(&mut gate, 1, start), Ok(Ok(Admission::Append)));
    assert_eq!(place(&mut gate, 2, start), Ok(Ok(Admission::Append)));
    assert!(gate.rejected.is_empty(), "all rejected batches have been retried");
    assert_eq!(
        place(&mut gate, 4, start),
        Err(ProducerStateError::OutOfOrder { found: 4, last: 2 }),
        "3 was never sent"
    );
}

#[test]
fn gate_stops_waiting_for_an_abandoned_batch() {
    let (table, mut gate) = (Producers::default(), SequenceGate::default());
    let mut log = table.draft();
    let mut place =
        |gate: &mut SequenceGate, sequence, now| place(gate, &mut log, (sequence, Offset(0)), now);
    let (start, short) = (Instant(0), ErrorCode::NotEnoughReplicas);
    assert_eq!(place(&mut gate, 0, start), Ok(Ok(Admission::Append)));
    for _ in 0..2 {
        gate.rejected(&batch(1), short, start);
        assert_eq!(
            [2, 3].map(|sequence| place(&mut gate, sequence, start)),
            [Ok(Err(short)), Ok(Err(short))]
        );
    }
    let gap = |found| Err(ProducerStateError::OutOfOrder { found, last: 0 });
    assert_eq!(place(&mut gate, 2, start), gap(2), "batch 2 was retried without batch 1");
    gate.rejected(&batch(1), short, start);
    assert_eq!(place(&mut gate, 2, start + CLIENT_TIMEOUT_MAX / 2), Ok(Err(short)));
    assert_eq!(place(&mut gate, 3, start + CLIENT_TIMEOUT_MAX), gap(3), "the rejected range has expired");
}

#[test]
fn new_leader_rejects_nonzero_first_sequence_during_grace_period() {
    let table = Producers::default();
    let now = Instant(5);
    for first in [1, i32::MAX / 2, i32::MAX / 2 + 1, i32::MAX - 1] {
        let mut gate = SequenceGate::new(LeaderEpoch(1), Offset(9), now);
        let mut log = table.draft();
        let mut place = |sequence, now| place(&mut gate, &mut log, (sequence, Offset(9)), now);
        let later = Ok(Err(ErrorCode::NotLeaderOrFollower));
        for _ in 0..3 {
            assert_eq!([place(first, now), place(after(first), now)], [later, later], "{first}");
        }
        // `first` has been rejected by then, so the batch after it is not accepted in its place.
        let nearly = now + (CLIENT_TIMEOUT_MAX - Duration::from_nanos(1));
        assert_eq!(
            [place(after(first), nearly), place(after(first), now + CLIENT_TIMEOUT_MAX)],
            [later, later]
        );
        assert_eq!(place(first, now + CLIENT_TIMEOUT_MAX), Ok(Ok(Admission::Append)));
        assert_eq!(place(after(first), now + CLIENT_TIMEOUT_MAX), Ok(Ok(Admission::Append)));
    }
}

#[test]
fn a_producer_that_may_have_been_forgotten_continues_with_the_retry_of_its_oldest_batch() {
    let (table, now) = (Producers::default(), Instant(5));
    let (retry, appended) = (Ok(Err(ErrorCode::NotLeaderOrFollower)), Ok(Ok(Admission::Append)));
    let cases: [&[(i32, _)]; 3] = [
        &[(7, retry), (8, retry), (7, appended), (8, appended)],
        // The old leader still had batch 6, so batch 7 must not be accepted as the first one.
        &[(7, retry), (6, retry), (7, retry), (7, retry), (6, appended), (7, appended)],
        &[(1, retry), (0, appended), (1, appended)],
    ];
    for case in cases {
        let (mut gate, mut log) = (SequenceGate::new(LeaderEpoch(1), Offset(9), now), table.draft());
        for (sequence, expected) in case {
            let placed = place_with(History::Partial, &mut gate, &mut log, (*sequence, Offset(9)), now);
            assert_eq!(placed, *expected, "{sequence} of {case:?}");
        }
    }
}

#[test]
fn number_of_tracked_producers_is_bounded() {
    let mut gate = SequenceGate::default();
    let of = |id| BatchHeader { producer_id: ProducerId(id), ..batch(0) };
    for id in 0..2 * PRODUCERS_MAX as i64 {
        gate.rejected(&of(id), ErrorCode::NotEnoughReplicas, Instant(0));
    }
    assert_eq!(gate.rejected.len(), PRODUCERS_MAX);
    gate.rejected(&of(-1), ErrorCode::NotEnoughReplicas, Instant(0) + CLIENT_TIMEOUT_MAX);
    assert_eq!(gate.rejected.len(), PRODUCERS_MAX, "a non-idempotent producer is not tracked");
    gate.rejected(&of(i64::MAX), ErrorCode::NotEnoughReplicas, Instant(0) + CLIENT_TIMEOUT_MAX);
    assert_eq!(gate.rejected.len(), 1, "expired ranges are removed");
}

proptest! {
    /// With any pattern of transient errors, the log gets each batch once and in order, and the client never
    /// gets an out-of-order error.
    #[test]
    fn retrying_producer_is_never_out_of_order(
        from in prop_oneof![Just(0), Just(i32::MAX - 7), 1..1000],
        is_new_leader in any::<bool>(),
        rejections in proptest::collection::vec(any::<bool>(), 0..60),
        delays in proptest::collection::vec(0..IN_FLIGHT_MAX, 0..60),
    ) {
        const BATCHES: i32 = 20;
        let (table, now) = (Producers::default(), Instant(0));
        let (mut gate, history) = match is_new_leader {
            true => (SequenceGate::new(LeaderEpoch(1), Offset(0), now), History::Partial),
            false => (SequenceGate::default(), History::Complete),
        };
        let (mut log, mut end) = (table.draft(), Offset(0));
        let (mut rejections, mut delays) = (rejections.into_iter(), delays.into_iter());
        let mut unsent: BTreeSet<i32> = (0..BATCHES).collect();
        let (mut requests, mut responses) = (VecDeque::new(), VecDeque::new());
        while !(unsent.is_empty() && requests.is_empty() && responses.is_empty()) {
            while requests.len() + responses.len() < IN_FLIGHT_MAX && let Some(next) = unsent.pop_first() {
                requests.push_back(next);
            }
            if let Some(at) = requests.pop_front() {
                let header = batch(from.wrapping_add(at) & i32::MAX);
                let response = if rejections.next().unwrap_or(false) {
                    gate.rejected(&header, ErrorCode::NotEnoughReplicas, now);
                    Err(ErrorCode::NotEnoughReplicas)
                } else {
                    place_with(history, &mut gate, &mut log, (header.base_sequence, end), now).unwrap()
                };
                if response == Ok(Admission::Append) {
                    prop_assert_eq!(end, Offset(at.into()), "a batch was appended out of order");
                    end = end.plus(1);
                }
                responses.push_back((at, response));
            }
            // The client receives the responses after a delay.
            while responses.len() > delays.next().unwrap_or(0) {
                let (at, response) = responses.pop_front().unwrap();
                if response.is_err() {
                    unsent.insert(at);
                }
            }
        }
        prop_assert_eq!(end, Offset(BATCHES.into()));
        prop_assert!(gate.rejected.is_empty());
    }
}

//! Tests of the sequence gate with clients that have several requests in flight, some of which are rejected.

use super::*;
use ::log::producers::{Admission, Draft, ProducerStateError, Producers};
use model::{LeaderEpoch, Offset, Timestamp};
use proptest::prelude::*;
use records::batch::BatchBuilder;
use std::collections::{BTreeSet, VecDeque};

const ID: ProducerId = ProducerId(7);

fn batch(sequence: i32) -> BatchHeader {
    let mut batch = BatchBuilder::produced().producer(ID, 0, sequence);
    batch.push(Timestamp(0), None, Some(b"value"));
    BatchHeader::parse(&batch.build()).unwrap()
}

/// Submits a batch to a leader. The inner error is the gate's, and the outer one the log's.
fn place(
    gate: &mut SequenceGate,
    log: &mut Draft<'_>,
    (sequence, end): (i32, Offset),
    now: Instant,
) -> Result<Result<Admission, ErrorCode>, ProducerStateError> {
    let mut header = batch(sequence);
    header.assign_offset(end, LeaderEpoch(0));
    if let Err(code) = gate.check(&header, log.get(ID), now) {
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
fn unknown_producer_starts_at_any_sequence() {
    let table = Producers::default();
    for first in [0, 1, i32::MAX / 2 + 1, i32::MAX] {
        let (mut gate, mut log) = (SequenceGate::default(), table.draft());
        for sequence in [first, after(first)] {
            let placed = place(&mut gate, &mut log, (sequence, Offset(9)), Instant(5));
            assert_eq!(placed, Ok(Ok(Admission::Append)), "{sequence}");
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
        rejections in proptest::collection::vec(any::<bool>(), 0..60),
        delays in proptest::collection::vec(0..IN_FLIGHT_MAX, 0..60),
    ) {
        const BATCHES: i32 = 20;
        let (table, now) = (Producers::default(), Instant(0));
        let mut gate = SequenceGate::default();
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
                    place(&mut gate, &mut log, (header.base_sequence, end), now).unwrap()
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

//! Tests of each validation rule for producer batches, following Kafka's `ProducerStateManager`.

use super::*;
use records::batch::{Attributes, BatchBuilder};
use records::control::{ControlRecord, EndTxnMarker};

const PRODUCER: ProducerId = ProducerId(7);

/// A producer table and a log end offset.
#[derive(Default)]
struct Partition {
    table: Producers,
    end: i64,
}

/// A batch header with this producer epoch, first sequence number and record count.
fn batch(epoch: i16, first: i32, records: i32) -> BatchHeader {
    let mut builder = BatchBuilder::produced().producer(PRODUCER, epoch, first);
    builder.push(Timestamp(100), None, None);
    let mut header = BatchHeader::parse(&builder.build()).expect("just built");
    header.record_count = records;
    header.last_offset_delta = records - 1;
    header
}

fn transactional(mut header: BatchHeader) -> BatchHeader {
    header.attributes = header.attributes.with_transactional(true);
    header
}

impl Partition {
    fn assign_offset(&mut self, mut header: BatchHeader) -> BatchHeader {
        header.base_offset = Offset(self.end);
        header.max_timestamp = Timestamp(1000 + self.end);
        self.end = header.next_offset().0;
        header
    }

    /// Validates and appends a batch, as a leader does.
    fn send(&mut self, header: BatchHeader) -> Result<Admission, ProducerStateError> {
        let before = self.end;
        let placed = self.assign_offset(header);
        let admission = self.table.draft().admit(&placed);
        match admission {
            Ok(Admission::Append) => self.table.apply(&placed, None),
            _ => self.end = before,
        }
        admission
    }

    /// Appends a batch without validation, as a follower does.
    fn copy(&mut self, header: BatchHeader) {
        let placed = self.assign_offset(header);
        self.table.apply(&placed, None);
    }

    fn mark(&mut self, epoch: i16, coordinator_epoch: i32) {
        let mut header = self.assign_offset(batch(epoch, -1, 1));
        header.attributes = Attributes::default().with_control(true).with_transactional(true);
        let timestamp = header.max_timestamp;
        self.table.apply(&header, Some(Marker { coordinator_epoch, timestamp, aborts: false }));
    }

    fn producer(&self) -> &Producer {
        self.table.get(PRODUCER).expect("known")
    }
}

fn out_of_order(found: i32, last: i32) -> Result<Admission, ProducerStateError> {
    Err(ProducerStateError::OutOfOrder { found, last })
}

#[test]
fn sequence_gap_is_rejected() {
    let mut log = Partition::default();
    assert_eq!(log.send(batch(0, 0, 1)), Ok(Admission::Append));
    assert_eq!(log.send(batch(0, 2, 1)), out_of_order(2, 0));
    assert_eq!(log.send(batch(0, 1, 3)), Ok(Admission::Append));
    assert_eq!(log.send(batch(0, 5, 1)), out_of_order(5, 3));
    assert_eq!(log.send(batch(0, 4, 1)), Ok(Admission::Append));
    assert_eq!((log.end, log.producer().last_sequence()), (5, 4));
}

#[test]
fn retry_is_duplicate_within_last_five_batches_and_out_of_order_before_them() {
    let mut log = Partition::default();
    for first in [0, 2, 4, 6, 8, 10] {
        assert_eq!(log.send(batch(3, first, 2)), Ok(Admission::Append));
    }
    for first in [2, 4, 6, 8, 10] {
        let Ok(Admission::Duplicate(kept)) = log.send(batch(3, first, 2)) else { panic!("{first} is new") };
        assert_eq!((kept.first_offset(), kept.last_offset), (Offset(first.into()), Offset(first as i64 + 1)));
        assert_eq!(
            kept.timestamp,
            Timestamp(1000 + i64::from(first)),
            "the timestamp of the original append"
        );
    }
    assert_eq!(log.end, 12);
    assert_eq!(log.send(batch(3, 0, 2)), out_of_order(0, 11), "the sixth-last batch");
    for (first, records) in [(2, 1), (3, 1), (2, 4), (10, 3), (0, 3), (i32::MAX, 1), (-1, 1)] {
        assert_eq!(log.send(batch(3, first, records)), out_of_order(first, 11), "not the same batch");
    }
    assert_eq!(log.send(batch(4, 2, 2)), out_of_order(2, -1), "the same sequences of another epoch");
}

#[test]
fn restarted_sequence_is_out_of_order_until_the_next_epoch() {
    let mut log = Partition::default();
    for first in 0..100 {
        assert_eq!(log.send(batch(0, first, 1)), Ok(Admission::Append));
    }
    assert_eq!(log.send(batch(0, 0, 1)), out_of_order(0, 99));
    assert_eq!(log.send(batch(1, 0, 1)), Ok(Admission::Append));
}

#[test]
fn sequences_wrap_from_the_highest_to_zero() {
    let mut log = Partition::default();
    log.copy(batch(0, i32::MAX - 9, 10));
    assert_eq!(log.producer().last_sequence(), i32::MAX);
    assert_eq!(log.send(batch(0, 1, 1)), out_of_order(1, i32::MAX));
    assert_eq!(log.send(batch(0, 0, 1)), Ok(Admission::Append));

    let mut log = Partition::default();
    log.copy(batch(0, i32::MAX - 1, 4));
    let kept = log.producer().batches()[0];
    assert_eq!(
        (kept.first_sequence(), kept.last_sequence, kept.first_offset()),
        (i32::MAX - 1, 1, Offset(0))
    );
    assert_eq!(log.send(batch(0, i32::MAX - 1, 4)), Ok(Admission::Duplicate(kept)));
    assert_eq!(log.send(batch(0, 2, 1)), Ok(Admission::Append));
}

#[test]
fn unknown_producer_may_start_at_any_sequence() {
    // KIP-360: the producer's earlier records may have been deleted.
    let mut log = Partition::default();
    assert_eq!(log.send(batch(5, 77, 2)), Ok(Admission::Append));
    assert_eq!(log.send(batch(5, 0, 1)), out_of_order(0, 78));
    assert_eq!(log.send(batch(5, 79, 1)), Ok(Admission::Append));
}

#[test]
fn new_epoch_starts_at_sequence_zero_and_fences_old_epoch() {
    let mut log = Partition::default();
    log.copy(batch(1, 0, 3));
    assert_eq!(log.send(batch(2, 3, 1)), out_of_order(3, -1));
    assert_eq!(log.send(batch(0, 0, 1)), Err(ProducerStateError::StaleEpoch { found: 0, known: 1 }));
    assert_eq!(log.send(batch(2, 0, 1)), Ok(Admission::Append));
    assert_eq!(log.producer().batches().len(), 1);
    assert_eq!(
        log.send(batch(1, 0, 3)),
        Err(ProducerStateError::StaleEpoch { found: 1, known: 2 }),
        "a retry from the old epoch is not a duplicate"
    );
    assert_eq!(log.send(batch(i16::MAX, 0, 1)), Ok(Admission::Append));
}

#[test]
fn follower_applies_batches_without_validation() {
    let mut log = Partition::default();
    log.copy(batch(4, 0, 1));
    log.copy(batch(4, 9, 1));
    assert_eq!(log.producer().last_sequence(), 9);
    log.copy(batch(2, 5, 1));
    assert_eq!((log.producer().epoch(), log.producer().batches().len()), (2, 1));
}

#[test]
fn draft_validates_against_earlier_batches_and_is_discarded_on_drop() {
    let mut log = Partition::default();
    log.copy(batch(0, 0, 1));
    let mut draft = log.table.draft();
    let (mut second, mut third) = (batch(0, 1, 1), batch(0, 2, 1));
    (second.base_offset, third.base_offset) = (Offset(1), Offset(2));
    assert_eq!(draft.admit(&third), out_of_order(2, 0));
    assert_eq!(draft.admit(&second), Ok(Admission::Append));
    assert_eq!(draft.admit(&third), Ok(Admission::Append));
    assert!(matches!(draft.admit(&second), Ok(Admission::Duplicate(kept)) if kept.last_offset == Offset(1)));
    let next_epoch = batch(1, 0, 1);
    assert_eq!(draft.admit(&next_epoch), Ok(Admission::Append));
    assert_eq!(draft.admit(&batch(0, 3, 1)), Err(ProducerStateError::StaleEpoch { found: 0, known: 1 }));
    drop(draft);
    assert_eq!(log.producer().last_sequence(), 0);
    assert_eq!(log.send(batch(0, 1, 1)), Ok(Admission::Append));
}

#[test]
fn batch_without_producer_id_does_not_change_table() {
    let mut table = Producers::default();
    let mut builder = BatchBuilder::produced();
    builder.push(Timestamp(1), None, None);
    let header = BatchHeader::parse(&builder.build()).expect("just built");
    assert_eq!(table.draft().admit(&header), Ok(Admission::Append));
    assert_eq!(table.draft().admit(&header), Ok(Admission::Append));
    table.apply(&header, None);
    assert!(table.is_empty() && table.is_valid_at(Offset::ZERO));
}

#[test]
fn transactional_batch_requires_open_transaction() {
    let mut log = Partition::default();
    assert_eq!(log.send(transactional(batch(0, 0, 1))), Err(ProducerStateError::NoTransaction));
    log.copy(transactional(batch(0, 0, 1)));
    assert_eq!(log.producer().transaction(), Some(Offset(0)));
    assert_eq!(log.send(batch(0, 1, 1)), Err(ProducerStateError::InTransaction));
    assert_eq!(
        log.send(transactional(batch(0, 1, 1))),
        Ok(Admission::Append),
        "another broker began the transaction"
    );
    assert_eq!(log.send(transactional(batch(1, 0, 1))), Err(ProducerStateError::NoTransaction));
    assert_eq!(log.producer().transaction(), Some(Offset(0)), "its first offset stays");
    log.mark(0, 12);
    let producer = log.producer();
    assert_eq!((producer.transaction(), producer.coordinator_epoch, producer.last_sequence()), (None, 12, 1));
    assert_eq!(
        log.send(batch(0, 2, 1)),
        Ok(Admission::Append),
        "sequences continue after a marker of the same epoch"
    );
}

#[test]
fn a_marker_of_a_later_epoch_fences_the_producer() {
    let mut log = Partition::default();
    log.copy(batch(0, 0, 1));
    log.mark(1, 0);
    assert_eq!(log.producer().batches(), []);
    assert_eq!(log.send(batch(0, 1, 1)), Err(ProducerStateError::StaleEpoch { found: 0, known: 1 }));
    assert_eq!(log.send(batch(1, 1, 1)), out_of_order(1, -1));
    assert_eq!(log.send(batch(1, 0, 1)), Ok(Admission::Append));
}

#[test]
fn markers_are_read_from_their_batch() {
    let marker = ControlRecord::Abort(EndTxnMarker { coordinator_epoch: 31 });
    let mut builder = BatchBuilder::produced().control().transactional().producer(PRODUCER, 2, -1);
    builder.push(Timestamp(55), Some(&marker.key()), Some(&marker.value().expect("short")));
    let bytes = builder.build();
    let header = BatchHeader::parse(&bytes).expect("just built");
    assert!(Marker::is_in(&header));
    let read = Marker::read(&bytes).expect("a marker");
    assert_eq!(read, Marker { coordinator_epoch: 31, timestamp: Timestamp(55), aborts: true });
    let mut table = Producers::default();
    table.apply(&header, Some(read));
    assert_eq!(table.get(PRODUCER).map(Producer::epoch), Some(2));
    // The cleaner can remove the record and keep the batch header.
    assert_eq!(Marker::read(&bytes.slice(..61)), None);
    let mut empty = Producers::default();
    empty.apply(&header, None);
    assert!(empty.is_empty());
}

#[test]
fn idle_producer_expires_unless_active_since_last_check() {
    let mut log = Partition::default();
    log.copy(batch(0, 0, 1));
    let written = 1000;
    assert_eq!(
        log.table.expire(Timestamp(written + 999), 500),
        0,
        "recently active, regardless of the clock"
    );
    assert_eq!(log.table.expire(Timestamp(written + 499), 500), 0, "not idle for long enough");
    assert_eq!(log.table.expire(Timestamp(written + 500), 500), 1);
    assert!(log.table.is_empty());
    assert_eq!(log.send(batch(0, 9, 1)), Ok(Admission::Append), "unknown again");
    assert_eq!(log.table.expire(Timestamp(i64::MAX), 500), 0);
    assert_eq!(log.send(batch(0, 10, 1)), Ok(Admission::Append));
    assert_eq!(log.table.expire(Timestamp(i64::MAX), 500), 0);
    log.copy(transactional(batch(0, 11, 1)));
    for _ in 0..3 {
        assert_eq!(log.table.expire(Timestamp(i64::MAX), 500), 0, "in a transaction");
    }
}

#[test]
fn eviction_removes_least_recent_producers_first() {
    let mut log = Partition::default();
    for id in 0..30 {
        let mut header = log.assign_offset(batch(0, 0, 1));
        header.producer_id = ProducerId((id * 7) % 30);
        if id == 0 {
            header.attributes = header.attributes.with_transactional(true);
        }
        log.table.apply(&header, None);
        log.table.evict_if_over(20);
        assert!(log.table.len() <= 20);
    }
    let left: Vec<i64> = log.table.iter().map(|(_, producer)| producer.last_offset().0).collect();
    assert!(left.contains(&0), "a producer with an open transaction is kept");
    let mut others: Vec<i64> = left.into_iter().filter(|offset| *offset > 0).collect();
    others.sort_unstable();
    assert_eq!(others.first(), Some(&(30 - others.len() as i64)), "the latest are left, without a gap");
}

fn commit(producer_epoch: i16, coordinator_epoch: i32) -> TransactionMarker {
    TransactionMarker { producer_id: PRODUCER, producer_epoch, coordinator_epoch, committed: true }
}

#[test]
fn marker_of_version_2_needs_a_higher_epoch_than_the_open_transaction() {
    let mut log = Partition::default();
    log.copy(transactional(batch(5, 0, 1)));
    let admit = |log: &Partition, epoch, version| log.table.draft().admit_marker(&commit(epoch, 0), version);
    let stale = |found, known| Err(MarkerError::ProducerEpoch { found, known });
    assert_eq!([4, 5, 6].map(|epoch| admit(&log, epoch, 1)), [stale(4, 5), Ok(()), Ok(())]);
    assert_eq!([4, 5, 6].map(|epoch| admit(&log, epoch, 2)), [stale(4, 5), stale(5, 5), Ok(())]);
    log.mark(6, 0);
    assert_eq!([5, 6].map(|epoch| admit(&log, epoch, 2)), [stale(5, 6), Ok(())], "a retry succeeds");
    log.copy(transactional(batch(i16::MAX, 0, 1)));
    assert_eq!(admit(&log, i16::MAX, 2), Ok(()), "there is no higher epoch");
}

#[test]
fn marker_of_an_earlier_coordinator_is_rejected() {
    let log = Partition::default();
    let mut draft = log.table.draft();
    assert_eq!(draft.admit_marker(&commit(0, 3), 1), Ok(()));
    assert_eq!(
        draft.admit_marker(&commit(1, 2), 1),
        Err(MarkerError::CoordinatorEpoch { found: 2, known: 3 })
    );
    assert_eq!(draft.admit_marker(&commit(0, 3), 1), Ok(()), "the rejected marker has not raised the epoch");
}

#[test]
fn marker_in_a_draft_ends_the_transaction_for_the_next_batch() {
    let log = Partition::default();
    let mut draft = log.table.draft();
    assert_eq!(
        draft.admit_from(AppendOrigin::Client, &transactional(batch(0, 0, 1)), true),
        Ok(Admission::Append)
    );
    assert_eq!(draft.admit(&transactional(batch(0, 1, 1))), Ok(Admission::Append));
    draft.admit_marker(&commit(0, 0), 1).unwrap();
    assert_eq!(draft.admit(&transactional(batch(0, 2, 1))), Err(ProducerStateError::NoTransaction));
}

#[test]
fn batches_of_a_coordinator_are_checked_by_epoch_and_not_by_sequence() {
    let log = Partition::default();
    let mut draft = log.table.draft();
    let mut admit = |epoch, may_begin| {
        draft.admit_from(AppendOrigin::Coordinator, &transactional(batch(epoch, 0, 1)), may_begin)
    };
    assert_eq!(admit(1, false), Err(ProducerStateError::NoTransaction));
    assert_eq!([admit(1, true), admit(1, false)], [Ok(Admission::Append); 2]);
    assert_eq!(admit(0, true), Err(ProducerStateError::StaleEpoch { found: 0, known: 1 }));
}

#[test]
fn no_open_transaction_is_evicted_even_above_the_limit() {
    let mut log = Partition::default();
    for id in 0..30 {
        log.copy(BatchHeader { producer_id: ProducerId(id), ..transactional(batch(0, 0, 1)) });
        log.table.evict_if_over(20);
    }
    assert_eq!((log.table.len(), log.table.open_transactions()), (30, 30));
}

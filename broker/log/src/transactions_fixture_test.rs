//! Transactional batches for tests, and what a `read_committed` consumer gets from them.

use crate::{AppendBatch, Log};
use bytes::Bytes;
use memory_disk::{MemoryDisk, finish};
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};
use records::batch::{BatchBuilder, BatchHeader, split};
use records::control::TransactionMarker;
use std::collections::BTreeSet;

/// One batch of a producer.
#[derive(Clone, Copy)]
pub(crate) enum Step {
    /// A record with the producer's ID as its key.
    Write(i64),
    Commit(i64),
    Abort(i64),
}

/// A marker at an offset.
fn marker(at: Offset, leader_epoch: LeaderEpoch, (id, epoch): (i64, i16), committed: bool) -> Bytes {
    let marker = TransactionMarker {
        producer_id: ProducerId(id),
        producer_epoch: epoch,
        coordinator_epoch: 0,
        committed,
    };
    let batch = marker.batch(Timestamp(1));
    let mut header = BatchHeader::parse(&batch).unwrap();
    header.assign_offset(at, leader_epoch);
    let (head, rest) = header.pieces(&batch);
    [head, rest].concat().into()
}

pub(crate) fn batch(at: Offset, step: Step) -> AppendBatch {
    let epoch = LeaderEpoch(1);
    let batch = match step {
        Step::Write(id) => {
            let builder = BatchBuilder::new(at, epoch).transactional();
            let mut builder = builder.producer(ProducerId(id), 0, at.0 as i32);
            builder.push(Timestamp(1), Some(&id.to_be_bytes()), Some(&[0; 100]));
            builder.build()
        }
        Step::Commit(id) => marker(at, epoch, (id, 0), true),
        Step::Abort(id) => marker(at, epoch, (id, 0), false),
    };
    AppendBatch::whole(BatchHeader::parse(&batch).unwrap(), batch)
}

pub(crate) fn append(log: &mut Log<MemoryDisk>, steps: &[Step]) {
    for step in steps {
        finish(log.append(&[batch(log.end().0, *step)])).unwrap();
    }
}

/// The producer ID and first offset of each aborted transaction that a fetch of these offsets lists.
pub(crate) fn listed(log: &Log<MemoryDisk>, from: i64, below: i64) -> Vec<(i64, i64)> {
    let aborted = log.aborted_transactions();
    aborted.overlapping(Offset(from), Offset(below)).map(|entry| (entry.producer.0, entry.first.0)).collect()
}

/// Reads the whole log in fetches of `fetch_bytes` as the Java consumer does. Returns the base offset of each
/// data batch, and whether the consumer skips it as aborted.
pub(crate) fn consume(log: &Log<MemoryDisk>, fetch_bytes: usize) -> Vec<(Offset, bool)> {
    let (mut from, mut read) = (log.start(), Vec::new());
    while from < log.end().0 {
        let fetched = finish(log.slice(from, log.end().0, fetch_bytes, true).read()).unwrap();
        let parse = |batch: Bytes| (BatchHeader::parse(&batch).unwrap(), batch);
        let batches: Vec<_> = split(fetched).map(|batch| parse(batch.unwrap())).collect();
        let to = batches.last().expect("a batch below the log end").0.next_offset();
        let (mut listed, mut aborted) = (listed(log, from.0, to.0), BTreeSet::new());
        for (header, batch) in batches {
            let begun = listed.extract_if(.., |(_, first)| *first <= header.last_offset().0);
            aborted.extend(begun.map(|(id, _)| ProducerId(id)));
            if TransactionMarker::read(&header, &batch).is_some_and(|marker| !marker.committed) {
                aborted.remove(&header.producer_id);
            } else if !header.is_control() && header.record_count > 0 {
                read.push((
                    header.base_offset,
                    header.is_transactional() && aborted.contains(&header.producer_id),
                ));
            }
        }
        from = to;
    }
    read
}

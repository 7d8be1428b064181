//! Aborted transactions through restarts, crashes and truncation.

use super::*;
use crate::memory_disk::{MemoryDisk, finish, run};
use crate::recovery_tests::{TestLog, open, point, sync};
use crate::{AppendBatch, Recovery};
use model::{LeaderEpoch, Timestamp};
use records::batch::BatchBuilder;
use records::control::EndTxnMarker;

#[derive(Clone, Copy)]
enum Step {
    Write(i64),
    Commit(i64),
    Abort(i64),
}
use Step::{Abort, Commit, Write};

/// Producer 1 aborts 0..=3 and commits 5..=6; producer 2 aborts 1..=4 and 7..=8.
const HISTORY: [Step; 9] =
    [Write(1), Write(2), Write(1), Abort(1), Abort(2), Write(1), Commit(1), Write(2), Abort(2)];
const ABORTED: [(i64, i64); 3] = [(1, 0), (2, 1), (2, 7)];

fn batch(at: Offset, step: Step) -> AppendBatch {
    let (Write(producer) | Commit(producer) | Abort(producer)) = step;
    let builder = BatchBuilder::new(at, LeaderEpoch(1)).transactional();
    let marker = EndTxnMarker::default();
    let control = match step {
        Write(_) => None,
        Commit(_) => Some(ControlRecord::Commit(marker)),
        Abort(_) => Some(ControlRecord::Abort(marker)),
    };
    let mut builder =
        builder.producer(ProducerId(producer), 0, if control.is_some() { -1 } else { at.0 as i32 });
    match control {
        None => builder.push(Timestamp(1), None, Some(&[0; 100])),
        Some(control) => {
            builder = builder.control();
            builder.push(Timestamp(1), Some(&control.key()), Some(&control.value().unwrap()));
        }
    }
    let batch = builder.build();
    AppendBatch::whole(BatchHeader::parse(&batch).unwrap(), batch)
}

fn append(log: &mut TestLog, steps: &[Step]) {
    for step in steps {
        let batch = batch(log.end().0, *step);
        finish(log.append(&[batch])).unwrap();
    }
}

fn written() -> (MemoryDisk, TestLog) {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, &HISTORY);
    sync(&disk, &mut log);
    (disk, log)
}

/// The producer ID and first offset of each aborted transaction that a fetch of these offsets lists.
fn listed(log: &TestLog, from: i64, below: i64) -> Vec<(i64, i64)> {
    let aborted = log.aborted_transactions();
    aborted.overlapping(Offset(from), Offset(below)).map(|entry| (entry.producer.0, entry.first.0)).collect()
}

#[test]
fn every_range_lists_exactly_the_aborted_transactions_that_overlap_it() {
    let (_, log) = written();
    for from in 0..9 {
        for below in from + 1..10 {
            let overlaps =
                |(entry, marker): ((i64, i64), i64)| (entry.1 < below && marker >= from).then_some(entry);
            let expected: Vec<_> = ABORTED.into_iter().zip([3, 4, 8]).filter_map(overlaps).collect();
            assert_eq!(listed(&log, from, below), expected, "{from}..{below}");
        }
    }
}

#[test]
fn entry_has_the_layout_of_kafka() {
    let entry = AbortedTransaction {
        producer: ProducerId(1),
        first: Offset(2),
        marker: Offset(3),
        last_stable: Offset(4),
    };
    let expected = [&[0, 0][..], &[1i64, 2, 3, 4].map(i64::to_be_bytes).concat()].concat();
    assert_eq!(encode(&[entry]), expected);
    assert_eq!(decode(&expected), entry);
}

#[test]
fn aborted_transactions_survive_a_power_loss_at_every_step_of_a_close() {
    for operations in 0.. {
        let (disk, log) = written();
        disk.stop_after(Some(operations));
        let closed = run(log.close()).is_some();
        disk.stop_after(None);
        disk.power_loss(operations);
        let log = open(&disk, Recovery { clean: closed, ..point(9) });
        assert_eq!(listed(&log, 0, 9), ABORTED, "after {operations} operations");
        if closed {
            break;
        }
    }
}

#[test]
fn truncated_abort_does_not_hide_a_commit_at_the_same_offset() {
    let (disk, log) = written();
    finish(log.close()).unwrap();
    let mut log = open(&disk, Recovery { clean: true, ..point(9) });
    finish(log.truncate(Offset(8))).unwrap();
    append(&mut log, &[Commit(2)]);
    sync(&disk, &mut log);
    assert_eq!(listed(&log, 0, 9), ABORTED[..2]);
    drop(log);
    assert_eq!(listed(&open(&disk, point(8)), 0, 9), ABORTED[..2]);
}

#[test]
fn log_that_starts_over_has_no_aborted_transactions() {
    let (disk, log) = written();
    finish(log.close()).unwrap();
    let mut log = open(&disk, Recovery { clean: true, ..point(9) });
    finish(log.reset_to(Offset(0))).unwrap();
    assert_eq!(listed(&log, 0, 9), []);
    assert!(!disk.paths().iter().any(|path| path.ends_with(".txnindex")), "{:?}", disk.paths());
}

//! Compaction of logs with transactions, over several cleanings.

use crate::cleaner::fixture::clean;
use crate::recovery_tests::{TestLog, config, open, point, sync};
use crate::transactions_fixture::Step::{self, Abort, Commit, Write};
use crate::transactions_fixture::{append, consume, listed};
use crate::{LogConfig, Recovery};
use memory_disk::{MemoryDisk, finish};
use model::Offset;
use records::batch::{BatchHeader, split};

/// A log with one sealed segment for each list. Its segments are too small to be merged.
fn log_of(segments: &[&[Step]]) -> (MemoryDisk, TestLog) {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    for steps in segments {
        append(&mut log, steps);
        finish(log.roll()).unwrap();
    }
    sync(&disk, &mut log);
    log.set_config(LogConfig { segment_bytes: 1, ..config() });
    (disk, log)
}

/// Adds a dirty segment with a marker of another producer, and cleans at time `now`.
fn clean_again(log: &mut TestLog, now: i64) {
    append(log, &[Commit(9)]);
    finish(log.roll()).unwrap();
    clean(log, now, 10).unwrap();
}

/// The offsets below `end` that have a record or a marker.
fn remaining(log: &TestLog, end: i64) -> Vec<i64> {
    let (mut from, mut offsets) = (log.start(), Vec::new());
    while from.0 < end {
        for batch in split(finish(log.slice(from, Offset(end), 1, true).read()).unwrap()) {
            let header = BatchHeader::parse(&batch.unwrap()).unwrap();
            offsets.extend((header.record_count > 0).then_some(header.base_offset.0));
            from = header.next_offset();
        }
    }
    offsets
}

#[test]
fn committed_record_supersedes_and_aborted_record_does_not() {
    let (_, mut log) = log_of(&[&[Write(1), Commit(1), Write(1), Commit(1), Write(1)], &[Abort(1)]]);
    clean(&mut log, 0, 10).unwrap();
    assert_eq!(remaining(&log, 6), [1, 2, 3, 5]);
}

#[test]
fn cleaning_stops_at_the_last_stable_offset() {
    let (_, mut log) = log_of(&[&[Write(1), Commit(1)], &[Write(1)], &[Write(2), Commit(2)], &[Commit(1)]]);
    assert_eq!(log.dirty(Offset(5)).unwrap().up_to(), Offset(2), "the marker is above the high watermark");
    assert_eq!(log.dirty(Offset(6)).unwrap().up_to(), Offset(6));
    finish(log.truncate(Offset(5))).unwrap();
    assert!(log.begin_cleaning(Offset(5)).is_none(), "the transaction is open again");
}

#[test]
fn marker_in_a_later_group_stays_while_its_transaction_has_records() {
    let (_, mut log) = log_of(&[&[Write(1)], &[Commit(1), Write(2), Commit(2)]]);
    (0..4).for_each(|round| clean_again(&mut log, round * 100));
    assert_eq!(remaining(&log, 4), [0, 1, 2, 3]);
}

/// Producer 1 aborts a transaction that is open in the snapshot at offset 3, and commits the next one.
const ABORT_THEN_COMMIT: [&[Step]; 2] = [&[Write(2), Write(1), Commit(2)], &[Abort(1), Write(1), Commit(1)]];

#[test]
fn aborted_transaction_loses_its_records_then_its_entry_then_its_marker() {
    let (_, mut log) = log_of(&ABORT_THEN_COMMIT);
    let mut after_cleaning = |now| {
        clean_again(&mut log, now);
        assert_eq!(consume(&log, 1 << 20), [(Offset(0), false), (Offset(4), false)]);
        (remaining(&log, 6), listed(&log, 0, 6))
    };
    assert_eq!(after_cleaning(0), (vec![0, 2, 3, 4, 5], vec![(1, 1)]));
    assert_eq!(after_cleaning(0), (vec![0, 2, 3, 4, 5], vec![]));
    assert_eq!(after_cleaning(9), (vec![0, 2, 3, 4, 5], vec![]), "before the delete horizon");
    assert_eq!(after_cleaning(10), (vec![0, 2, 4, 5], vec![]));
}

#[test]
fn marker_stays_while_a_file_has_its_entry() {
    let (disk, mut log) = log_of(&ABORT_THEN_COMMIT);
    clean_again(&mut log, 0);
    // Two cleanings without a roll between them: an open transaction limits the first one.
    for steps in [&[Commit(9)][..], &[Write(3)]] {
        append(&mut log, steps);
        finish(log.roll()).unwrap();
    }
    clean(&mut log, 0, 10).unwrap();
    append(&mut log, &[Commit(3)]);
    clean(&mut log, 100, 10).unwrap();
    disk.power_loss(0);
    // Kafka and earlier releases remove the segment list, from which a start would correct the entries.
    disk.delete("t-0/segment-list.deleted");
    let log = open(&disk, point(log.end().0.0));
    assert_eq!((remaining(&log, 6), listed(&log, 0, 6)), (vec![0, 2, 3, 4, 5], vec![(1, 1)]));
}

#[test]
fn no_snapshot_keeps_a_transaction_open_whose_marker_was_removed() {
    let (disk, mut log) = log_of(&[&[Write(2), Write(1), Commit(2)], &[Abort(1), Write(2), Commit(2)]]);
    for _ in 0..2 {
        log.expire_producers(model::Timestamp(i64::MAX), 0);
    }
    (0..3).for_each(|round| clean_again(&mut log, round * 100));
    // The empty batch at offset 0 starts the leader epoch, so it stays, and with it the marker at offset 2.
    assert_eq!(remaining(&log, 6), [2, 4, 5]);
    let recovery_point = finish(log.close()).unwrap();
    let later = |path: &String| path.ends_with(".snapshot") && *path > format!("t-0/{:020}", 4);
    disk.paths().into_iter().filter(later).for_each(|path| disk.delete(path));
    let log = open(&disk, Recovery { recovery_point, ..Recovery::default() });
    assert_eq!(log.producers().open_transactions(), 0);
}

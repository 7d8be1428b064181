//! The last stable offset through restarts, truncation and deletion.

use crate::Recovery;
use crate::recovery_tests::{TestLog, open, point, sync};
use crate::transactions_fixture::Step::{Abort, Commit, Write};
use crate::transactions_fixture::append;
use memory_disk::{MemoryDisk, finish};
use model::{Offset, Timestamp};

/// The example in the header of `stable.rs`.
fn example() -> (MemoryDisk, TestLog) {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, &[Write(1), Write(2), Write(1), Commit(1), Write(3), Abort(2)]);
    sync(&disk, &mut log);
    (disk, log)
}

/// The last stable offset for each high watermark from `from` to the log end.
fn stable_from(log: &TestLog, from: i64) -> Vec<i64> {
    (from..=log.end().0.0).map(|high_watermark| log.last_stable_offset(Offset(high_watermark)).0).collect()
}

#[test]
fn transaction_is_stable_only_when_its_marker_is_below_the_high_watermark() {
    let (_, mut log) = example();
    assert_eq!(stable_from(&log, 0), [0, 0, 0, 0, 1, 1, 4]);
    log.forget_unstable(Offset(4));
    assert_eq!(stable_from(&log, 4), [1, 1, 4]);
    append(&mut log, &[Commit(3), Commit(3)]);
    assert_eq!(stable_from(&log, 6), [4, 7, 8]);
}

#[test]
fn markers_between_the_high_watermark_and_the_snapshot_stay_unstable_after_a_restart() {
    let (disk, log) = example();
    finish(log.close()).unwrap();
    let mut log = open(&disk, Recovery { clean: true, ..point(6) });
    finish(log.restore_unstable(Offset(3))).unwrap();
    assert_eq!(stable_from(&log, 3), [0, 1, 1, 4]);
}

#[test]
fn truncated_marker_opens_its_transaction_again() {
    let (_, mut log) = example();
    log.forget_unstable(Offset(6));
    finish(log.truncate(Offset(3))).unwrap();
    assert_eq!((stable_from(&log, 3), log.producers().open_transactions()), (vec![0], 2));
    append(&mut log, &[Abort(2), Abort(1)]);
    assert_eq!(stable_from(&log, 3), [0, 0, 5]);
}

#[test]
fn open_transaction_outlives_its_deleted_records_and_producer_expiry() {
    let (disk, mut log) = example();
    finish(log.roll()).unwrap();
    append(&mut log, &[Write(1), Commit(1)]);
    sync(&disk, &mut log);
    finish(log.advance_start(Offset(6))).unwrap();
    for _ in 0..2 {
        log.expire_producers(Timestamp(i64::MAX), 0);
    }
    assert_eq!((log.producers().len(), stable_from(&log, 8)), (1, vec![6]));
    let mut log = open(&disk, Recovery { log_start: Offset(6), ..point(8) });
    append(&mut log, &[Abort(3)]);
    assert_eq!(stable_from(&log, 8), [6, 9]);
}

#[test]
fn transaction_whose_marker_was_deleted_after_the_last_snapshot_is_not_open() {
    let (disk, mut log) = example();
    finish(log.roll()).unwrap();
    append(&mut log, &[Commit(3), Write(1), Commit(1)]);
    sync(&disk, &mut log);
    // Recovery starts a segment at offset 7, without a snapshot.
    let mut log = open(&disk, point(7));
    finish(log.advance_start(Offset(7))).unwrap();
    let log = open(&disk, Recovery { log_start: Offset(7), ..point(9) });
    assert_eq!((log.producers().open_transactions(), stable_from(&log, 9)), (0, vec![9]));
}

#[test]
fn stable_offset_never_falls_if_only_the_latest_snapshot_has_the_start_of_a_transaction() {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, &[Write(1)]);
    finish(log.roll()).unwrap();
    append(&mut log, &[Commit(3), Write(2), Commit(2), Write(1)]);
    sync(&disk, &mut log);
    finish(log.advance_start(Offset(1))).unwrap();
    let snapshot = log.dir().join("00000000000000000001.snapshot");
    finish(log.close()).unwrap();
    assert!(disk.content(&snapshot).is_some());
    disk.delete(&snapshot);

    let mut log = open(&disk, Recovery { clean: true, log_start: Offset(1), ..point(5) });
    // This replay takes the transaction of producer 2 for the oldest.
    finish(log.restore_unstable(Offset(2))).unwrap();
    assert_eq!(stable_from(&log, 2), [1, 1, 1, 1]);
    append(&mut log, &[Commit(1)]);
    assert_eq!(stable_from(&log, 2), [1, 1, 1, 1, 6]);
}

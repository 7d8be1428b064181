//! Tests of advancing the log start offset, with crashes at each disk operation and with concurrent readers.

use crate::recovery_tests::{TestLog, append, batch, check_records, config, open, point, sync};
use crate::{Defect, Log, ReadError, Recovery};
use bytes::Bytes;
use memory_disk::{MemoryDisk, finish, run};
use model::{LeaderEpoch, Offset};
use std::path::PathBuf;

/// Eleven batches of one record in segments of three, nine of them synced.
fn written() -> (MemoryDisk, TestLog) {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, 9);
    sync(&disk, &mut log);
    append(&mut log, 2);
    (disk, log)
}

fn with_start(log_start: i64, recovery_point: i64) -> Recovery {
    Recovery { log_start: Offset(log_start), ..point(recovery_point) }
}

#[test]
fn only_segments_entirely_below_log_start_are_deleted() {
    let (disk, mut log) = written();
    for (to, first, epochs) in [(2, 0, 3), (3, 3, 3), (5, 3, 2), (9, 9, 1), (7, 9, 1)] {
        finish(log.advance_start(Offset(to))).expect("trims");
        let paths = disk.paths();
        let logs: Vec<&String> = paths.iter().filter(|path| path.ends_with(".log")).collect();
        assert_eq!(*logs[0], format!("t-0/{first:020}.log"), "log start {to}");
        assert_eq!(paths.iter().filter(|path| path.ends_with(".index")).count(), logs.len() - 1);
        assert_eq!(log.segments(), logs.len());
        assert_eq!(log.epochs().len(), epochs);
        assert_eq!(log.epochs()[0].start, log.start());
        check_records(&log);
    }
    assert_eq!(log.start(), Offset(9));
    sync(&disk, &mut log);
    let stored = disk.content("t-0/leader-epoch-checkpoint").expect("the epochs");
    assert_eq!(String::from_utf8(stored).expect("text").trim_end(), "0\n1\n2 9");
    let closed = finish(log.close()).expect("closes");
    let log = open(&disk, Recovery { clean: true, ..with_start(9, closed.0) });
    assert_eq!((log.start(), log.end().0, log.latest_epoch()), (Offset(9), Offset(11), Some(LeaderEpoch(2))));
}

#[test]
fn crash_at_any_operation_loses_no_record_above_log_start() {
    for (to, recovery_point, log_start) in [(8, 0, 0), (8, 0, 8), (8, 4, 8), (9, 9, 9), (9, 5, 0), (7, 9, 0)]
    {
        for operations in 0.. {
            let mut finished = false;
            for seed in 0..20 {
                let (disk, mut log) = written();
                disk.stop_after(Some(operations));
                finished = run(log.advance_start(Offset(to))).is_some();
                drop(log);
                disk.power_loss(seed);
                let recovery = with_start(log_start, recovery_point);
                let mut log = open(&disk, recovery);
                check_log_start(&log, to, log_start, 9);
                if log_start == 0 {
                    continue;
                }
                // The next call deletes the segments that the crash left.
                finish(log.advance_start(Offset(to))).expect("trims");
                let second = log.sealed.get(1).map(|second| second.base);
                assert!(second.is_none_or(|second| second > log.start()), "a segment below the start");
                append(&mut log, 1);
                sync(&disk, &mut log);
                let end = log.end().0.0;
                drop(log);
                disk.power_loss(seed + 1);
                check_log_start(&open(&disk, recovery), to, log_start, end);
            }
            if finished {
                break;
            }
        }
    }
}

#[test]
fn power_loss_in_recovery_after_killed_deletion_loses_no_record_above_log_start() {
    for log_start in [0, 8] {
        for killed in 0.. {
            let mut finished = false;
            for power_loss_at in 0.. {
                let (disk, mut log) = written();
                disk.stop_after(Some(killed));
                finished = run(log.advance_start(Offset(8))).is_some();
                drop(log);
                disk.stop_after(Some(power_loss_at));
                let recovery = with_start(log_start, 5);
                let all = run(Log::open(disk.clone(), PathBuf::from("t-0"), config(), recovery)).is_some();
                disk.stop_after(None);
                disk.power_loss(killed * 100 + power_loss_at);
                check_log_start(&open(&disk, recovery), 8, log_start, 9);
                if all {
                    break;
                }
            }
            if finished {
                break;
            }
        }
    }
}

#[test]
fn segments_begun_since_the_last_sync_are_not_orphaned_by_a_crash() {
    for operations in 0.. {
        let mut finished = false;
        for seed in 0..40 {
            let disk = MemoryDisk::default();
            let mut log = open(&disk, point(0));
            append(&mut log, 3);
            sync(&disk, &mut log);
            for _ in 0..3 {
                append(&mut log, 1);
                finish(log.roll()).expect("rolls");
            }
            disk.stop_after(Some(operations));
            finished = run(log.advance_start(Offset(3))).is_some();
            drop(log);
            disk.power_loss(seed);
            check_log_start(&open(&disk, with_start(3, 0)), 3, 3, 3);
        }
        if finished {
            break;
        }
    }
}

/// Checks that the log starts at the checkpointed offset or, without a checkpoint, at a segment base no
/// higher than `to`.
fn check_log_start(log: &TestLog, to: i64, log_start: i64, durable: i64) {
    assert!(log.end().0 >= Offset(durable), "durable up to {durable}, found {}", log.end());
    match log_start {
        0 => assert!(log.start() <= Offset(to) && log.start().0 % 3 == 0, "begins at {}", log.start()),
        _ => assert_eq!(log.start(), Offset(to)),
    }
    check_records(log);
}

#[test]
fn slice_of_deleted_segment_fails_and_other_slices_succeed() {
    let (_, mut log) = written();
    let slice = |log: &TestLog, from| log.slice(Offset(from), Offset(11), 1, true);
    let (removed, kept, active) = (slice(&log, 2), slice(&log, 5), slice(&log, 10));
    finish(log.advance_start(Offset(5))).expect("trims");
    assert_eq!(finish(removed.read()).unwrap_err().defect(), Some(Defect::Missing));
    assert_eq!(finish(kept.read()), Ok(batch(5).head));
    assert_eq!(finish(active.read()), Ok(batch(10).head));
}

#[test]
fn read_concurrent_with_deletion_returns_old_data_or_error() {
    for operations in 0..10 {
        let (disk, mut log) = written();
        let mut slice = Box::pin(log.slice(Offset(2), Offset(11), 1, true).read());
        // Block the read, delete the segment, then resume the read.
        disk.stop_after(Some(operations));
        let early = run(slice.as_mut());
        disk.stop_after(None);
        finish(log.advance_start(Offset(8))).expect("trims");
        let read: Result<Bytes, ReadError> = early.unwrap_or_else(|| finish(slice));
        let read = read.map_err(|error| error.defect());
        assert!(read == Ok(batch(2).head) || read == Err(Some(Defect::Missing)), "read {read:?}");
    }
}

#[test]
fn sync_started_before_deletion_still_advances_durable_end() {
    let (disk, mut log) = written();
    let ticket = log.begin_sync().expect("dirty");
    finish(log.advance_start(Offset(8))).expect("trims");
    let done = finish(ticket.run(&disk)).expect("syncs");
    assert_eq!(log.finish_sync(done).0, Offset(11));
    sync(&disk, &mut log);
    drop(log);
    disk.power_loss(0);
    let log = open(&disk, with_start(8, 11));
    assert_eq!((log.start(), log.end().0), (Offset(8), Offset(11)));
    assert_eq!(log.epochs()[0].start, Offset(8), "the ticket's epochs were the old ones");
}

#[test]
fn io_error_during_deletion_fails_log() {
    let (disk, mut log) = written();
    disk.fail_removals(1);
    let error = finish(log.advance_start(Offset(8))).expect_err("fails");
    assert!(log.is_failed());
    assert_eq!(finish(log.advance_start(Offset(9))), Err(error));
}

#[test]
#[should_panic(expected = "log start 10 is beyond the durable end 9")]
fn advancing_log_start_beyond_durable_end_panics() {
    let (_, mut log) = written();
    let _ = finish(log.advance_start(Offset(10)));
}

//! Tests that interrupt a reset at each disk operation with kills and power losses. Either the old log or the
//! empty one must remain, and later appends must survive.

use crate::recovery_tests::{TestLog, append, batch, check_records, config, open, point, sync};
use crate::{Defect, Log, Recovery};
use memory_disk::{MemoryDisk, finish, run};
use model::{LeaderEpoch, Offset};
use runtime::DiskErrorKind;
use std::path::PathBuf;

/// Ten batches of one record in segments of three, all of them synced.
fn written() -> (MemoryDisk, TestLog) {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, 10);
    sync(&disk, &mut log);
    (disk, log)
}

/// Pairs of a reset offset and a checkpointed recovery point, for a log of ten records.
const CASES: [(i64, i64); 6] = [(14, 0), (14, 8), (10, 10), (9, 5), (6, 6), (0, 0)];

/// Checks that the log is either the complete old one or the empty one. Returns true for the empty one.
fn check_either(log: &TestLog, at: i64) -> bool {
    let is_reset = log.start() == Offset(at) && log.end().0 == Offset(at);
    if !is_reset {
        assert_eq!(
            (log.start(), log.end().0),
            (Offset(0), Offset(10)),
            "neither the old log nor the new one"
        );
        check_records(log);
        return false;
    }
    assert_eq!((log.segments(), log.size_bytes()), (1, 0));
    assert_eq!(log.epochs(), []);
    true
}

fn check_appended(log: &TestLog, at: i64) {
    assert_eq!((log.start(), log.end().0), (Offset(at), Offset(at + 2)));
    check_records(log);
    assert_eq!(log.epochs()[0].start, Offset(at), "epochs of the old log");
}

#[test]
fn reset_replaces_log_with_empty_one() {
    for (at, _) in CASES {
        let (disk, mut log) = written();
        finish(log.reset_to(Offset(at))).expect("resets");
        assert!(check_either(&log, at), "reset to {at}");
        assert_eq!(log.durable_end().0, Offset(at));
        let files: Vec<String> = disk.paths().into_iter().filter(|path| path.starts_with("t-0/")).collect();
        assert_eq!(files, [format!("t-0/{at:020}.log"), "t-0/leader-epoch-checkpoint".into()]);
        disk.power_loss(0);
        assert!(check_either(&open(&disk, point(0)), at), "not durable at {at}");
        sync(&disk, &mut log);
        let epochs = disk.content("t-0/leader-epoch-checkpoint").expect("the epochs");
        assert_eq!(String::from_utf8(epochs).expect("text"), "0\n0\n");
    }
}

#[test]
fn crash_at_any_operation_leaves_old_or_empty_log() {
    let mut seen = [0, 0];
    for (at, recovery_point) in CASES {
        for operations in 0.. {
            let mut finished = false;
            for seed in 0..20 {
                let (disk, mut log) = written();
                disk.stop_after(Some(operations));
                finished = run(log.reset_to(Offset(at))).is_some();
                drop(log);
                disk.power_loss(seed);
                let mut log = open(&disk, point(recovery_point));
                let is_reset = check_either(&log, at);
                assert!(is_reset || !finished, "the old log is back");
                seen[usize::from(is_reset)] += 1;
                if !is_reset {
                    continue;
                }
                let epochs = disk.content("t-0/leader-epoch-checkpoint").expect("the epochs");
                let below = Offset(at) > Offset(0);
                assert!(!below || epochs == b"0\n0\n", "epochs of the old log: {epochs:?}");
                append(&mut log, 2);
                sync(&disk, &mut log);
                drop(log);
                disk.power_loss(seed + 1);
                check_appended(&open(&disk, point(recovery_point)), at);
                disk.power_loss(seed + 2);
                check_appended(&open(&disk, point(at + 2)), at);
            }
            if finished {
                break;
            }
        }
    }
    assert!(seen.iter().all(|count| *count > 100), "crashes that left the old log and the new one: {seen:?}");
}

#[test]
fn power_loss_in_recovery_after_killed_reset_leaves_old_or_empty_log() {
    for (at, recovery_point) in CASES {
        let recovery = point(recovery_point);
        for killed in 0.. {
            let mut finished = false;
            for power_loss_at in 0.. {
                let (disk, mut log) = written();
                disk.stop_after(Some(killed));
                finished = run(log.reset_to(Offset(at))).is_some();
                drop(log);
                disk.stop_after(Some(power_loss_at));
                let all = run(Log::open(disk.clone(), PathBuf::from("t-0"), config(), recovery)).is_some();
                disk.stop_after(None);
                disk.power_loss(killed * 100 + power_loss_at);
                let mut log = open(&disk, recovery);
                if check_either(&log, at) {
                    append(&mut log, 2);
                    sync(&disk, &mut log);
                    drop(log);
                    disk.power_loss(power_loss_at);
                    check_appended(&open(&disk, recovery), at);
                }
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
fn appends_after_killed_reset_survive_power_loss() {
    for operations in 0..40 {
        let (disk, mut log) = written();
        disk.stop_after(Some(operations));
        drop(run(log.reset_to(Offset(14))));
        drop(log);
        disk.stop_after(None);
        let mut log = open(&disk, point(0));
        let at = log.end().0.0;
        append(&mut log, 2);
        sync(&disk, &mut log);
        drop(log);
        disk.power_loss(operations);
        let log = open(&disk, point(0));
        assert_eq!(log.end().0, Offset(at + 2), "killed at operation {operations}");
        check_records(&log);
    }
}

#[test]
fn open_resets_fully_deleted_log_despite_crashes() {
    let recovery = Recovery { log_start: Offset(14), ..point(10) };
    for operations in 0.. {
        let mut finished = false;
        for seed in 0..10 {
            let (disk, log) = written();
            drop(log);
            disk.stop_after(Some(operations));
            finished = run(Log::open(disk.clone(), PathBuf::from("t-0"), config(), recovery)).is_some();
            disk.power_loss(seed);
            let log = open(&disk, recovery);
            assert_eq!((log.start(), log.end().0, log.segments()), (Offset(14), Offset(14), 1));
        }
        if finished {
            break;
        }
    }
}

#[test]
fn sync_started_before_reset_does_not_advance_durable_end() {
    let (disk, mut log) = written();
    append(&mut log, 1);
    let ticket = log.begin_sync().expect("dirty");
    finish(log.reset_to(Offset(14))).expect("resets");
    append(&mut log, 1);
    let done = finish(ticket.run(&disk)).expect("syncs");
    assert_eq!(log.finish_sync(done).0, Offset(14));
    sync(&disk, &mut log);
    drop(log);
    disk.power_loss(0);
    let log = open(&disk, point(15));
    assert_eq!(
        (log.start(), log.end().0, log.latest_epoch()),
        (Offset(14), Offset(15), Some(LeaderEpoch(3)))
    );
}

#[test]
fn slice_planned_before_reset_returns_old_data_or_error() {
    let (_, mut log) = written();
    let slice = |log: &TestLog, from| log.slice(Offset(from), Offset(10), 1, true);
    let (sealed, active) = (slice(&log, 2), slice(&log, 9));
    finish(log.reset_to(Offset(14))).expect("resets");
    let [sealed, read] = [sealed, active].map(|it| finish(it.read()).map_err(|error| error.defect()));
    assert_eq!(sealed, Err(Some(Defect::Missing)));
    assert!(read == Ok(batch(9).head) || read == Err(Some(Defect::Missing)), "read {read:?}");
}

#[test]
fn reset_needs_space_only_for_marker() {
    for (at, _) in CASES {
        let (disk, mut log) = written();
        disk.set_files_left(Some(0));
        let error = finish(log.reset_to(Offset(at))).expect_err("no space");
        assert_eq!(error.kind, DiskErrorKind::Full);
        assert!(!check_either(&log, at), "the log was reset without a marker");
        disk.set_files_left(Some(1));
        finish(log.reset_to(Offset(at))).expect("the retry succeeds");
        assert!(check_either(&log, at), "reset to {at}");
    }
}

#[test]
fn io_error_during_reset_fails_log() {
    let (disk, mut log) = written();
    disk.fail_removals(1);
    let error = finish(log.reset_to(Offset(14))).expect_err("fails");
    assert!(log.is_failed());
    assert_eq!(finish(log.reset_to(Offset(15))), Err(error));
}

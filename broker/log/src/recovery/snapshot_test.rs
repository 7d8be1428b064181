//! Tests that a recovery starts near the recovery point, and only from index entries that are durable.

use crate::recovery_tests::{TestLog, append, batch, check, config, point, sync};
use crate::{AppendBatch, Log, LogConfig, Recovery};
use memory_disk::{MemoryDisk, finish, run};
use model::{LeaderEpoch, Offset, Timestamp};
use records::batch::{BatchBuilder, BatchHeader};
use std::path::PathBuf;

const SEGMENT: &str = "t-0/00000000000000000000";

/// Opens a log whose segment never rolls. Also returns the bytes that this reads.
fn open(disk: &MemoryDisk, recovery: Recovery) -> (TestLog, u64) {
    let (config, before) = (LogConfig { segment_bytes: 1 << 30, ..config() }, disk.bytes_read());
    let (log, _) = finish(Log::open(disk.clone(), PathBuf::from("t-0"), config, recovery)).expect("opens");
    (log, disk.bytes_read() - before)
}

fn snapshot(disk: &MemoryDisk, log: &mut TestLog) {
    finish(log.prepare_snapshot(Offset(12))).expect("prepares");
    sync(disk, log);
}

/// A log of `count` batches with a snapshot at its end.
fn with_snapshot(count: usize) -> (MemoryDisk, TestLog) {
    let disk = MemoryDisk::default();
    let (mut log, _) = open(&disk, point(0));
    append(&mut log, count);
    snapshot(&disk, &mut log);
    (disk, log)
}

fn names(disk: &MemoryDisk, suffix: &str) -> Vec<String> {
    disk.paths().into_iter().filter(|path| path.ends_with(suffix)).collect()
}

#[test]
fn recovery_reads_only_from_the_snapshot_or_the_recovery_point() {
    for recovery_point in [170, 180, 185, 190] {
        let (disk, mut log) = with_snapshot(180);
        append(&mut log, 10);
        sync(&disk, &mut log);
        let size = log.size_bytes();
        drop(log);
        disk.power_loss(1);
        let (log, read) = open(&disk, point(recovery_point));
        check(&log, 190);
        assert!(read < size / 4, "read {read} of {size} bytes from {recovery_point}");
    }
}

#[test]
fn recovery_reads_only_the_headers_of_large_batches_below_the_recovery_point() {
    let disk = MemoryDisk::default();
    let (mut log, _) = open(&disk, point(0));
    for base in 0..50 {
        let mut builder = BatchBuilder::new(Offset(base), LeaderEpoch(0));
        builder.push(Timestamp(base), None, Some(&[7; 100_000]));
        let bytes = builder.build();
        let batch = AppendBatch::whole(BatchHeader::parse(&bytes).expect("just built"), bytes);
        finish(log.append(&[batch])).expect("appends");
    }
    sync(&disk, &mut log);
    let size = log.size_bytes();
    drop(log);
    for (recovery_point, read_max) in [(50, size / 50), (45, size / 7)] {
        let (log, read) = open(&disk, point(recovery_point));
        assert_eq!((log.end().0, log.size_bytes()), (Offset(50), size));
        assert!(read < read_max, "read {read} of {size} bytes from {recovery_point}");
    }
}

#[test]
fn closed_log_needs_no_scan_after_the_next_process_is_killed() {
    let disk = MemoryDisk::default();
    let (mut log, _) = open(&disk, point(0));
    append(&mut log, 200);
    finish(log.close()).expect("closes");
    assert_eq!(open(&disk, Recovery { clean: true, ..point(200) }).0.bytes_after_snapshot(), 0);
    let (log, read) = open(&disk, Recovery { killed: true, ..point(200) });
    check(&log, 200);
    assert!(read < log.size_bytes() / 10, "read {read} bytes");
    assert_eq!(log.bytes_after_snapshot(), 0);
}

#[test]
fn index_entries_without_a_mark_are_not_trusted() {
    for suffix in ["index", "timeindex"] {
        for has_mark in [true, false] {
            let (disk, log) = with_snapshot(20);
            drop(log);
            let path = format!("{SEGMENT}.{suffix}");
            let mut content = disk.content(&path).expect("an index");
            if !has_mark {
                names(&disk, ".deleted").into_iter().for_each(|mark| disk.delete(mark));
                content.fill(0x7f);
            }
            disk.put(&path, &[&content[..], &[0; 4000]].concat());
            check(&open(&disk, point(20)).0, 20);
        }
    }
}

#[test]
fn recovery_scans_the_segment_if_the_marked_entries_are_lost_or_wrong() {
    let index = format!("{SEGMENT}.index");
    let changes: [&dyn Fn(&MemoryDisk); 5] = [
        &|disk| disk.delete(&index),
        &|disk| disk.delete(format!("{SEGMENT}.timeindex")),
        &|disk| disk.make_unreadable(&index),
        &|disk| disk.put(&index, &disk.content(&index).unwrap()[..40]),
        &|disk| disk.put(&index, &[0, 0, 0, 3, 0, 0, 0, 9].repeat(19)),
    ];
    for change in changes {
        let (disk, log) = with_snapshot(20);
        drop(log);
        change(&disk);
        check(&open(&disk, point(20)).0, 20);
        disk.power_loss(0);
        assert_eq!(names(&disk, ".deleted"), [""; 0]);
    }
}

#[test]
fn crash_at_any_operation_of_a_snapshot_leaves_correct_indexes() {
    for operations in 0.. {
        let mut finished = false;
        for seed in 0..40 {
            let disk = MemoryDisk::default();
            let (mut log, _) = open(&disk, point(0));
            append(&mut log, 8);
            sync(&disk, &mut log);
            drop(log);
            disk.put(format!("{SEGMENT}.timeindex"), &[0x7f; 240]);
            let (mut log, _) = open(&disk, Recovery { settled: true, ..point(8) });
            disk.stop_after(Some(operations));
            let stored = run(async {
                log.prepare_snapshot(Offset::ZERO).await.expect("prepares");
                log.sync_now().await.expect("syncs");
            });
            finished = stored.is_some();
            disk.power_loss(seed);
            check(&open(&disk, point(8)).0, 8);
        }
        if finished {
            break;
        }
    }
}

#[test]
fn truncation_durably_lowers_the_mark() {
    let (disk, mut log) = with_snapshot(20);
    finish(log.truncate(Offset(10))).expect("truncates");
    disk.power_loss(0);
    assert_eq!(names(&disk, ".deleted"), [format!("{SEGMENT}.9-9.indexed.deleted")]);
    check(&open(&disk, point(10)).0, 10);
}

#[test]
fn roll_removes_the_mark() {
    let (disk, mut log) = with_snapshot(5);
    finish(log.roll()).expect("rolls");
    assert_eq!(names(&disk, ".deleted"), [""; 0]);
}

#[test]
fn roll_during_a_snapshot_keeps_both_segments_valid() {
    let (disk, mut log) = with_snapshot(5);
    append(&mut log, 5);
    finish(log.prepare_snapshot(Offset::ZERO)).expect("prepares");
    let ticket = log.begin_sync().expect("dirty");
    finish(log.roll()).expect("rolls");
    log.finish_sync(finish(ticket.run(&disk)).expect("syncs"));
    append(&mut log, 5);
    assert_eq!(log.bytes_after_snapshot(), 5 * batch(0).head.len() as u64);
    snapshot(&disk, &mut log);
    drop(log);
    assert_eq!(names(&disk, ".deleted"), ["t-0/00000000000000000010.4-4.indexed.deleted"]);
    check(&open(&disk, point(15)).0, 15);
}

#[test]
fn failed_index_fsync_fails_both_the_snapshot_and_the_roll() {
    for is_roll_first in [false, true] {
        let (disk, mut log) = with_snapshot(5);
        append(&mut log, 5);
        sync(&disk, &mut log);
        finish(log.prepare_snapshot(Offset::ZERO)).expect("prepares");
        let mut job = log.begin_snapshot().expect("prepared");
        let mark = names(&disk, ".deleted");
        disk.fail_syncs(1);
        if is_roll_first {
            finish(log.roll()).expect_err("its fsync fails");
        }
        finish(job.run(&disk, "t-0".as_ref())).expect_err("the indexes are not durable");
        finish(log.roll()).expect_err("the indexes are not durable");
        assert_eq!((names(&disk, ".log").len(), names(&disk, ".deleted")), (1, mark));
    }
}

#[test]
fn log_keeps_the_last_two_snapshots_and_two_below_the_high_watermark() {
    let (disk, mut log) = with_snapshot(4);
    for _ in 0..6 {
        append(&mut log, 4);
        snapshot(&disk, &mut log);
    }
    assert_eq!(names(&disk, ".snapshot"), [8, 12, 24, 28].map(|at| format!("t-0/{at:020}.snapshot")));
}

/// The snapshot of a single batch leaves empty index files, as closing an empty log does.
#[test]
fn empty_indexes_do_not_reappear_after_a_roll() {
    for seed in 0..200 {
        let (disk, mut log) = with_snapshot(1);
        append(&mut log, 2);
        sync(&disk, &mut log);
        finish(log.roll()).expect("rolls");
        drop(log);
        disk.power_loss(seed);
        check(&open(&disk, point(3)).0, 3);
    }
}

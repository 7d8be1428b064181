//! Tests of producer snapshots, with kills and power losses at each disk operation of a roll, truncation or
//! close.

use crate::producers::encoding::{decode, encode};
use crate::recovery_tests::{TestLog, append, batch, check_producers, check_records, open, point, sync};
use crate::{AppendBatch, AppendError, Log, OpenError, Recovery};
use memory_disk::{MemoryDisk, finish, run};
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};
use records::batch::{BatchBuilder, BatchHeader};
use std::path::PathBuf;

fn clean(recovery_point: i64) -> Recovery {
    Recovery { clean: true, ..point(recovery_point) }
}

fn snapshots(disk: &MemoryDisk) -> Vec<i64> {
    let name = |path: &String| {
        Some(path.strip_prefix("t-0/")?.strip_suffix(".snapshot")?.parse().expect("an offset"))
    };
    disk.paths().iter().filter_map(name).collect()
}

fn path(at: i64) -> String {
    format!("t-0/{at:020}.snapshot")
}

/// A log of `batches` batches, all synced.
fn written(batches: usize) -> (MemoryDisk, TestLog) {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, batches);
    sync(&disk, &mut log);
    (disk, log)
}

#[test]
fn snapshot_is_written_at_each_roll_and_on_close() {
    let (disk, log) = written(8);
    assert_eq!(snapshots(&disk), [3, 6]);
    let stored = decode(&disk.content(path(6)).expect("there"), Offset(6)).expect("whole");
    assert_eq!(stored.get(ProducerId(1)).expect("known").last_sequence(), 2);
    assert_eq!(finish(log.close()), Ok(Offset(8)));
    assert_eq!(snapshots(&disk), [3, 6, 8]);
    let read = disk.bytes_read();
    let mut log = open(&disk, clean(8));
    check_producers(&log);
    assert!(disk.bytes_read() - read < 2000, "only the last snapshot and the end of the log are read");
    append(&mut log, 2);
    finish(log.close()).expect("closes");
    assert_eq!(snapshots(&disk), [3, 6, 8, 9, 10]);
    let log = open(&disk, clean(10));
    assert_eq!(snapshots(&disk), [3, 6, 9, 10], "the snapshot of the earlier close is removed");
    check_records(&log);
    // Nothing was appended, so no snapshot is written.
    finish(log.close()).expect("closes");
    assert_eq!(snapshots(&disk), [3, 6, 9, 10]);
}

#[test]
fn log_without_producer_state_skips_replay() {
    let disk = MemoryDisk::default();
    let config = crate::LogConfig { producers: false, ..crate::recovery_tests::config() };
    let opened = |config: &crate::LogConfig| {
        finish(Log::open(disk.clone(), PathBuf::from("t-0"), config.clone(), clean(8))).expect("opens").0
    };
    let mut log =
        finish(Log::open(disk.clone(), PathBuf::from("t-0"), config.clone(), point(0))).expect("opens").0;
    append(&mut log, 8);
    finish(log.close()).expect("closes");
    assert_eq!(snapshots(&disk), Vec::<i64>::new());
    let read = disk.bytes_read();
    let log = opened(&config);
    assert!(disk.bytes_read() - read < 2000);
    assert!(log.producers().is_empty());
    drop(log);
    // With producer state enabled, the whole log is replayed once.
    let log = opened(&crate::recovery_tests::config());
    check_records(&log);
    finish(log.close()).expect("closes");
    assert_eq!(snapshots(&disk), [8]);
}

#[test]
fn a_crash_at_any_operation_of_a_roll_loses_no_producer() {
    for operations in 0.. {
        let mut finished = false;
        for seed in 0..20 {
            let (disk, mut log) = written(3);
            append(&mut log, 2);
            disk.stop_after(Some(operations));
            let next = batch(5);
            finished = run(async {
                log.roll().await.expect("rolls");
                log.append(&[next]).await
            })
            .is_some();
            drop(log);
            disk.power_loss(seed);
            let mut log = open(&disk, point(3));
            check_records(&log);
            append(&mut log, 4);
            sync(&disk, &mut log);
            drop(log);
            disk.power_loss(seed + 1);
            check_records(&open(&disk, point(3)));
        }
        if finished {
            break;
        }
    }
}

/// As `batch`, but with a later leader epoch and another producer.
fn other(base: i64) -> AppendBatch {
    let builder = BatchBuilder::new(Offset(base), LeaderEpoch(90));
    let mut builder = builder.producer(ProducerId(77), 0, base as i32);
    builder.push(Timestamp(base), None, Some(&[b'o'; 500]));
    let bytes = builder.build();
    AppendBatch::whole(BatchHeader::parse(&bytes).expect("just built"), bytes)
}

#[test]
fn crash_during_truncation_leaves_producer_state_consistent_with_log() {
    for to in [0, 2, 3, 4, 7, 8] {
        for operations in 0.. {
            let mut finished = false;
            for seed in 0..12 {
                let (disk, mut log) = written(8);
                disk.stop_after(Some(operations));
                finished = run(log.truncate(Offset(to))).is_some();
                let killed = seed % 3 == 2;
                if finished {
                    disk.stop_after(None);
                    check_producers(&log);
                }
                drop(log);
                disk.stop_after(None);
                if !killed {
                    disk.power_loss(seed);
                }
                let mut log = open(&disk, point(0));
                check_producers(&log);
                // Overwrite the truncated offsets with another producer's batches. The truncated batches must
                // leave the table.
                finish(log.truncate(Offset(to))).expect("truncates");
                for base in to..to + 7 {
                    finish(log.append(&[other(base)])).expect("appends");
                }
                sync(&disk, &mut log);
                check_replaced(&log, to);
                drop(log);
                disk.power_loss(seed + 1);
                check_replaced(&open(&disk, point(0)), to);
            }
            if finished {
                break;
            }
        }
    }
}

fn check_replaced(log: &TestLog, to: i64) {
    for id in 0..2 {
        let last = log.producers().get(ProducerId(id)).map_or(-1, |producer| producer.last_offset().0);
        assert_eq!(
            last,
            (0..to).rev().find(|base| base % 2 == id).unwrap_or(-1),
            "producer {id}, truncated to {to}"
        );
    }
    let replaced = log.producers().get(ProducerId(77)).expect("known");
    assert_eq!((replaced.last_offset(), replaced.batches().len()), (Offset(to + 6), 5));
}

#[test]
fn batches_lost_in_power_loss_are_not_in_producer_state() {
    // A roll makes a snapshot durable before the records below it.
    for seed in 0..200 {
        let (disk, mut log) = written(2);
        append(&mut log, 8);
        drop(log);
        disk.power_loss(seed);
        let mut log = open(&disk, point(2));
        check_records(&log);
        let end = log.end().0.0;
        for base in end..end + 6 {
            finish(log.append(&[other(base)])).expect("appends");
        }
        sync(&disk, &mut log);
        check_others(&log, end);
        drop(log);
        disk.power_loss(seed + 1);
        check_others(&open(&disk, point(2)), end);
    }
}

#[test]
fn stale_snapshot_does_not_reappear_after_log_grows_past_it() {
    for seed in 0..200 {
        let (disk, mut log) = written(2);
        append(&mut log, 8);
        drop(log);
        disk.power_loss(seed);
        let mut log = open(&disk, point(2));
        let end = log.end().0.0;
        // Append to the current segment and epoch, so that no directory fsync hides a missing one.
        let builder = BatchBuilder::new(Offset(end), log.latest_epoch().expect("two batches"));
        let mut builder = builder.producer(ProducerId(77), 0, 0);
        (0..12).for_each(|_| builder.push(Timestamp(0), None, None));
        let bytes = builder.build();
        let header = BatchHeader::parse(&bytes).expect("just built");
        finish(log.append(&[AppendBatch::whole(header, bytes)])).expect("appends");
        sync(&disk, &mut log);
        drop(log);
        disk.power_loss(seed + 1);
        let log = open(&disk, point(2));
        assert_eq!(log.producers().get(ProducerId(77)).map(|other| other.last_offset().0), Some(end + 11));
        for id in 0..2 {
            let last = log.producers().get(ProducerId(id)).map_or(-1, |producer| producer.last_offset().0);
            assert!(last < end, "seed {seed}: {id} at {last}, of a log that ended at {end}");
        }
    }
}

fn check_others(log: &TestLog, end: i64) {
    for id in 0..2 {
        let last = log.producers().get(ProducerId(id)).map_or(-1, |producer| producer.last_offset().0);
        assert!(last < end, "{id} at {last}, of a log that ended at {end}");
    }
    assert_eq!(log.producers().get(ProducerId(77)).expect("known").last_offset(), Offset(end + 5));
}

#[test]
fn crash_at_any_operation_of_close_loses_no_producer() {
    for operations in 0.. {
        let mut finished = false;
        for seed in 0..10 {
            let (disk, log) = written(5);
            disk.stop_after(Some(operations));
            finished = run(log.close()).is_some();
            disk.stop_after(None);
            if seed > 0 {
                disk.power_loss(seed);
            }
            check_records(&open(&disk, if finished { clean(5) } else { point(5) }));
        }
        if finished {
            break;
        }
    }
}

#[test]
fn corrupt_snapshot_is_removed_and_previous_one_is_used() {
    for recovery in [point(8), clean(8)] {
        let (disk, log) = written(8);
        finish(log.close()).expect("closes");
        for at in [8, 6] {
            let mut content = disk.content(path(at)).expect("there");
            content[20] ^= 1;
            disk.put(path(at), &content);
        }
        let log = open(&disk, recovery);
        check_records(&log);
        assert_eq!(snapshots(&disk), [3]);
        drop(log);
        for at in [3, 5] {
            disk.put(path(at), b"");
        }
        let log = open(&disk, recovery);
        check_records(&log);
        assert_eq!(snapshots(&disk), Vec::<i64>::new(), "the whole log is replayed");
    }
}

/// As `batch`, with a later leader epoch than `other`.
fn late(base: i64) -> AppendBatch {
    let AppendBatch { mut header, head, .. } = batch(base);
    header.leader_epoch = LeaderEpoch(91);
    let (head, rest) = header.pieces(&head);
    AppendBatch { header, head, rest }
}

#[test]
fn snapshots_are_deleted_with_segments_and_producer_state_is_kept() {
    let (disk, mut log) = written(11);
    assert_eq!(snapshots(&disk), [3, 6, 9]);
    // A producer whose only batch is about to be deleted.
    let (disk2, mut log2) = written(1);
    finish(log2.append(&[other(1)])).expect("appends");
    for base in 2..11 {
        finish(log2.append(&[late(base)])).expect("appends");
    }
    sync(&disk2, &mut log2);
    for (disk, log) in [(&disk, &mut log), (&disk2, &mut log2)] {
        finish(log.advance_start(Offset(7))).expect("trims");
        assert_eq!(snapshots(disk), [6, 9]);
    }
    drop(log2);
    disk2.power_loss(0);
    let recovery = Recovery { log_start: Offset(7), ..point(0) };
    let log2 = open(&disk2, recovery);
    assert_eq!(log2.producers().get(ProducerId(77)).map(|other| other.last_offset()), Some(Offset(1)));
    check_records(&log);
    finish(log.advance_start(Offset(11))).expect("trims");
    assert_eq!(snapshots(&disk), [9]);
}

#[test]
fn reset_clears_producer_state() {
    let (disk, mut log) = written(8);
    finish(log.reset_to(Offset(6))).expect("resets");
    assert!(log.producers().is_empty());
    assert_eq!(snapshots(&disk), Vec::<i64>::new());
    drop(log);
    disk.power_loss(0);
    let recovery = Recovery { log_start: Offset(6), ..point(0) };
    assert!(open(&disk, recovery).producers().is_empty());

    // The same applies to a log whose records are all below the log start offset.
    let (disk, log) = written(8);
    drop(log);
    let recovery = Recovery { log_start: Offset(20), ..point(0) };
    assert!(open(&disk, recovery).producers().is_empty());
    assert_eq!(snapshots(&disk), Vec::<i64>::new());
}

#[test]
fn snapshots_without_segments_are_removed() {
    let (disk, mut log) = written(4);
    let stored = disk.content(path(3)).expect("there");
    finish(log.reset_to(Offset(0))).expect("resets");
    drop(log);
    finish(runtime::Disk::remove_file(&disk, &PathBuf::from("t-0/00000000000000000000.log"))).expect("there");
    disk.put(path(0), &stored);
    disk.put(path(3), &stored);
    let log = open(&disk, point(0));
    assert!(log.producers().is_empty());
    assert_eq!(snapshots(&disk), Vec::<i64>::new());
}

#[test]
fn full_disk_skips_snapshot_without_losing_producer_state() {
    // Enough space for the indexes of the sealed segment.
    let little = Some(100);
    let (disk, mut log) = written(3);
    disk.set_space(little);
    assert!(matches!(finish(log.append(&[batch(3)])), Err(AppendError::NoSpace(_))));
    assert_eq!(log.producers().get(ProducerId(1)).expect("known").last_offset(), Offset(1));
    assert!(disk.paths().iter().all(|path| !path.contains(".snapshot")), "{:?}", disk.paths());
    disk.set_space(None);
    append(&mut log, 2);
    check_records(&log);
    sync(&disk, &mut log);
    disk.set_space(little);
    assert_eq!(finish(log.close()), Ok(Offset(5)));
    // Only the snapshot of the roll that succeeded once there was space exists.
    assert_eq!(snapshots(&disk), [3]);
    disk.power_loss(0);
    check_records(&open(&disk, clean(5)));
}

#[test]
fn truncation_of_batches_without_producers_skips_replay() {
    let (disk, mut log) = written(2);
    let mut builder = BatchBuilder::new(Offset(2), LeaderEpoch(9));
    builder.push(Timestamp(1), None, Some(&[b'n'; 500]));
    let bytes = builder.build();
    finish(log.append(&[AppendBatch::whole(BatchHeader::parse(&bytes).expect("just built"), bytes)]))
        .expect("appends");
    let before = encode(log.producers());
    let opened = disk.bytes_read();
    finish(log.truncate(Offset(2))).expect("truncates");
    let cut = disk.bytes_read() - opened;
    assert_eq!(encode(log.producers()), before);
    append(&mut log, 1);
    let opened = disk.bytes_read();
    finish(log.truncate(Offset(2))).expect("truncates");
    assert!(disk.bytes_read() - opened > cut, "truncating a producer's batch replays the log");
    check_producers(&log);
}

#[test]
fn replay_skips_corrupt_batches() {
    let (disk, log) = written(8);
    drop(log);
    for at in [3, 6] {
        disk.put(path(at), b"");
    }
    let segment = "t-0/00000000000000000000.log";
    let mut content = disk.content(segment).expect("there");
    let second = content.len() / 3;
    content[second + 16] = 9;
    disk.put(segment, &content);
    let opened: Result<_, OpenError> =
        finish(Log::open(disk.clone(), PathBuf::from("t-0"), crate::recovery_tests::config(), point(8)));
    let log = opened.expect("opens").0;
    let kept: Vec<i64> = log
        .producers()
        .get(ProducerId(1))
        .expect("known")
        .batches()
        .iter()
        .map(|kept| kept.last_offset.0)
        .collect();
    assert_eq!(kept, [3, 5, 7], "all batches except the one in the corrupt segment");
}

//! Tests of retention by size and by time, including missing timestamps, future timestamps and corrupt
//! indexes.

use super::*;
use crate::index::IndexEntry;
use crate::names::{self, segment_file};
use crate::recovery_tests::{TestLog, append, batch, open, point, sync};
use crate::{AppendBatch, LogConfig};
use memory_disk::{MemoryDisk, finish};
use model::LeaderEpoch;
use records::batch::{BatchBuilder, BatchHeader};
use std::path::PathBuf;

/// Eleven batches of one record, stamped 0 to 10, in segments of three.
fn written() -> (MemoryDisk, TestLog) {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, 11);
    sync(&disk, &mut log);
    (disk, log)
}

fn by_time(ms: i64) -> Retention {
    Retention { bytes: None, ms: Some(ms) }
}

/// The log start offset after retention, and whether the check needed I/O.
fn kept_from(log: &mut TestLog, retention: Retention, now: i64, committed: i64) -> (i64, bool) {
    match log.plan_retention(retention, Timestamp(now), Offset(committed)) {
        None => (log.start().0, false),
        Some(check) => {
            let result = finish(check.read(drop)).expect("readable");
            (log.finish_retention(result).0, true)
        }
    }
}

#[test]
fn segments_expire_when_latest_record_is_too_old() {
    let (_, mut log) = written();
    for (now, from) in [(100, 0), (102, 0), (103, 3), (108, 6), (109, 9), (110, 9), (111, 11)] {
        assert_eq!(kept_from(&mut log, by_time(100), now, 11).0, from, "at {now}");
    }
    assert_eq!(kept_from(&mut log, by_time(100), 111, 10).0, 9, "one record is not committed");
    assert_eq!(kept_from(&mut log, by_time(100), 111, 8).0, 6, "the third segment is not fully committed");
}

#[test]
fn segment_whose_file_is_missing_expires_with_a_later_one() {
    let (disk, mut log) = written();
    finish(disk.remove_file(&segment_file(log.dir(), Offset(3), names::LOG))).expect("the file exists");
    for (now, from) in [(103, 3), (108, 3), (109, 9), (111, 11)] {
        assert_eq!(kept_from(&mut log, by_time(100), now, 11).0, from, "at {now}");
    }
}

#[test]
fn empty_first_segment_does_not_stop_retention() {
    let (disk, log) = written();
    for suffix in [names::LOG, names::OFFSET_INDEX, names::TIME_INDEX] {
        finish(disk.open(&segment_file(log.dir(), Offset(0), suffix), runtime::OpenMode::Truncate)).unwrap();
    }
    let mut log = open(&disk, point(11));
    assert_eq!(kept_from(&mut log, Retention { bytes: Some(0), ms: None }, 0, 11).0, 11);
    assert_eq!(kept_from(&mut log, by_time(100), i64::MAX / 2, 11).0, 11);
}

#[test]
fn segments_expire_while_log_exceeds_retention_bytes() {
    let (_, mut log) = written();
    let len = batch(0).head.len() as u64;
    for (batches, from) in [(11, 0), (9, 0), (8, 3), (6, 3), (5, 6), (2, 9), (1, 9), (0, 11)] {
        let retention = Retention { bytes: Some(batches * len), ms: None };
        assert_eq!(kept_from(&mut log, retention, 0, 11).0, from, "{batches} batches are enough");
    }
}

#[test]
fn buffered_batches_count_towards_retention_bytes_once_they_are_written() {
    let (_, mut log) = written();
    log.append_to_buffer(&[batch(11)], None);
    let retention = Retention { bytes: Some(9 * batch(0).head.len() as u64), ms: None };
    assert_eq!(kept_from(&mut log, retention, 0, 12).0, 0);
    finish(log.write_buffered()).unwrap();
    assert_eq!(kept_from(&mut log, retention, 0, 12).0, 3);
}

#[test]
fn idle_log_is_checked_without_io() {
    let (disk, mut log) = written();
    assert_eq!(
        kept_from(&mut log, by_time(100), 50, 11),
        (0, true),
        "the first segment's age is not cached yet"
    );
    let read = disk.bytes_read();
    assert_eq!(kept_from(&mut log, by_time(100), 102, 11), (0, false));
    let large = Retention { bytes: Some(1 << 40), ms: None };
    assert_eq!(kept_from(&mut log, large, 1 << 40, 11), (0, false));
    assert_eq!(disk.bytes_read(), read);
    assert_eq!(kept_from(&mut log, by_time(100), 103, 11), (3, true));
    log.move_start(Offset(3));
    assert_eq!(
        kept_from(&mut log, by_time(100), 105, 11),
        (3, false),
        "the last check cached the next segment's age"
    );
}

#[test]
fn corrupt_time_index_does_not_expire_records() {
    let (disk, mut log) = written();
    let index = "t-0/00000000000000000000.timeindex";
    let mut corrupted = disk.content(index).expect("an index");
    let last = corrupted.len() - TimeEntry::LEN;
    corrupted[last..last + 8].copy_from_slice(&(-90i64).to_be_bytes());
    disk.put(index, &corrupted);
    assert_eq!(kept_from(&mut log, by_time(100), 100, 11).0, 0);
    assert_eq!(kept_from(&mut log, by_time(100), 103, 11).0, 3, "the batch headers give the real age");
    // An unreadable segment does not expire either.
    disk.put("t-0/00000000000000000000.log", &[7; 1713]);
    let check =
        log.plan_retention(by_time(100), Timestamp(103), Offset(11)).expect("a segment may have expired");
    assert!(matches!(finish(check.read(drop)), Err(ReadError::Corrupt { .. })));
}

fn append_with_timestamp(log: &mut TestLog, timestamp: i64) {
    let mut builder = BatchBuilder::new(log.end().0, LeaderEpoch(0));
    builder.push(Timestamp(timestamp), None, Some(&[1; 500]));
    let bytes = builder.build();
    let header = BatchHeader::parse(&bytes).expect("just built");
    finish(log.append(&[AppendBatch::whole(header, bytes)])).expect("appends");
}

#[test]
fn segment_without_timestamps_expires_by_modification_time() {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    disk.set_now_ms(1000);
    (0..3).for_each(|_| append_with_timestamp(&mut log, -1));
    disk.set_now_ms(2000);
    (0..4).for_each(|_| append_with_timestamp(&mut log, -1));
    sync(&disk, &mut log);
    assert_eq!(log.segments(), 3);
    for (now, from) in [(1100, 0), (1101, 3), (2100, 3), (2101, 7)] {
        assert_eq!(kept_from(&mut log, by_time(100), now, 7).0, from, "at {now}");
    }
}

#[test]
fn future_timestamp_retains_its_segment_and_later_ones() {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    for timestamp in [1, 2, 3, 4, 1_000_000, 5, 6, 7, 8, 9] {
        append_with_timestamp(&mut log, timestamp);
    }
    assert_eq!(kept_from(&mut log, by_time(100), 5000, 10).0, 3);
    assert_eq!(kept_from(&mut log, by_time(100), 1_000_101, 10).0, 10);
}

#[test]
fn jitter_rolls_segments_early_and_deterministically() {
    let config = LogConfig { segment_ms: 1000, segment_jitter_ms: 400, ..LogConfig::default() };
    let closed_after = |name: String| {
        let opened = Log::open(MemoryDisk::default(), PathBuf::from(name), config.clone(), point(0));
        let mut log = finish(opened).expect("opens").0;
        let waited = (0..).step_by(20).find(|waited| {
            append_with_timestamp(&mut log, 5000 + waited);
            log.segments() > 1
        });
        waited.expect("the log rolls")
    };
    let all: Vec<i64> = (0..40).map(|index| closed_after(format!("t-{index}"))).collect();
    assert!(all.iter().all(|waited| (600..=1020).contains(waited)), "closed after {all:?}");
    assert!(all.iter().max() > all.iter().min().map(|min| min + 200).as_ref(), "closed together: {all:?}");
    assert_eq!(closed_after("t-0".into()), all[0], "the jitter is deterministic");
}

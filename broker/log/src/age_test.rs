//! Retention on logs whose batch headers hide newer records, and segments that age without timestamps.

use super::*;
use crate::recovery_tests::{TestLog, open, point, sync};
use crate::scan::tests::{append, with_payload, zstd};
use crate::{AppendBatch, LogConfig, Retention};
use memory_disk::{MemoryDisk, finish};
use model::LeaderEpoch;
use records::batch::{BatchBuilder, BatchHeader};

const RETENTION: Retention = Retention { bytes: None, ms: Some(100) };

/// The log start offset that retention computes at `now`.
fn start_at(log: &mut TestLog, now: i64) -> i64 {
    match log.plan_retention(RETENTION, Timestamp(now), log.end().0) {
        Some(look) => log.finish_retention(finish(look.read(drop)).unwrap()).0,
        None => log.start().0,
    }
}

fn reopen(disk: &MemoryDisk, mut log: TestLog) -> TestLog {
    sync(disk, &mut log);
    let end = finish(log.close()).unwrap();
    open(disk, point(end.0))
}

fn uncompressed(log: &TestLog, timestamp: i64, len: usize) -> AppendBatch {
    let mut builder = BatchBuilder::new(log.end().0, LeaderEpoch(0));
    builder.push(Timestamp(timestamp), None, Some(&vec![0; len]));
    let batch = builder.build();
    AppendBatch::whole(BatchHeader::parse(&batch).unwrap(), batch)
}

#[test]
fn segment_of_an_earlier_process_stays_until_its_hidden_record_expires() {
    for is_sealed in [false, true] {
        let disk = MemoryDisk::default();
        let mut log = open(&disk, point(0));
        append(zstd(&log, &[(1, 0), (5000, 0), (2, 0)], 2), &mut log);
        if is_sealed {
            finish(log.roll()).unwrap();
        }
        let mut log = reopen(&disk, log);
        assert_eq!(start_at(&mut log, 1000), 0);
        assert!(
            log.plan_retention(RETENTION, Timestamp(5100), Offset(3)).is_none(),
            "the segment is read once"
        );
        assert_eq!(start_at(&mut log, 5101), 3);
    }
}

#[test]
fn copied_batch_stays_until_its_hidden_record_expires() {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    disk.set_now_ms(5050);
    append(zstd(&log, &[(1, 0), (5000, 0), (2, 0)], 2), &mut log);
    assert_eq!((start_at(&mut log, 5100), start_at(&mut log, 5101)), (0, 3));
}

#[test]
fn unreadable_batch_is_as_old_as_its_file() {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    disk.set_now_ms(5000);
    let header = BatchHeader::parse(&zstd(&log, &[(1, 0)], 1)).unwrap();
    append(with_payload(header, b"not zstd"), &mut log);
    assert_eq!((start_at(&mut log, 5100), start_at(&mut log, 5101)), (0, 1));
}

#[test]
fn checkpoint_keeps_the_validated_offset_across_restarts() {
    let disk = MemoryDisk::default();
    let validated =
        |log: &TestLog| finish(validated_from(&log.view(), log.opened_end, limits().age_checkpoint_bytes));
    let mut log = open(&disk, point(0));
    for expected in [1, 1, 3] {
        append(zstd(&log, &[(1, 0)], 1), &mut log);
        log = reopen(&disk, log);
        if expected == 3 {
            disk.put("t-0/validated-offset-checkpoint", b"0\n1\n1");
        }
        assert_eq!(validated(&log), Offset(expected));
    }
}

#[test]
fn segment_rolls_by_the_clock_when_a_batch_has_no_timestamp() {
    for (first, later) in [(-1, 7), (-1, -1), (7, -1)] {
        let mut log = open(&MemoryDisk::default(), point(0));
        log.set_config(LogConfig { segment_ms: 200, ..LogConfig::default() });
        for (timestamp, now, segments) in [(first, 1000, 1), (later, 1200, 1), (later, 1201, 2)] {
            finish(log.append_at(&[uncompressed(&log, timestamp, 1)], Timestamp(now))).unwrap();
            assert_eq!(log.segments(), segments, "timestamps {first} and {later} at {now}");
        }
    }
}

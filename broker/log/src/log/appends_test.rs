//! Tests of appends and rolls.

use super::*;

#[test]
fn append_of_several_batches_stores_all() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    let batches: Vec<_> = (0..5).map(|base| batch(base, 3, 0, b"value")).collect();
    // The log's size and a full read must both equal the total size of the batches.
    let len: usize = batches.iter().map(|batch| batch.head.len()).sum();
    finish(log.append(&batches)).unwrap();
    assert_eq!((log.size_bytes(), read(&log, 0, usize::MAX, false).len()), (len as u64, len));
}

#[test]
fn log_rolls_by_size_by_time_and_on_full_index() {
    let disk = MemoryDisk::default();
    let config = LogConfig { segment_bytes: 150, segment_ms: 1000, ..LogConfig::default() };
    let mut log = open(&disk, &config, Recovery::default());
    // 69 bytes each: two fit.
    for timestamp in [0, 1000, 1000, 2001] {
        append(&mut log, 0, timestamp, b"x");
    }
    assert_eq!(logs(&disk), ["", "2", "3"], "by size at 2, by time at 3");
    let config = LogConfig { segment_index_bytes: 16, index_interval_bytes: 0, ..LogConfig::default() };
    log.set_config(config);
    for _ in 0..4 {
        append(&mut log, 0, 2001, b"x");
    }
    assert!(log.segments() > 3, "by index");
    assert_eq!(read(&log, 0, usize::MAX, false).len(), 138, "a slice covers one segment");
}

#[test]
fn oversized_batch_gets_its_own_segment() {
    let disk = MemoryDisk::default();
    let config = LogConfig { segment_bytes: 100, ..LogConfig::default() };
    let mut log = open(&disk, &config, Recovery::default());
    append(&mut log, 0, 0, &[b'x'; 500]);
    append(&mut log, 0, 0, &[b'x'; 500]);
    assert_eq!(logs(&disk), ["", "1"]);
    assert!(read(&log, 1, 10, false).is_empty(), "the batch exceeds max_bytes and at_least_one is false");
    assert!(read(&log, 1, 10, true).len() > 500);
}

#[test]
fn write_error_fails_log_but_full_disk_does_not() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    append(&mut log, 0, 0, b"x");
    disk.set_space(Some(20));
    let second = [batch(1, 0, 0, b"longer")];
    assert!(matches!(finish(log.append(&second)), Err(AppendError::NoSpace(_))));
    assert_eq!(log.end(), LogEnd(Offset(1)));
    disk.set_space(None);
    let shown = disk.content("t-0/00000000000000000000.log").unwrap().len();
    assert_eq!(shown as u64, log.size_bytes(), "the partial write was truncated");
    finish(log.append(&second)).unwrap();
    sync(&disk, &mut log);
    append(&mut log, 0, 0, b"x");
    disk.fail_writes(1);
    assert!(matches!(finish(log.append(&[batch(3, 0, 0, b"y")])), Err(AppendError::Io(_))));
    assert!(log.is_failed());
    assert_eq!(log.end(), LogEnd(Offset(3)));
    assert!(log.begin_sync().is_none(), "a failed log does not sync");
    assert!(matches!(finish(log.append(&[batch(3, 0, 0, b"y")])), Err(AppendError::Fenced(_))));
    assert!(matches!(finish(log.roll()), Err(AppendError::Fenced(_))));
    assert!(finish(log.close()).is_err(), "a failed log cannot close cleanly");
}

#[test]
fn fsync_error_during_roll_fails_log() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    append(&mut log, 0, 0, b"x");
    disk.fail_syncs(1);
    assert!(matches!(finish(log.roll()), Err(AppendError::Io(_))));
    assert!(log.is_failed());
}

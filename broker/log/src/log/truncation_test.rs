//! Tests of a truncation beside fsyncs, reads and epochs.

use super::*;

#[test]
fn sync_started_before_truncation_does_not_advance_durable_end() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    (0..3).for_each(|_| append(&mut log, 0, 0, b"old"));
    let ticket = log.begin_sync().unwrap();
    let done = finish(ticket.run(&disk)).unwrap();
    finish(log.truncate(Offset(1))).unwrap();
    (0..2).for_each(|_| append(&mut log, 1, 0, b"new"));
    assert_eq!(log.finish_sync(done), DurableEnd(Offset(0)), "the sync covered the truncated records");
    assert_eq!(sync(&disk, &mut log), DurableEnd(Offset(3)));
}

#[test]
fn truncation_at_log_end_removes_epochs_without_records() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    append(&mut log, 1, 0, b"x");
    log.begin_epoch(LeaderEpoch(2));
    assert_eq!(log.latest_epoch(), Some(LeaderEpoch(2)));
    assert_eq!(log.epoch_end_offset(LeaderEpoch(1)).unwrap().end, Offset(1));
    finish(log.truncate(Offset(1))).unwrap();
    assert_eq!(log.latest_epoch(), Some(LeaderEpoch(1)), "KAFKA-10706");
}

#[test]
fn slice_of_truncated_log_returns_whole_batches_or_error() {
    let disk = MemoryDisk::default();
    let config = LogConfig { segment_bytes: 150, ..LogConfig::default() };
    let mut log = open(&disk, &config, Recovery::default());
    (0..6).for_each(|_| append(&mut log, 0, 0, b"x"));
    let slice = |log: &TestLog, from| log.slice(Offset(from), log.end().0, 1000, true);
    let (sealed, active, removed) = (slice(&log, 0), slice(&log, 5), slice(&log, 3));
    finish(log.truncate(Offset(1))).unwrap();
    assert_eq!(finish(sealed.read()).unwrap().len(), 69);
    assert_eq!(finish(removed.read()).unwrap_err().defect(), Some(Defect::Missing));
    // The slice holds the active segment's file open, so it can still read the old data.
    assert_eq!(finish(active.read()).unwrap().len(), 69);
}

/// The leader's first record is so far ahead that the follower has no segment at its log start offset.
#[test]
fn truncation_below_the_first_segment_resets_the_log() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    finish(log.append(&[batch(3 << 30, 0, 1, b"far")])).unwrap();
    assert_eq!(finish(log.end_after_truncation(Offset(5))), Offset(5));
    assert_eq!(finish(log.truncate(Offset(5))), Ok(LogEnd(Offset(5))));
    append(&mut log, 1, 1, b"near");
    sync(&disk, &mut log);
    disk.power_loss(0);
    assert_eq!(read(&fresh(&disk), 5, usize::MAX, true), batch(5, 1, 1, b"near").head);
}

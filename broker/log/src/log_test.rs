//! Unit tests of appends, syncs, reads, truncation and recovery.

use crate::segment_list::tests::LIST;
use crate::*;
use bytes::Bytes;
use memory_disk::{MemoryDisk, finish};
use model::{DurableEnd, LeaderEpoch, LogEnd, Offset, Timestamp};
use records::batch::{BatchBuilder, BatchHeader, Compression, HEADER_LEN};
use std::path::PathBuf;

type TestLog = Log<MemoryDisk>;

fn try_open(
    disk: &MemoryDisk,
    config: &LogConfig,
    recovery: Recovery,
) -> Result<(TestLog, Recovered), OpenError> {
    finish(Log::open(disk.clone(), PathBuf::from("t-0"), config.clone(), recovery))
}

fn open(disk: &MemoryDisk, config: &LogConfig, recovery: Recovery) -> TestLog {
    try_open(disk, config, recovery).expect("opens").0
}

fn fresh(disk: &MemoryDisk) -> TestLog {
    open(disk, &LogConfig::default(), Recovery::default())
}

fn batch(base: i64, epoch: i32, timestamp: i64, value: &[u8]) -> AppendBatch {
    let mut builder = BatchBuilder::new(Offset(base), LeaderEpoch(epoch));
    builder.push(Timestamp(timestamp), None, Some(value));
    let bytes = builder.build();
    AppendBatch::whole(BatchHeader::parse(&bytes).unwrap(), bytes)
}

fn append(log: &mut TestLog, epoch: i32, timestamp: i64, value: &[u8]) {
    let batch = batch(log.end().0.0, epoch, timestamp, value);
    finish(log.append(&[batch])).expect("appends");
}

fn sync(disk: &MemoryDisk, log: &mut TestLog) -> DurableEnd {
    let ticket = log.begin_sync().expect("something is dirty");
    let done = finish(ticket.run(disk)).expect("syncs");
    log.finish_sync(done)
}

fn read(log: &TestLog, from: i64, max_bytes: usize, at_least_one: bool) -> Bytes {
    finish(log.slice(Offset(from), log.end().0, max_bytes, at_least_one).read()).expect("reads")
}

fn logs(disk: &MemoryDisk) -> Vec<String> {
    let digits = |path: &String| path.strip_prefix("t-0/")?.strip_suffix(".log").map(str::to_owned);
    disk.paths().iter().filter_map(digits).map(|name| name.trim_start_matches('0').to_owned()).collect()
}

#[test]
fn only_synced_records_survive_power_loss() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    append(&mut log, 0, 1, b"x");
    assert_eq!((log.end(), log.durable_end()), (LogEnd(Offset(1)), DurableEnd(Offset(0))));
    assert_eq!(sync(&disk, &mut log), DurableEnd(Offset(1)));
    assert!(log.begin_sync().is_none(), "nothing is dirty");
    append(&mut log, 0, 1, b"y");
    drop(log);
    disk.power_loss(0);
    let log = fresh(&disk);
    assert_eq!((log.end(), log.durable_end()), (LogEnd(Offset(1)), DurableEnd(Offset(1))));
    assert_eq!(log.latest_epoch(), Some(LeaderEpoch(0)));
}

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

/// An index entry points to the preceding batch, which may be equally large.
#[test]
fn read_of_large_batch_skips_preceding_batch() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    let long = vec![7u8; 200_000];
    let batches = [0, 2, 4, 6].map(|base| {
        let mut builder = BatchBuilder::new(Offset(base), LeaderEpoch(0));
        builder.push(Timestamp(1), None, Some(&long[..]));
        builder.push(Timestamp(1), None, Some(b"short"));
        let bytes = builder.build();
        AppendBatch::whole(BatchHeader::parse(&bytes).unwrap(), bytes)
    });
    finish(log.append(&batches)).unwrap();
    for batch in &batches {
        let before = disk.bytes_read();
        assert_eq!(read(&log, batch.header.base_offset.0, 250_000, false), batch.head);
        let read = disk.bytes_read() - before;
        assert!(read < 280_000, "{read} bytes at {}", batch.header.base_offset);
    }
}

#[test]
fn group_commit_syncs_many_logs_at_once() {
    let disk = MemoryDisk::default();
    let config = LogConfig::default();
    let mut logs: Vec<TestLog> = (0..3)
        .map(|index| {
            let dir = PathBuf::from(format!("t-{index}"));
            finish(Log::open(disk.clone(), dir, config.clone(), Recovery::default())).unwrap().0
        })
        .collect();
    logs.iter_mut().for_each(|log| append(log, -1, 0, b"x"));
    let rounds = disk.sync_calls();
    let tickets = logs.iter_mut().map(|log| log.begin_sync().unwrap()).collect();
    let round = finish(group_commit(&disk, tickets)).unwrap();
    assert_eq!(disk.sync_calls() - rounds, 1);
    for (log, done) in logs.iter_mut().zip(round) {
        assert_eq!(log.finish_sync(done), DurableEnd(Offset(1)));
    }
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
fn recovery_rewrites_records_after_failed_fsync() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    append(&mut log, 0, 0, b"x");
    let ticket = log.begin_sync().unwrap();
    disk.fail_syncs(1);
    let error = finish(ticket.run(&disk)).unwrap_err();
    log.fail_sync(&error);
    assert!(log.begin_sync().is_none(), "no retry");
    drop(log);
    disk.kill();
    // After a kill without power loss, the record is readable but only from the page cache.
    let (log, found) = try_open(&disk, &LogConfig::default(), Recovery::default()).unwrap();
    assert_eq!((log.durable_end(), found.rewritten_bytes), (DurableEnd(Offset(1)), log.size_bytes()));
    drop(log);
    disk.power_loss(0);
    assert_eq!(fresh(&disk).end(), LogEnd(Offset(1)));
}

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
fn empty_epoch_does_not_cover_records_appended_after_restart() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    append(&mut log, 1, 0, b"x");
    log.begin_epoch(LeaderEpoch(5));
    for expected in 2..4 {
        let recovery_point = finish(log.close()).unwrap();
        let recovery = Recovery { clean: true, recovery_point, ..Recovery::default() };
        log = open(&disk, &LogConfig::default(), recovery);
        // A record of epoch 1, replicated from the earlier leader, which alone had it and is the leader
        // again.
        append(&mut log, 1, 0, b"y");
        assert_eq!(log.end(), LogEnd(Offset(expected)));
        assert_eq!(log.epoch_at(Offset(1)), Some(LeaderEpoch(1)));
    }
}

#[test]
fn recovery_removes_epochs_of_truncated_records() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    for epoch in [0, 1] {
        append(&mut log, epoch, 0, b"x");
        sync(&disk, &mut log);
    }
    finish(log.truncate(Offset(0))).unwrap();
    drop(log);
    let epochs = disk.content("t-0/leader-epoch-checkpoint").unwrap();
    assert_eq!(epochs.trim_ascii_end(), b"0\n2\n0 0\n1 1", "not synced since");
    drop(fresh(&disk));
    assert_eq!(disk.content("t-0/leader-epoch-checkpoint").unwrap(), b"0\n0\n");
}

#[test]
fn open_rebuilds_an_outdated_epoch_checkpoint_but_ignores_one_changed_epoch() {
    let checkpoint = "t-0/leader-epoch-checkpoint";
    for [clean, producers, rolls] in (0..8).map(|bits| [1, 2, 4].map(|bit| bits & bit != 0)) {
        let config = LogConfig { producers, segment_bytes: 150, ..LogConfig::default() };
        let disk = MemoryDisk::default();
        let (mut log, mut copies) = (open(&disk, &config, Recovery::default()), Vec::new());
        for epoch in [1, 3, 4] {
            (0..4).for_each(|_| append(&mut log, epoch, 0, b"x"));
            sync(&disk, &mut log);
            copies.push(disk.content(checkpoint).unwrap());
        }
        if rolls {
            finish(log.roll()).unwrap();
        }
        let expected = log.epochs().to_vec();
        finish(log.close()).unwrap();
        let recovery = Recovery { recovery_point: Offset(12), clean, ..Recovery::default() };
        for copy in copies {
            disk.put(checkpoint, &copy);
            assert_eq!(open(&disk, &config, recovery).epochs(), expected, "clean: {clean}");
        }
        let path = "t-0/00000000000000000002.log";
        disk.flip(path, disk.content(path).unwrap().len() / 2 + 15, 2);
        assert_eq!(open(&disk, &config, recovery).epochs(), expected, "clean: {clean}");
    }
}

#[test]
fn corruption_fails_open_below_recovery_point_and_truncates_above() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    (0..3).for_each(|_| append(&mut log, 0, 0, b"value"));
    sync(&disk, &mut log);
    drop(log);
    let path = "t-0/00000000000000000000.log";
    let mut content = disk.content(path).unwrap();
    let batch_len = content.len() / 3;
    content[batch_len + 16] = 9;
    disk.put(path, &content);
    let known = Recovery { recovery_point: Offset(3), ..Recovery::default() };
    let result = try_open(&disk, &LogConfig::default(), known);
    assert!(
        matches!(result.err(), Some(OpenError::Damaged { position, .. }) if position == batch_len as u64)
    );
    let (log, found) = try_open(&disk, &LogConfig::default(), Recovery::default()).unwrap();
    assert_eq!((log.end(), found.truncated_bytes), (LogEnd(Offset(1)), 2 * batch_len as u64));
    drop(log);
    let lost = try_open(&disk, &LogConfig::default(), known);
    assert_eq!(lost.err(), Some(OpenError::Lost { end: Offset(1), reached: Offset(3) }));
}

#[test]
fn recovery_truncates_log_at_gap_between_segments() {
    let disk = MemoryDisk::default();
    let config = LogConfig { segment_bytes: 150, ..LogConfig::default() };
    let mut log = open(&disk, &config, Recovery::default());
    (0..6).for_each(|_| append(&mut log, 0, 0, b"x"));
    sync(&disk, &mut log);
    drop(log);
    let path = "t-0/00000000000000000002.log";
    let cut = disk.content(path).unwrap()[..100].to_vec();
    disk.put(path, &cut);
    let log = open(&disk, &config, Recovery::default());
    assert_eq!(log.end(), LogEnd(Offset(3)));
    assert_eq!(logs(&disk), ["", "2"]);
    drop(log);
    disk.power_loss(0);
    assert_eq!(logs(&disk), ["", "2"], "removed segments stay removed");
}

#[test]
fn recovery_rewrites_only_batches_above_recovery_point() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    (0..4).for_each(|_| append(&mut log, 0, 0, b"x"));
    sync(&disk, &mut log);
    let one = log.size_bytes() / 4;
    drop(log);
    let recovery = Recovery { recovery_point: Offset(3), ..Recovery::default() };
    let (log, found) = try_open(&disk, &LogConfig::default(), recovery).unwrap();
    assert_eq!((found.rewritten_bytes, found.truncated_bytes), (one, 0));
    assert_eq!(logs(&disk), [""]);
    assert_eq!((read(&log, 0, 1000, false).len() as u64, log.end()), (4 * one, LogEnd(Offset(4))));
    drop(log);
    let recovery = Recovery { recovery_point: Offset(4), ..Recovery::default() };
    let (_, found) = try_open(&disk, &LogConfig::default(), recovery).unwrap();
    assert_eq!(found.rewritten_bytes, 0, "all of it had been synced");
}

#[test]
fn undone_truncation_does_not_expose_batches_of_the_next_segment() {
    for clean in [true, false] {
        let disk = MemoryDisk::default();
        let mut log = fresh(&disk);
        (0..3).for_each(|at| append(&mut log, 0, at, b"x"));
        finish(log.roll()).unwrap();
        append(&mut log, 0, 3, b"x");
        let one = log.size_bytes() / 4;
        let at = |recovery_point| Recovery { recovery_point: Offset(recovery_point), ..Recovery::default() };
        assert_eq!(logs(&disk), ["", "3"]);
        finish(log.close()).unwrap();
        // The releases that moved batches kept no list.
        disk.delete(LIST);
        // Restore the file's length from before the truncation, with other data in the freed blocks.
        let path = "t-0/00000000000000000000.log";
        let mut content = disk.content(path).unwrap();
        let last = content[2 * one as usize..].to_vec();
        content.extend(&last);
        content[3 * one as usize + 7] = 3;
        *content.last_mut().unwrap() ^= 0xff;
        content.extend([0xee; 100]);
        disk.put(path, &content);
        let (log, found) = try_open(&disk, &LogConfig::default(), Recovery { clean, ..at(4) }).unwrap();
        assert_eq!((found.clean, log.end()), (clean, LogEnd(Offset(4))));
        if !clean {
            assert_eq!(
                disk.content(path).unwrap().len() as u64,
                3 * one,
                "recovery truncates the segment again"
            );
        }
        assert_eq!(read(&log, 0, 10_000, false).len() as u64, 3 * one);
        assert_eq!(read(&log, 3, 10_000, false).len() as u64, one);
        for timestamp in 0..4 {
            let found = finish(log.offset_for_timestamp(Timestamp(timestamp)).read()).unwrap();
            assert_eq!(found.map(|found| found.offset), Some(Offset(timestamp)));
        }
    }
}

#[test]
fn log_start_beyond_log_end_resets_log() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    (0..2).for_each(|_| append(&mut log, 0, 0, b"x"));
    drop(log);
    let recovery = Recovery { log_start: Offset(10), ..Recovery::default() };
    let mut log = open(&disk, &LogConfig::default(), recovery);
    assert_eq!((log.start(), log.end()), (Offset(10), LogEnd(Offset(10))));
    append(&mut log, 5, 0, b"y");
    assert_eq!(logs(&disk), ["10"]);
}

#[test]
fn corrupt_offset_index_does_not_change_read_results() {
    let disk = MemoryDisk::default();
    let config = LogConfig { index_interval_bytes: 0, ..LogConfig::default() };
    let mut log = open(&disk, &config, Recovery::default());
    for timestamp in 0..20 {
        append(&mut log, 0, timestamp, b"x");
    }
    let end = finish(log.close()).unwrap();
    let index = "t-0/00000000000000000000.index";
    let good = disk.content(index).unwrap();
    assert_eq!(good.len(), 19 * 8);
    let mut bad = good.clone();
    // Every entry but the last points 5 bytes further.
    bad.chunks_exact_mut(8).take(18).for_each(|entry| entry[7] = entry[7].wrapping_add(5));
    disk.put(index, &bad);
    let recovery = Recovery { clean: true, recovery_point: end, ..Recovery::default() };
    let log = open(&disk, &config, recovery);
    for offset in 0..20 {
        let bytes = read(&log, offset, 1, true);
        assert_eq!(BatchHeader::parse(&bytes).unwrap().base_offset, Offset(offset));
        let found = finish(log.offset_for_timestamp(Timestamp(offset)).read()).unwrap().unwrap();
        assert_eq!(found.offset, Offset(offset));
    }
}

#[test]
fn read_skips_compacted_gap() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    append(&mut log, 0, 0, b"x");
    finish(log.append(&[batch(10, 0, 0, b"y"), batch(20, 0, 0, b"z")])).unwrap();
    assert_eq!(log.end(), LogEnd(Offset(21)));
    for (from, base) in [(0, 0), (1, 10), (10, 10), (11, 20), (20, 20)] {
        let bytes = read(&log, from, 1, true);
        assert_eq!(BatchHeader::parse(&bytes).unwrap().base_offset, Offset(base), "from {from}");
    }
    drop(log);
    assert_eq!(fresh(&disk).end(), LogEnd(Offset(21)));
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

#[test]
fn fsync_error_during_roll_fails_log() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    append(&mut log, 0, 0, b"x");
    disk.fail_syncs(1);
    assert!(matches!(finish(log.roll()), Err(AppendError::Io(_))));
    assert!(log.is_failed());
}

#[test]
fn undecodable_batch_does_not_fail_timestamp_search() {
    let disk = MemoryDisk::default();
    let mut log = fresh(&disk);
    append(&mut log, 0, 1, b"x");
    let whole = batch(1, 0, 50, b"not gzip");
    let mut header = whole.header;
    header.attributes = header.attributes.with_compression(Compression::Gzip);
    header.crc = header.computed_crc(&whole.head[HEADER_LEN..]);
    let (head, rest) = header.pieces(&whole.head);
    finish(log.append(&[AppendBatch { header, head, rest }])).unwrap();
    append(&mut log, 0, 60, b"y");
    for (target, offset) in [(1, 0), (2, 1), (50, 1), (51, 2)] {
        let found = finish(log.offset_for_timestamp(Timestamp(target)).read()).unwrap().unwrap();
        assert_eq!(found.offset, Offset(offset), "at {target}");
    }
}

/// The operation on a reopened log before it is appended to again.
#[derive(Clone, Copy, Debug)]
enum AfterReopen {
    Unchanged,
    TruncatedTo(i64),
    Closed,
}

impl AfterReopen {
    fn reopen(self, disk: &MemoryDisk, log: TestLog) -> TestLog {
        let recovery_point = log.recovery_point();
        drop(log);
        let recovery = Recovery { recovery_point, ..Recovery::default() };
        let mut log = open(disk, &LogConfig::default(), recovery);
        match self {
            AfterReopen::Unchanged => log,
            AfterReopen::TruncatedTo(to) => {
                finish(log.truncate(Offset(to))).unwrap();
                log
            }
            AfterReopen::Closed => {
                let recovery_point = finish(log.close()).unwrap();
                let recovery = Recovery { clean: true, recovery_point, ..Recovery::default() };
                open(disk, &LogConfig::default(), recovery)
            }
        }
    }
}

#[test]
fn append_avoids_file_whose_fsync_may_have_failed() {
    for goes_on in [
        AfterReopen::Unchanged,
        AfterReopen::TruncatedTo(2),
        AfterReopen::TruncatedTo(0),
        AfterReopen::Closed,
    ] {
        let disk = MemoryDisk::default();
        let mut log = fresh(&disk);
        (0..3).for_each(|_| append(&mut log, 0, 1, b"x"));
        sync(&disk, &mut log);
        // This failed fsync loses no data and leaves no trace on disk.
        log.begin_epoch(LeaderEpoch(1));
        disk.fail_syncs(1);
        finish(log.begin_sync().expect("an epoch has begun").run(&disk)).expect_err("the sync fails");
        disk.kill();
        let mut log = goes_on.reopen(&disk, log);
        append(&mut log, 2, 1, b"y");
        let end = sync(&disk, &mut log);
        drop(log);
        disk.power_loss(0);
        assert_eq!(fresh(&disk).end().0, end.0, "{goes_on:?}: synced records were lost");
    }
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

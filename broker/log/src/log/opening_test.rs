//! Tests of the records and epochs with which a log opens.

use super::*;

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

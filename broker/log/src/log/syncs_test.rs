//! Tests of what an fsync makes durable, also after one has failed.

use super::*;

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

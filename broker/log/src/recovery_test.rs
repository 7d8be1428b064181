//! Tests that interrupt recovery at each disk operation, with many power loss outcomes.

use crate::producers::BatchMetadata;
use crate::{AppendBatch, Log, LogConfig, OpenError, Recovery};
use memory_disk::{MemoryDisk, finish, run};
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};
use records::batch::{BatchBuilder, BatchHeader, split};
use runtime::Disk;
use std::path::PathBuf;

pub(crate) type TestLog = Log<MemoryDisk>;

pub(crate) fn config() -> LogConfig {
    LogConfig { index_interval_bytes: 0, segment_bytes: 2000, ..LogConfig::default() }
}

pub(crate) fn point(recovery_point: i64) -> Recovery {
    Recovery { recovery_point: Offset(recovery_point), ..Recovery::default() }
}

pub(crate) fn open(disk: &MemoryDisk, recovery: Recovery) -> TestLog {
    finish(Log::open(disk.clone(), PathBuf::from("t-0"), config(), recovery)).expect("opens").0
}

/// Number of producers, which alternate.
const PRODUCERS: i64 = 2;

/// A batch of one record and 571 bytes. Three fit in a segment.
pub(crate) fn batch(base: i64) -> AppendBatch {
    let builder = BatchBuilder::new(Offset(base), LeaderEpoch(base as i32 / 4));
    let mut builder = builder.producer(ProducerId(base % PRODUCERS), 0, (base / PRODUCERS) as i32);
    builder.push(Timestamp(base), None, Some(&[b'0' + base as u8; 500]));
    let bytes = builder.build();
    AppendBatch::whole(BatchHeader::parse(&bytes).expect("just built"), bytes)
}

pub(crate) fn append(log: &mut TestLog, count: usize) {
    for _ in 0..count {
        let next = batch(log.end().0.0);
        finish(log.append(&[next])).expect("appends");
    }
}

pub(crate) fn sync(disk: &MemoryDisk, log: &mut TestLog) {
    let done = finish(log.begin_sync().expect("dirty").run(disk)).expect("syncs");
    log.finish_sync(done);
}

pub(crate) fn check(log: &TestLog, durable: i64) {
    assert!(log.end().0 >= Offset(durable), "durable up to {durable}, found {}", log.end());
    let bytes: usize = (0..log.end().0.0).map(|base| batch(base).head.len()).sum();
    assert_eq!(log.size_bytes(), bytes as u64, "the segments contain extra bytes");
    check_records(log);
}

/// Checks that every producer with a batch in the log is in the table, and that entries for deleted batches
/// are correct.
pub(crate) fn check_producers(log: &TestLog) {
    for id in 0..PRODUCERS {
        let kept = |base| BatchMetadata {
            last_sequence: (base / PRODUCERS) as i32,
            last_offset: Offset(base),
            offset_delta: 0,
            timestamp: Timestamp(base),
        };
        let all: Vec<BatchMetadata> =
            (0..log.end().0.0).filter(|base| base % PRODUCERS == id).map(kept).collect();
        let found = log.producers().get(ProducerId(id)).map_or(&[][..], |producer| producer.batches());
        assert!(found.iter().all(|found| all.contains(found)), "{id}: {found:?}");
        let within = |kept: &&BatchMetadata| kept.last_offset >= log.start();
        let last: Vec<&BatchMetadata> = all.iter().rev().take(5).rev().filter(within).collect();
        assert_eq!(
            found.iter().filter(within).collect::<Vec<_>>(),
            last,
            "{id} in {}..{}",
            log.start(),
            log.end()
        );
    }
}

/// Reads and searches every record from the log start offset on.
pub(crate) fn check_records(log: &TestLog) {
    check_producers(log);
    let mut from = log.start();
    while from < log.end().0 {
        let bytes = finish(log.slice(from, log.end().0, 1, true).read()).expect("reads");
        let found = split(bytes).next().expect("a batch").expect("a whole one");
        assert_eq!(found, batch(from.0).head, "at {from}");
        let search = log.offset_for_timestamp(Timestamp(from.0)).read();
        assert_eq!(finish(search).expect("reads").expect("found").offset, from);
        assert_eq!(log.epoch_at(from), Some(LeaderEpoch(from.0 as i32 / 4)));
        from = from.plus(1);
    }
}

/// A disk with five batches from before a clean shutdown, three more that are synced, and two that are not.
fn disk_after_kill() -> MemoryDisk {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, 5);
    finish(log.close()).expect("closes");
    let mut log = open(&disk, Recovery { clean: true, ..point(5) });
    append(&mut log, 3);
    sync(&disk, &mut log);
    append(&mut log, 2);
    disk
}

#[test]
fn crash_at_any_operation_of_recovery_loses_nothing_durable() {
    for recovery_point in [0, 5, 7] {
        for operations in 0.. {
            let mut finished = false;
            for seed in 0..10 {
                let disk = disk_after_kill();
                disk.stop_after(Some(operations));
                let interrupted =
                    Log::open(disk.clone(), PathBuf::from("t-0"), config(), point(recovery_point));
                finished = run(interrupted).is_some();
                disk.power_loss(seed);
                let mut log = open(&disk, point(recovery_point));
                check(&log, 8);
                append(&mut log, 1);
                sync(&disk, &mut log);
                let end = log.end().0.0;
                drop(log);
                disk.power_loss(seed + 2);
                check(&open(&disk, point(recovery_point)), end);
                check(&open(&disk, point(end)), end);
            }
            if finished {
                break;
            }
        }
    }
}

#[test]
fn power_loss_in_recovery_after_killed_recovery_loses_nothing_durable() {
    let recover = |disk: &MemoryDisk, recovery_point, operations| {
        disk.stop_after(Some(operations));
        let opened =
            run(Log::open(disk.clone(), PathBuf::from("t-0"), config(), point(recovery_point))).is_some();
        disk.stop_after(None);
        opened
    };
    for recovery_point in [0, 5, 7] {
        for killed in 0.. {
            let mut finished = false;
            for power_loss_at in 0.. {
                let disk = disk_after_kill();
                finished = recover(&disk, recovery_point, killed);
                let all = recover(&disk, recovery_point, power_loss_at);
                disk.power_loss(killed * 100 + power_loss_at);
                check(&open(&disk, point(recovery_point)), 8);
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

/// Recovery after a kill truncates only the partial last write.
#[test]
fn killed_recovery_is_not_reported_as_corruption() {
    const LAST: &str = "t-0/00000000000000000009.log";
    for recovery_point in [0, 5, 7] {
        let recovery = Recovery { killed: true, ..point(recovery_point) };
        for operations in 0.. {
            let disk = disk_after_kill();
            disk.put(LAST, &disk.content(LAST).expect("the last batch")[..300]);
            disk.stop_after(Some(operations));
            let finished = run(Log::open(disk.clone(), PathBuf::from("t-0"), config(), recovery)).is_some();
            disk.stop_after(None);
            let log = open(&disk, recovery);
            assert_eq!(log.end().0, Offset(9));
            check(&log, 9);
            if finished {
                break;
            }
        }
    }
}

#[test]
fn recovery_of_sealed_segments_with_correct_indexes_needs_no_space_or_inode() {
    for (space, files) in [(Some(0), None), (Some(5), None), (None, Some(0)), (None, Some(1))] {
        for seed in 0..8 {
            let disk = MemoryDisk::default();
            append(&mut open(&disk, point(0)), 8);
            let indexes = || {
                let paths = disk.paths().into_iter().filter(|path| path.contains("index"));
                Vec::from_iter(paths.map(|path| (disk.content(&path), path)))
            };
            let before = indexes();
            assert_eq!(before.len(), 4);
            disk.set_space(space);
            disk.set_files_left(files);
            check(&open(&disk, point(0)), 8);
            disk.power_loss(seed);
            assert_eq!(indexes(), before, "the indexes are durable");
        }
    }
}

#[test]
fn recovery_on_full_disk_removes_its_temporary_files() {
    let disk = disk_after_kill();
    disk.delete("t-0/00000000000000000006.index");
    disk.set_space(Some(10));
    let opened = finish(Log::open(disk.clone(), PathBuf::from("t-0"), config(), point(5)));
    assert!(matches!(opened.err(), Some(OpenError::Disk(error)) if error.is_shortage()));
    assert!(!disk.paths().iter().any(|path| path.ends_with(".cleaned")), "{:?}", disk.paths());
    disk.set_space(None);
    check(&open(&disk, point(5)), 10);
}

#[test]
fn recovery_of_active_segment_needs_no_space() {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, 1);
    sync(&disk, &mut log);
    append(&mut log, 2);
    drop(log);
    disk.set_space(Some(0));
    assert_eq!(open(&disk, point(0)).segments(), 1);
    disk.power_loss(0);
    check(&open(&disk, point(3)), 3);
}

/// Those releases copied the batches above the recovery point to a `.cleaned` file, removed the old segment's
/// indexes, renamed the copy to a new segment, and then truncated the old one.
#[test]
fn recovery_completes_interrupted_copy_of_earlier_release() {
    let copy = [batch(1).head, batch(2).head].concat();
    for (name, len) in [("log.cleaned", 700), ("log.cleaned", copy.len()), ("log", copy.len())] {
        for recovery_point in [1, 3] {
            let disk = MemoryDisk::default();
            let mut log = open(&disk, point(0));
            append(&mut log, 3);
            sync(&disk, &mut log);
            drop(log);
            disk.put(format!("t-0/00000000000000000001.{name}"), &copy[..len]);
            check(&open(&disk, Recovery { killed: true, ..point(recovery_point) }), 3);
            disk.power_loss(0);
            check(&open(&disk, point(3)), 3);
        }
    }
}

/// Even the stale indexes are left in place. They must not reappear next to a later segment.
#[test]
fn recovery_of_settled_idle_log_needs_no_fsync() {
    for seed in 0..200 {
        let disk = MemoryDisk::default();
        let mut log = open(&disk, point(0));
        append(&mut log, 5);
        finish(log.close()).expect("closes");
        // Started again, and killed.
        drop(open(&disk, Recovery { clean: true, ..point(5) }));
        assert!(finish(disk.sync_all()));
        let before = (disk.paths(), disk.sync_calls());
        let mut log = open(&disk, Recovery { settled: true, ..point(5) });
        assert_eq!((disk.paths(), disk.sync_calls()), before, "touched");
        check(&log, 5);
        append(&mut log, 1);
        finish(log.roll()).expect("rolls");
        drop(log);
        disk.power_loss(seed);
        check(&open(&disk, point(5)), 5);
    }
}

#[test]
fn partial_write_truncated_before_roll_does_not_reappear() {
    for seed in 0..2000 {
        let disk = MemoryDisk::default();
        let mut log = open(&disk, point(0));
        append(&mut log, 2);
        sync(&disk, &mut log);
        disk.set_space(Some(100));
        finish(log.append(&[batch(2)])).expect_err("full");
        disk.set_space(None);
        finish(log.roll()).expect("rolls");
        drop(log);
        disk.power_loss(seed);
        // The recovery point is the next segment's base offset, so recovery trusts the first segment's
        // length.
        let log = open(&disk, point(2));
        check(&log, 2);
    }
}

#[test]
fn partial_write_truncated_before_kill_does_not_reappear() {
    for seed in 0..200 {
        let disk = MemoryDisk::default();
        let mut log = open(&disk, point(0));
        disk.set_space(Some(600));
        finish(log.append(&[batch(0), batch(1)])).expect_err("full");
        disk.set_space(None);
        drop(log);
        assert_eq!(open(&disk, point(0)).end().0, Offset(0));
        disk.power_loss(seed);
        assert_eq!(
            open(&disk, point(0)).end().0,
            Offset(0),
            "a batch of a failed append reappeared: seed {seed}"
        );
    }
}

#[test]
fn segment_rolled_before_kill_is_durable_after_recovery() {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, 3);
    sync(&disk, &mut log);
    finish(log.roll()).expect("rolls");
    drop(log);
    let mut log = open(&disk, point(3));
    append(&mut log, 1);
    sync(&disk, &mut log);
    drop(log);
    disk.power_loss(0);
    check(&open(&disk, point(3)), 4);
}

/// A crash may restore the truncated batches and the entries of either index, in any combination.
#[test]
fn recovery_truncates_reappeared_batches_and_index_entries_of_sealed_segment() {
    const SEALED: &str = "t-0/00000000000000000000";
    let file = |suffix: &str| format!("{SEALED}.{suffix}");
    for back in 1..8 {
        let disk = MemoryDisk::default();
        let mut log = open(&disk, point(0));
        append(&mut log, 5);
        sync(&disk, &mut log);
        drop(log);
        let [log, index, times] =
            ["log", "index", "timeindex"].map(|suffix| disk.content(file(suffix)).unwrap());
        let entry = |fields: &[i32]| fields.iter().flat_map(|field| field.to_be_bytes()).collect::<Vec<u8>>();
        let (position, next) = (log.len() as i32, batch(3).head.len() as i32);
        if back & 1 != 0 {
            disk.put(file("log"), &[&log[..], &batch(3).head, &batch(4).head].concat());
        }
        if back & 2 != 0 {
            let entries = entry(&[3, position, 4, position + next]);
            disk.put(file("index"), &[&index[..], &entries].concat());
        }
        if back & 4 != 0 {
            disk.put(file("timeindex"), &[&times[..], &entry(&[0, 3, 3])].concat());
        }
        check(&open(&disk, point(5)), 5);
        let found = ["log", "index", "timeindex"].map(|suffix| disk.content(file(suffix)).unwrap());
        assert!(found == [log, index, times], "truncated data remains: {back:#b}");
    }
}

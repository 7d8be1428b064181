//! Tests of what a start makes of the segment list. `tests/log-model` checks that no crash looks like damage.

use super::compare::{Corrections, Expectations};
use super::format::SegmentList;
use crate::cleaner::fixture::clean;
use crate::transactions_fixture::Step::{Abort, Commit, Write};
use crate::transactions_fixture::{Step, append, consume};
use crate::{Damage, Defect, Log, LogConfig, OpenError, Opening, Recovery, Retention, ValidPrefix};
use memory_disk::{MemoryDisk, finish};
use model::{Offset, Timestamp};

pub(crate) const LIST: &str = "t-0/segment-list.deleted";

pub(crate) fn path(base: i64, extension: &str) -> String {
    format!("t-0/{base:020}.{extension}")
}

pub(crate) fn try_open(
    disk: &MemoryDisk,
    recovery: Recovery,
) -> Result<(Log<MemoryDisk>, Corrections), OpenError> {
    open_expecting(disk, recovery, Expectations::default())
}

fn open_expecting(
    disk: &MemoryDisk,
    recovery: Recovery,
    expected: Expectations,
) -> Result<(Log<MemoryDisk>, Corrections), OpenError> {
    let config = LogConfig { index_interval_bytes: 0, ..LogConfig::default() };
    let opened =
        finish(Log::open(disk.clone(), "t-0".into(), config, Opening { recovery, expected, entries: None }));
    opened.map(|(log, found)| (log, found.corrections))
}

/// A log with a sealed and listed segment for each list of batches, and an empty active one.
pub(crate) fn written(segments: &[&[Step]]) -> Log<MemoryDisk> {
    let (mut log, _) = try_open(&MemoryDisk::default(), Recovery::default()).unwrap();
    for steps in segments {
        append(&mut log, steps);
        finish(log.roll()).unwrap();
    }
    finish(log.sync_now()).unwrap();
    let listed = finish(log.begin_listing().unwrap().run()).unwrap();
    log.finish_removal(listed);
    log
}

/// Segments at offsets 0, 4 and 8.
pub(crate) fn three_segments() -> Log<MemoryDisk> {
    let steps: &[Step] = &[Write(1), Write(2), Commit(1), Abort(2)];
    written(&[steps; 3])
}

/// Closes the log, changes its files and opens it again.
pub(crate) fn restart(log: Log<MemoryDisk>, change: impl FnOnce(&MemoryDisk)) -> Log<MemoryDisk> {
    restart_expecting(log, Expectations::default(), change)
}

pub(crate) fn restart_expecting(
    log: Log<MemoryDisk>,
    expected: Expectations,
    change: impl FnOnce(&MemoryDisk),
) -> Log<MemoryDisk> {
    let disk = log.disk.clone();
    let recovery =
        Recovery { clean: true, recovery_point: finish(log.close()).unwrap(), ..Recovery::default() };
    change(&disk);
    open_expecting(&disk, recovery, expected).unwrap().0
}

pub(crate) fn defects(log: &Log<MemoryDisk>) -> Vec<(i64, Defect)> {
    log.damaged_segments().map(|it| (it.offsets.start.0, it.defect)).collect()
}

fn is_readable(log: &Log<MemoryDisk>, offset: i64) -> bool {
    finish(log.slice(Offset(offset), log.end().0, 1, true).read()).is_ok()
}

#[test]
fn a_missing_segment_fails_only_its_own_reads_however_the_process_has_ended() {
    for (base, clean, killed) in [(0, true, false), (0, false, false), (4, false, true), (8, false, false)] {
        let log = three_segments();
        let disk = log.disk.clone();
        finish(log.close()).unwrap();
        disk.delete(path(base, "log"));
        let (log, _) = try_open(&disk, Recovery { clean, killed, ..Recovery::default() }).unwrap();
        let log = restart(log, |_| {});
        assert_eq!((log.start().0, log.end().0.0, defects(&log)), (0, 12, vec![(base, Defect::Missing)]));
        assert_eq!([0, 4, 8].map(|at| is_readable(&log, at)), [0, 4, 8].map(|at| at != base));
    }
}

#[test]
fn segments_that_a_start_has_deleted_are_not_missed_after_the_log_start_offset_is_lowered() {
    let log = three_segments();
    let disk = log.disk.clone();
    finish(log.close()).unwrap();
    drop(try_open(&disk, Recovery { log_start: Offset(13), ..Recovery::default() }).unwrap());
    disk.power_loss(0);
    let (log, _) = try_open(&disk, Recovery { log_start: Offset(5), ..Recovery::default() }).unwrap();
    assert_eq!((log.start().0, log.end().0.0, defects(&log)), (13, 13, vec![]));
}

#[test]
fn a_file_that_an_operator_restores_is_used_again() {
    for has_list in [true, false] {
        let log = three_segments();
        let (content, before) = (log.disk.content(path(4, "log")).unwrap(), consume(&log, 1));
        let log = restart(log, |disk| {
            disk.delete(path(4, "log"));
            if !has_list {
                disk.delete(LIST);
            }
        });
        assert_eq!(defects(&log), [if has_list { (4, Defect::Missing) } else { (0, Defect::Gap) }]);
        let log = restart(log, |disk| disk.put(path(4, "log"), &content));
        assert_eq!((defects(&log), consume(&log, 1)), (vec![], before));
    }
}

#[test]
fn a_read_of_a_file_that_is_shortened_or_removed_while_the_log_is_open_fails() {
    let log = three_segments();
    let content = log.disk.content(path(4, "log")).unwrap();
    for len in 0..content.len() {
        log.disk.put(path(4, "log"), &content[..len]);
        assert!(!is_readable(&log, 7), "{len} bytes");
    }
    log.disk.delete(path(4, "log"));
    let error = finish(log.slice(Offset(4), Offset(8), 1, true).read()).unwrap_err();
    assert!(matches!(error, crate::ReadError::Disk(_)), "{error}");
}

#[test]
fn a_segment_of_another_log_with_the_same_size_and_offsets_is_not_read() {
    let steps: &[Step] = &[Write(2), Write(1), Commit(1), Abort(2)];
    let other = written(&[steps; 3]).disk.content(path(4, "log")).unwrap();
    let log = restart(three_segments(), |disk| disk.put(path(4, "log"), &other));
    assert_eq!(defects(&log), [], "the start sees the listed size");
    assert_eq!([0, 4, 7, 8].map(|at| is_readable(&log, at)), [true, false, false, true]);
    let log = restart(three_segments(), |disk| disk.flip(path(4, "log"), 17, 1));
    assert!(is_readable(&log, 7), "a changed checksum of the first batch affects no other");
}

#[test]
fn a_list_without_the_checksums_of_first_batches_is_valid() {
    let list = SegmentList::decode(&three_segments().disk.content(LIST).unwrap()).unwrap();
    let mut old = list.clone();
    for entry in &mut old.entries {
        assert!(entry.digest.as_mut().unwrap().first.take().is_some());
    }
    assert_eq!(SegmentList::decode(&old.encode()), Some(list));
}

#[test]
fn a_segment_that_compaction_has_merged_is_set_aside() {
    for has_list in [true, false] {
        let mut log = three_segments();
        let stale = log.disk.content(path(4, "log")).unwrap();
        clean(&mut log, 0, 0).unwrap();
        let before = consume(&log, 1);
        let log = restart(log, |disk| {
            disk.put(path(4, "log"), &stale);
            if !has_list {
                disk.delete(LIST);
            }
        });
        assert_eq!((defects(&log), consume(&log, 1)), (vec![], before));
        assert_eq!(log.disk.content(path(4, "log.corrupt")), Some(stale));
    }
}

#[test]
fn a_missing_empty_or_changed_transaction_index_is_rebuilt() {
    for (base, byte) in [4, 12].into_iter().flat_map(|base| (0..36).map(move |byte| (base, byte))) {
        let mut log = three_segments();
        append(&mut log, &[Write(1), Write(2), Abort(2), Commit(1)]);
        let (log, file) = (restart(log, |_| {}), path(base, "txnindex"));
        let before = (consume(&log, 1), log.disk.content(&file));
        let log = restart(log, |disk| match byte {
            34 => disk.delete(&file),
            35 => disk.put(&file, &[]),
            _ => disk.flip(&file, byte, 1),
        });
        assert_eq!((consume(&log, 1), log.disk.content(&file)), before, "{file}, case {byte}");
    }
}

#[test]
fn a_changed_or_shortened_list_is_rejected_and_built_again() {
    let log = three_segments();
    let content = log.disk.content(LIST).unwrap();
    assert_eq!(SegmentList::decode(&content).unwrap().entries.len(), 3);
    for (at, bit) in (0..content.len()).flat_map(|at| (0..8).map(move |bit| (at, bit))) {
        let mut changed = content.clone();
        changed[at] ^= 1 << bit;
        assert_eq!((SegmentList::decode(&changed), SegmentList::decode(&content[..at])), (None, None));
    }
    let log = restart(log, |disk| disk.flip(LIST, 20, 1));
    let log = restart(log, |disk| disk.delete(path(0, "log")));
    assert_eq!(defects(&log), [(0, Defect::Missing)]);
}

#[test]
fn a_caller_without_expectations_checks_the_list_and_keeps_it() {
    let disk = three_segments().disk;
    let list = disk.content(LIST);
    disk.delete(path(0, "log"));
    let (log, _) =
        finish(Log::open(disk.clone(), "t-0".into(), LogConfig::default(), Recovery::default())).unwrap();
    assert_eq!((defects(&log), disk.content(LIST)), (vec![(0, Defect::Missing)], list));
}

#[test]
fn committed_reads_wait_below_a_gap_that_may_have_had_markers() {
    let log = restart(three_segments(), |disk| {
        [LIST.to_owned(), path(4, "log"), path(4, "txnindex")].into_iter().for_each(|it| disk.delete(it));
    });
    assert_eq!([0, 8].map(|from| log.unknown_aborts_from(Offset(from))), [Some(Offset(0)), None]);
}

#[test]
fn the_valid_prefix_of_a_closed_log_ends_before_a_missing_segment() {
    for base in [0, 4] {
        let (disk, dir) = (three_segments().disk, "t-0".as_ref());
        let recovery = Recovery { clean_to: Offset(12), ..Recovery::default() };
        // Without the segment, the producers cannot be rebuilt.
        disk.delete(path(base, "log"));
        disk.paths().into_iter().filter(|it| it.ends_with("snapshot")).for_each(|it| disk.delete(it));
        let damage = Damage::of(&try_open(&disk, recovery).err().unwrap());
        let prefix = finish(ValidPrefix::find(&disk, dir, damage, &recovery)).unwrap();
        finish(prefix.set_rest_aside(&disk, dir)).unwrap();
        let (log, _) = try_open(&disk, prefix.recovery(recovery)).unwrap();
        assert_eq!((log.start().0, log.end().0.0, defects(&log)), (0, base, vec![]));
    }
}

#[test]
fn retention_reports_a_corrupt_segment_and_then_goes_by_the_time_of_its_file() {
    let mut log = three_segments();
    log.disk.put(path(4, "log"), &vec![0; log.sealed[1].size as usize]);
    let check = |log: &Log<MemoryDisk>| {
        let (retention, reported) = (Retention { bytes: None, ms: Some(1) }, std::cell::Cell::new(None));
        let planned = log.plan_retention(retention, Timestamp(1 << 50), log.end().0).unwrap();
        let result = finish(planned.read(|base| reported.set(Some(base))));
        assert_eq!(reported.get(), Some(Offset(4)));
        result
    };
    assert!(check(&log).is_err());
    crate::range_repair::tests::inspect(&mut log, 4);
    let result = check(&log).unwrap();
    assert_eq!(log.finish_retention(result), Offset(12));
}

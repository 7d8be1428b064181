//! Aborted transactions through restarts, crashes and truncation.

use super::*;
use crate::recovery_tests::{TestLog, open, point, sync};
use crate::segment_list::tests::LIST;
use crate::transactions_fixture::Step::{self, Abort, Commit, Write};
use crate::transactions_fixture::{append, listed};
use crate::{OpenError, Recovery};
use memory_disk::{MemoryDisk, finish, run};
use records::batch::split;

/// Producer 1 aborts 0..=3 and commits 5..=6; producer 2 aborts 1..=4 and 7..=8.
const HISTORY: [Step; 9] =
    [Write(1), Write(2), Write(1), Abort(1), Abort(2), Write(1), Commit(1), Write(2), Abort(2)];
const ABORTED: [(i64, i64); 3] = [(1, 0), (2, 1), (2, 7)];

fn written() -> (MemoryDisk, TestLog) {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, &HISTORY);
    sync(&disk, &mut log);
    (disk, log)
}

/// A closed log with [`HISTORY`] in three segments, at offsets 0, 4 and 8.
fn closed() -> MemoryDisk {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    for steps in HISTORY.chunks(4) {
        finish(log.roll()).unwrap();
        append(&mut log, steps);
    }
    finish(log.close()).unwrap();
    // Kafka leaves no segment list, whose checksums would show each defect.
    disk.delete(LIST);
    disk
}

const CLEAN: Recovery = Recovery {
    clean: true,
    settled: false,
    killed: false,
    recovery_point: Offset(9),
    log_start: Offset::ZERO,
    clean_to: Offset::ZERO,
};

fn path(base: i64, suffix: &str) -> String {
    format!("t-0/{base:020}{suffix}")
}

/// The base offset of each `.txnindex` file, and the markers of its entries.
fn files(disk: &MemoryDisk) -> Vec<(i64, Vec<i64>)> {
    let file = |path: String| {
        let base = path.strip_prefix("t-0/")?.strip_suffix(".txnindex")?.parse().unwrap();
        let entries = decode(&disk.content(&path).unwrap()).unwrap();
        Some((base, entries.iter().map(|entry| entry.marker.0).collect()))
    };
    disk.paths().into_iter().filter_map(file).collect()
}

#[test]
fn every_range_lists_exactly_the_aborted_transactions_that_overlap_it() {
    let (_, log) = written();
    for from in 0..9 {
        for below in from + 1..10 {
            let overlaps =
                |(entry, marker): ((i64, i64), i64)| (entry.1 < below && marker >= from).then_some(entry);
            let expected: Vec<_> = ABORTED.into_iter().zip([3, 4, 8]).filter_map(overlaps).collect();
            assert_eq!(listed(&log, from, below), expected, "{from}..{below}");
        }
    }
}

#[test]
fn entry_has_the_layout_of_kafka() {
    let entry = AbortedTransaction {
        producer: ProducerId(1),
        first: Offset(2),
        marker: Offset(3),
        last_stable: Offset(4),
    };
    let expected = [&[0, 0][..], &[1i64, 2, 3, 4].map(i64::to_be_bytes).concat()].concat();
    assert_eq!(encode([entry].iter()), expected);
    assert_eq!(decode(&expected), Some(vec![entry]));
}

#[test]
fn aborted_transactions_survive_a_power_loss_at_every_step_of_a_close() {
    for operations in 0.. {
        let (disk, log) = written();
        disk.stop_after(Some(operations));
        let closed = run(log.close()).is_some();
        disk.stop_after(None);
        disk.power_loss(operations);
        let log = open(&disk, Recovery { clean: closed, ..point(9) });
        assert_eq!(listed(&log, 0, 9), ABORTED, "after {operations} operations");
        if closed {
            break;
        }
    }
}

#[test]
fn truncated_abort_does_not_hide_a_commit_at_the_same_offset() {
    let (disk, log) = written();
    finish(log.close()).unwrap();
    let mut log = open(&disk, Recovery { clean: true, ..point(9) });
    finish(log.truncate(Offset(8))).unwrap();
    append(&mut log, &[Commit(2)]);
    sync(&disk, &mut log);
    assert_eq!(listed(&log, 0, 9), ABORTED[..2]);
    drop(log);
    assert_eq!(listed(&open(&disk, point(8)), 0, 9), ABORTED[..2]);
}

#[test]
fn log_that_starts_over_has_no_aborted_transactions() {
    let (disk, log) = written();
    finish(log.close()).unwrap();
    let mut log = open(&disk, Recovery { clean: true, ..point(9) });
    finish(log.reset_to(Offset(0))).unwrap();
    assert_eq!(listed(&log, 0, 9), []);
    assert!(!disk.paths().iter().any(|path| path.ends_with(".txnindex")), "{:?}", disk.paths());
}

#[test]
fn each_entry_is_in_the_file_of_its_markers_segment() {
    let disk = closed();
    assert_eq!(files(&disk), [(0, vec![3]), (4, vec![4]), (8, vec![8])]);
    let last_stable =
        |base| decode(&disk.content(path(base, ".txnindex")).unwrap()).unwrap()[0].last_stable.0;
    assert_eq!([0, 4, 8].map(last_stable), [1, 5, 9]);
}

#[test]
fn missing_files_are_rebuilt_despite_a_power_loss_at_every_step() {
    for operations in 0.. {
        let disk = closed();
        [0, 4, 8].into_iter().for_each(|base| disk.delete(path(base, ".txnindex")));
        disk.stop_after(Some(operations));
        let opened =
            run(Log::open(disk.clone(), "t-0".into(), crate::recovery_tests::config(), CLEAN)).is_some();
        disk.stop_after(None);
        disk.power_loss(operations);
        assert_eq!(listed(&open(&disk, point(9)), 0, 9), ABORTED, "after {operations} operations");
        if opened {
            assert_eq!(files(&disk), files(&closed()));
            break;
        }
    }
}

#[test]
fn malformed_file_is_rebuilt() {
    let intact = closed().content(path(4, ".txnindex")).unwrap();
    let wrong_version = [&[0, 1], &intact[2..]].concat();
    for content in [&intact[..20], &[0; ENTRY_LEN], &wrong_version, &intact.repeat(2)] {
        let disk = closed();
        disk.put(path(4, ".txnindex"), content);
        assert_eq!(listed(&open(&disk, CLEAN), 0, 9), ABORTED);
        assert_eq!(disk.content(path(4, ".txnindex")).unwrap(), intact);
    }
}

#[test]
fn file_that_ends_with_many_zeros_is_rebuilt_without_reading_them() {
    let (disk, file) = (closed(), path(4, ".txnindex"));
    let intact = disk.content(&file).unwrap();
    disk.put(
        &file,
        &[intact.clone(), vec![0; 8 * (ENTRY_LEN * limits().transaction_index_read_entries)]].concat(),
    );
    let before = disk.bytes_read();
    assert_eq!(listed(&open(&disk, CLEAN), 0, 9), ABORTED);
    assert!(disk.bytes_read() - before < 4 * (ENTRY_LEN * limits().transaction_index_read_entries) as u64);
    assert_eq!(disk.content(&file).unwrap(), intact);
}

#[test]
fn file_that_takes_several_reads_has_all_its_entries() {
    let entry = |at| AbortedTransaction {
        producer: ProducerId(1),
        first: Offset(2 * at),
        marker: Offset(2 * at + 1),
        last_stable: Offset(2 * at + 2),
    };
    let entries = Vec::from_iter((0..=limits().transaction_index_read_entries as i64).map(entry));
    let disk = closed();
    disk.put(path(0, ".txnindex"), &encode(entries.iter()));
    assert_eq!(finish(read(&disk, Path::new("t-0"), Offset(0))).unwrap(), Some(entries));
}

#[test]
fn file_is_rebuilt_with_the_other_indexes_of_its_segment() {
    let disk = closed();
    [".index", ".timeindex", ".txnindex"].into_iter().for_each(|suffix| disk.delete(path(4, suffix)));
    assert_eq!(listed(&open(&disk, CLEAN), 0, 9), ABORTED);
}

#[test]
fn entries_that_kafka_did_not_fsync_before_its_snapshot_are_rebuilt() {
    let disk = closed();
    disk.put(path(4, ".txnindex"), &[]);
    assert_eq!(listed(&open(&disk, point(4)), 0, 9), ABORTED);
}

#[test]
fn log_without_aborts_is_not_read_again_at_each_start() {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    (0..100).for_each(|_| append(&mut log, &[Write(1), Commit(1)]));
    let size = log.size_bytes();
    let recovery_point = finish(log.close()).unwrap();
    assert!(matches!(&files(&disk)[..], [(_, markers)] if markers.is_empty()));
    let before = disk.bytes_read();
    open(&disk, Recovery { recovery_point, ..CLEAN });
    assert!(disk.bytes_read() - before < size / 4);
}

#[test]
fn entries_are_truncated_on_a_full_disk() {
    let (disk, log) = written();
    finish(log.close()).unwrap();
    let mut log = open(&disk, CLEAN);
    disk.set_files_left(Some(0));
    finish(log.truncate(Offset(8))).unwrap();
    assert_eq!(files(&disk), [(0, vec![3, 4])]);
}

#[test]
fn entry_whose_marker_has_moved_to_a_later_segment_survives_a_power_loss_at_every_step() {
    for operations in 0.. {
        let (disk, mut log) = written();
        finish(log.roll()).unwrap();
        sync(&disk, &mut log);
        // An earlier release has moved the batches from offset 4 on to a new segment, and the file has to
        // follow.
        let segment = disk.content(path(0, ".log")).unwrap();
        let kept: usize = split(segment.clone().into()).take(4).map(|batch| batch.unwrap().len()).sum();
        disk.put(path(4, ".log"), &segment[kept..]);
        disk.delete(path(0, ".index"));
        disk.stop_after(Some(operations));
        let opened =
            run(Log::open(disk.clone(), "t-0".into(), crate::recovery_tests::config(), point(4))).is_some();
        disk.stop_after(None);
        if opened {
            assert_eq!(files(&disk), [(0, vec![3]), (4, vec![4, 8])]);
            break;
        }
        disk.power_loss(operations);
        assert_eq!(listed(&open(&disk, point(9)), 0, 9), ABORTED, "after {operations} operations");
    }
}

#[test]
fn entries_leave_with_their_segments() {
    let disk = closed();
    let mut log = open(&disk, CLEAN);
    finish(log.advance_start(Offset(4))).unwrap();
    assert_eq!(listed(&log, 0, 9), ABORTED[1..]);
    finish(log.close()).unwrap();
    assert_eq!(files(&disk), [(4, vec![4]), (8, vec![8])]);
}

#[test]
fn corrupt_marker_after_the_snapshot_is_reported() {
    let (disk, _log) = written();
    let mut segment = disk.content(path(0, ".log")).unwrap();
    *segment.last_mut().unwrap() ^= 1;
    disk.put(path(0, ".log"), &segment);
    let opened = finish(Log::open(disk, "t-0".into(), crate::recovery_tests::config(), point(9)));
    assert!(matches!(opened.err(), Some(OpenError::Damaged { .. })));
}

//! Tests that a corrupt log stays unchanged until it is restored or an operator removes the marker.

use super::*;
use crate::recovery_tests::{append, batch, check_records, config, open, point, sync};
use crate::segment_list::tests::LIST;
use crate::{Log, Recovery};
use memory_disk::{MemoryDisk, finish};
use model::{LeaderEpoch, LogEnd, Offset, Timestamp};
use records::batch::BatchBuilder;
use runtime::DiskErrorKind;
use std::path::PathBuf;

/// The segment with the first three batches.
const SEGMENT: &str = "t-0/00000000000000000000.log";

/// The recovery state after a kill, with this recovery point.
pub(super) fn killed(recovery_point: i64) -> Recovery {
    Recovery { killed: true, ..point(recovery_point) }
}

/// Opens the log and returns its end offset.
pub(super) fn end(disk: &MemoryDisk, recovery: Recovery) -> Result<LogEnd, OpenError> {
    finish(Log::open(disk.clone(), PathBuf::from("t-0"), config(), recovery)).map(|(log, _)| log.end())
}

/// A disk with a log of `batches` batches, all fsynced.
fn disk_with_log(batches: usize) -> MemoryDisk {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, batches);
    sync(&disk, &mut log);
    disk
}

#[test]
fn corrupt_log_is_rejected_until_restored_or_marker_is_removed() {
    let (disk, len) = (disk_with_log(5), batch(0).head.len());
    let whole = disk.content(SEGMENT).expect("three batches");
    let mut corrupted = whole.clone();
    corrupted[len + 100] ^= 1;
    disk.put(SEGMENT, &corrupted);
    // A later start may not know about the kill, or may follow a power loss.
    for recovery in [killed(0), point(0), Recovery { clean: true, ..point(0) }] {
        let result = end(&disk, recovery);
        let there = matches!(result, Err(OpenError::Changed { position, .. }) if position == len as u64);
        assert!(there, "{result:?}");
        disk.power_loss(0);
        assert!(disk.content(SEGMENT).as_ref() == Some(&corrupted), "the segment was modified");
    }
    disk.put(SEGMENT, &whole);
    let log = open(&disk, point(0));
    assert_eq!(log.end(), LogEnd(Offset(5)));
    check_records(&log);
    drop(log);
    disk.power_loss(0);
    assert_eq!(disk.content("t-0/damaged"), None);

    disk.put(SEGMENT, &corrupted);
    end(&disk, killed(0)).expect_err("corrupt again");
    disk.delete("t-0/damaged");
    assert_eq!(end(&disk, point(0)), Ok(LogEnd(Offset(1))), "the batch before the corruption is kept");
}

#[test]
fn missing_segment_after_kill_is_corruption() {
    let found = |recovery| {
        let disk = disk_with_log(9);
        disk.delete("t-0/00000000000000000003.log");
        end(&disk, recovery)
    };
    assert_eq!(found(killed(0)), Err(OpenError::Lost { end: Offset(3), reached: Offset(6) }));
    assert_eq!(found(point(0)), Ok(LogEnd(Offset(3))));
}

/// Whether a log that ends with these bytes counts as ending in a partial write.
fn is_partial(bytes: &[u8]) -> bool {
    let disk = MemoryDisk::default();
    disk.put(SEGMENT, bytes);
    let flaw = InvalidBatch::Batch(BatchError::Truncated { needed: usize::MAX, have: bytes.len() });
    finish(is_partial_write(&disk, Path::new(SEGMENT), 0, flaw)).expect("reads")
}

#[test]
fn corrupt_length_field_is_detected_by_checksum() {
    let mut builder = BatchBuilder::new(Offset(1), LeaderEpoch(0));
    builder.push(Timestamp(1), None, Some(&vec![7; limits().batch_end_search_bytes + 100]));
    // The second batch ends beyond the first read.
    for whole in [batch(1).head, builder.build()] {
        let next = batch(2).head;
        let mut longer = whole.to_vec();
        longer[8] = 1;
        for behind in [0, 5, 40, 100, next.len()] {
            assert!(!is_partial(&[&longer[..], &next[..behind]].concat()), "{behind} bytes follow the batch");
        }
        for there in [0, 5, 40, HEADER_LEN, 100, whole.len() - 1] {
            assert!(is_partial(&whole[..there]), "the first {there} bytes");
        }
    }
}

#[test]
fn changed_digit_in_the_epoch_checkpoint_is_repaired_from_the_batches() {
    const EPOCHS: &str = "t-0/leader-epoch-checkpoint";
    for recovery in [Recovery { clean: true, ..point(5) }, killed(5)] {
        let disk = disk_with_log(5);
        let log = open(&disk, point(5));
        let epoch = log.epoch_at(Offset(4));
        finish(log.close()).expect("closes");
        let stored = disk.content(EPOCHS).expect("the epochs");
        let mut changed = stored.clone();
        changed["0\n1\n".len()] ^= 4;
        disk.put(EPOCHS, &changed);

        let log = open(&disk, recovery);
        assert_eq!((log.epoch_at(Offset(4)), log.end()), (epoch, LogEnd(Offset(5))));
        assert_eq!(disk.content(EPOCHS), Some(stored));
    }
}

#[test]
fn only_unreadable_segments_fail_open() {
    let disk = MemoryDisk::default();
    let mut log = open(&disk, point(0));
    append(&mut log, 5);
    finish(log.close()).expect("closes");
    disk.make_unreadable("t-0/leader-epoch-checkpoint");
    disk.make_unreadable("t-0/00000000000000000005.snapshot");
    let log = open(&disk, Recovery { clean: true, ..point(5) });
    assert_eq!(log.end(), LogEnd(Offset(5)));
    check_records(&log);
    drop(log);

    // A start does not read a listed segment.
    disk.delete(LIST);
    disk.make_unreadable(SEGMENT);
    let Err(OpenError::Disk(error)) = end(&disk, killed(0)) else { panic!("expected a disk error") };
    assert_eq!(error.kind, DiskErrorKind::Unreadable);
    assert_eq!(disk.content("t-0/damaged"), None, "a read error may be transient");
}

/// A corrupt log may stay on disk for a long time.
#[test]
fn failed_recovery_of_corrupt_log_leaves_no_temporary_copy() {
    let disk = disk_with_log(9);
    let last = "t-0/00000000000000000006.log";
    let mut corrupted = disk.content(last).expect("three batches");
    corrupted[100] ^= 1;
    disk.put(last, &corrupted);
    end(&disk, killed(0)).expect_err("damaged");
    assert!(!disk.paths().iter().any(|path| path.ends_with(".cleaned")), "{:?}", disk.paths());
}

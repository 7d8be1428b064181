//! Tests that a copy equals its original, and that a defect does not reach it.

use super::*;
use crate::recovery_tests::{TestLog, append, open, point};
use memory_disk::{MemoryDisk, finish};

/// A log of `count` batches, three in each segment, and an empty copy on another disk.
fn fixture(count: usize) -> (MemoryDisk, TestLog, MemoryDisk, LogCopy<MemoryDisk>) {
    let (source, target) = (MemoryDisk::default(), MemoryDisk::default());
    let mut log = open(&source, point(0));
    append(&mut log, count);
    finish(target.create_dir(log.dir())).unwrap();
    finish(target.sync_dir(Path::new(""))).unwrap();
    let copy = LogCopy::new((source.clone(), log.dir().into()), (target.clone(), log.dir().into()));
    (source, log, target, copy)
}

fn round(copy: &mut LogCopy<MemoryDisk>, end: Option<i64>, step: usize) -> Result<u64, LogCopyError> {
    finish(copy.plan(end.map(Offset)))?;
    let mut total = 0;
    while let Some(bytes) = finish(copy.step(step))? {
        total += bytes;
    }
    Ok(total)
}

fn files(disk: &MemoryDisk) -> Vec<(String, Option<Vec<u8>>)> {
    disk.paths().into_iter().map(|path| (path.clone(), disk.content(path))).collect()
}

fn first_segment(disk: &MemoryDisk) -> String {
    disk.paths().into_iter().find(|path| path.ends_with(".log")).unwrap()
}

#[test]
fn copy_of_a_growing_log_equals_the_closed_log_after_a_power_loss() {
    for step in [1, 100, 1 << 20] {
        let (source, mut log, target, mut copy) = fixture(7);
        round(&mut copy, Some(5), step).unwrap();
        assert_eq!(copy.end(), Offset(5));
        append(&mut log, 4);
        round(&mut copy, Some(11), step).unwrap();
        assert_eq!((copy.end(), copy.bytes()), (Offset(11), log.size_bytes()));
        append(&mut log, 1);
        let size = log.size_bytes();
        finish(log.close()).unwrap();
        assert!(round(&mut copy, None, step).unwrap() < size);
        target.power_loss(step as u64);
        assert_eq!(files(&target), files(&source));
    }
}

#[test]
fn segment_that_retention_has_deleted_leaves_the_copy() {
    let (source, log, target, mut copy) = fixture(7);
    round(&mut copy, Some(7), 1 << 20).unwrap();
    finish(log.close()).unwrap();
    source.delete(first_segment(&source));
    round(&mut copy, None, 1 << 20).unwrap();
    assert_eq!(files(&target), files(&source));
}

#[test]
fn corrupt_batch_is_not_copied() {
    let (source, _log, target, mut copy) = fixture(7);
    let segment = first_segment(&source);
    source.flip(&segment, source.content(&segment).unwrap().len() - 1, 1);
    let error = round(&mut copy, Some(7), 1 << 20).unwrap_err();
    assert!(matches!(error, LogCopyError::Corrupt { segment: Some(Offset(0)), .. }), "{error}");
    assert_eq!(target.content(&segment), None);
}

#[test]
fn round_after_a_full_target_continues_the_copy() {
    let (source, log, target, mut copy) = fixture(7);
    target.set_space(Some(log.size_bytes() / 2));
    assert!(matches!(round(&mut copy, Some(7), 100), Err(LogCopyError::Target(_))));
    target.set_space(None);
    finish(log.close()).unwrap();
    round(&mut copy, None, 100).unwrap();
    assert_eq!(files(&target), files(&source));
}

//! Tests which reads return a range of a file.

use super::*;
use crate::journal::tests::batch;
use crate::{LogConfig, Recovery, recovery_tests};
use memory_disk::{MemoryDisk, finish};

fn log_of(sizes: &[usize]) -> Log<MemoryDisk> {
    let (mut log, _) =
        finish(Log::open(MemoryDisk::default(), "t-0".into(), LogConfig::default(), Recovery::default()))
            .unwrap();
    for size in sizes {
        finish(log.append(&[batch(log.end().0, 0, &vec![7; *size])])).unwrap();
    }
    log
}

#[test]
fn only_large_batches_are_returned_as_a_range() {
    let is_range = |sizes: &[usize]| {
        let read = log_of(sizes).slice(Offset(1), Offset(i64::MAX), 1 << 20, true).read_batches(true);
        matches!(finish(read).unwrap(), ReadBatches::Range(..))
    };
    assert!(is_range(&[16 << 10; 20]));
    assert!(!is_range(&[16 << 10; 3]));
    assert!(!is_range(&[1 << 10; 200]));
}

#[test]
fn corrupt_last_offset_delta_never_makes_a_read_empty() {
    const DELTA_AT: usize = 23;
    let disk = MemoryDisk::default();
    let mut log = recovery_tests::open(&disk, Recovery::default());
    recovery_tests::append(&mut log, 5);
    recovery_tests::sync(&disk, &mut log);
    let len = recovery_tests::batch(0).head.len();
    for (corrupt, bit) in (0..5).flat_map(|corrupt| (0..32).map(move |bit| (corrupt, bit))) {
        // A segment has three batches.
        let path = format!("t-0/{:020}.log", corrupt / 3 * 3);
        let flip = || disk.flip(&path, corrupt % 3 * len + DELTA_AT + bit / 8, 1 << (bit % 8));
        flip();
        for (from, below) in (0..5).flat_map(|from| (from + 1..=5).map(move |below| (from, below))) {
            match finish(log.slice(Offset(from), Offset(below), 1 << 20, true).read()) {
                Ok(bytes) => assert!(!bytes.is_empty(), "bit {bit} of batch {corrupt}, {from} to {below}"),
                Err(error) => assert_eq!(error.defect(), Some(Defect::InvalidBatch), "{error}"),
            }
        }
        flip();
    }
}

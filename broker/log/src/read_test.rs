//! Tests which reads return a range of a file.

use super::*;
use crate::journal::tests::batch;
use crate::{LogConfig, Recovery};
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

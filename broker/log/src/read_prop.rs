//! A file range has exactly the batches that an ordinary read returns.

use super::*;
use crate::journal::tests::batch;
use crate::memory_disk::{MemoryDisk, finish};
use crate::{LogConfig, Recovery};
use proptest::prelude::*;
use records::batch::split;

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

proptest! {
    #[test]
    fn a_range_equals_an_ordinary_read(
        sizes in prop::collection::vec(prop_oneof![0..100usize, 8_000..100_000usize], 1..12),
        (from, count) in (0..6i64, 1..12i64),
        max_bytes in 60_000..400_000usize,
        at_least_one: bool,
    ) {
        let log = log_of(&sizes);
        let slice = || log.slice(Offset(from), Offset(from + count), max_bytes, at_least_one);
        let expected = finish(slice().read()).unwrap();
        match finish(slice().read_batches(true)).unwrap() {
            ReadBatches::Bytes(bytes) => prop_assert!(bytes == expected),
            ReadBatches::Range(range, to) => {
                prop_assert!(range.source::<Bytes>() == &expected);
                prop_assert_eq!(to, Offset(from + split(expected).count() as i64));
            }
        }
    }
}

//! A file range has exactly the batches that an ordinary read returns, and no read trusts a corrupt offset.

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

/// Reads the log as a consumer does. Returns the base offsets, and the error that ended the reading.
fn consume(log: &Log<MemoryDisk>, mut from: Offset, max_bytes: usize) -> (Vec<i64>, Option<ReadError>) {
    let mut offsets = Vec::new();
    loop {
        let bytes = match finish(log.slice(from, Offset(i64::MAX), max_bytes, true).read_batches(true)) {
            Ok(ReadBatches::Bytes(bytes)) if bytes.is_empty() => return (offsets, None),
            Ok(ReadBatches::Bytes(bytes)) => bytes,
            Ok(ReadBatches::Range(range, _)) => range.source::<Bytes>().clone(),
            Err(error) => return (offsets, Some(error)),
        };
        let mut rest = &bytes[..];
        while let Ok(header) = BatchHeader::parse(rest) {
            offsets.push(header.base_offset.0);
            (from, rest) = (header.next_offset(), &rest[header.total_len()..]);
        }
    }
}

proptest! {
    #[test]
    fn a_consumer_gets_the_batches_before_a_corrupt_base_offset_and_then_an_error(
        sizes in prop::collection::vec(prop_oneof![0..100usize, 3_000..40_000usize], 2..16),
        (corrupt, from) in any::<(prop::sample::Index, prop::sample::Index)>(),
        bit in prop_oneof![0..4usize, 0..64usize],
        max_bytes in prop_oneof![Just(1), 1..200_000usize],
    ) {
        let disk = MemoryDisk::default();
        let config = LogConfig { segment_bytes: 90_000, ..LogConfig::default() };
        let (mut log, _) = finish(Log::open(disk.clone(), "t-0".into(), config, Recovery::default())).unwrap();
        let mut places = Vec::new();
        for size in &sizes {
            let appended = batch(log.end().0, 0, &vec![7; *size]);
            finish(log.append(&[appended])).unwrap();
            let path = segment_file(&log.dir, log.active.base, names::LOG);
            let position = places.last().filter(|(last, _, _)| *last == path).map_or(0, |(_, _, end)| *end);
            places.push((path, position, log.active.size as usize));
        }
        let corrupt = corrupt.index(sizes.len());
        let (from, (path, position, _)) = (from.index(corrupt + 1) as i64, &places[corrupt]);
        let mut content = disk.content(path).unwrap();
        content[position + 7 - bit / 8] ^= 1 << (bit % 8);
        let file = finish(disk.open(path, OpenMode::Write)).unwrap();
        finish(file.write_at(0, vec![content.into()])).unwrap();
        let (offsets, error) = consume(&log, Offset(from), max_bytes);
        prop_assert_eq!(offsets, (from..corrupt as i64).collect::<Vec<_>>());
        prop_assert!(matches!(error, Some(ReadError::Corrupt { .. })), "{error:?}");
    }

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

//! Tests which bytes count as a message of an old format.

use super::*;
use crate::batch_scanner::{BatchScanner, ScanStep};
use crate::recovery_tests::batch;
use memory_disk::{MemoryDisk, finish};
use runtime::{Disk, OpenMode};

/// The flaw that a scan reports for a file with these bytes.
fn flaw(content: &[u8]) -> InvalidBatch {
    let disk = MemoryDisk::default();
    disk.put("0.log", content);
    let file = finish(disk.open("0.log".as_ref(), OpenMode::Read)).unwrap();
    match finish(BatchScanner::new(file, 0, content.len() as u64).next()).unwrap() {
        ScanStep::InvalidBatch(flaw) => flaw,
        other => panic!("{other:?}"),
    }
}

fn field(len: Option<usize>) -> Vec<u8> {
    [&len.map_or(-1, |len| len as i32).to_be_bytes()[..], &vec![b'x'; len.unwrap_or(0)]].concat()
}

#[test]
fn message_is_reported_with_its_version_whatever_its_key_and_value() {
    let lengths = [None, Some(0), Some(1), Some(100_000)];
    for version in [0u8, 1] {
        for (key, value) in lengths.into_iter().flat_map(|key| lengths.map(|value| (key, value))) {
            let timestamp = vec![1; 8 * usize::from(version)];
            let body = [&[9, 9, 9, 9, version, 0][..], &timestamp, &field(key), &field(value)].concat();
            let message = [&[0; 8][..], &(body.len() as u32).to_be_bytes(), &body].concat();
            let expected = InvalidBatch::Batch(BatchError::UnsupportedMagic(version as i8));
            assert_eq!(flaw(&message), expected, "{key:?} {value:?}");
        }
    }
}

#[test]
fn batch_with_an_old_magic_byte_is_corrupt_whatever_is_zeroed_around_it() {
    let whole = batch(0).head;
    for version in [0, 1] {
        for (from, to) in (0..=16).flat_map(|from| (17..=whole.len()).map(move |to| (from, to))) {
            let mut changed = whole.to_vec();
            changed[from..to].fill(0);
            changed[16] = version;
            assert!(flaw(&changed).is_local_corruption(), "version {version}, zeros in {from}..{to}");
        }
    }
}

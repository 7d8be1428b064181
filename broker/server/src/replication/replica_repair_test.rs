//! Tests of which read errors count as local corruption.

use log::{InvalidBatch, ReadError};
use model::Offset;
use records::batch::BatchError;
use runtime::{DiskError, DiskErrorKind};
use shard::corruption::suspected_segment;

const SEGMENT: &str = "t-0/00000000000000000007.log";

fn corrupt(flaw: InvalidBatch) -> ReadError {
    ReadError::Corrupt { path: SEGMENT.into(), position: 0, flaw }
}

fn failed(kind: DiskErrorKind) -> ReadError {
    ReadError::Disk(DiskError { kind, op: "read", path: SEGMENT.into(), detail: String::new() })
}

#[test]
fn errors_common_to_all_replicas_are_not_local_corruption() {
    let torn = InvalidBatch::Batch(BatchError::CrcMismatch { stored: 1, computed: 2 });
    let misplaced = InvalidBatch::Offset { found: Offset(1), expected: Offset(2) };
    let overwritten = InvalidBatch::Batch(BatchError::UnsupportedMagic(77));
    let unreadable = failed(DiskErrorKind::Unreadable);
    for corruption in
        [corrupt(torn), corrupt(misplaced), corrupt(overwritten), unreadable, failed(DiskErrorKind::NotFound)]
    {
        assert!(suspected_segment(&corruption).is_some(), "{corruption}");
    }
    let old = corrupt(InvalidBatch::Batch(BatchError::UnsupportedMagic(1)));
    for other in [old, failed(DiskErrorKind::Full), ReadError::Gone, ReadError::Replaced] {
        assert!(suspected_segment(&other).is_none(), "{other}");
    }
}

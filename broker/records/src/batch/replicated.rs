//! Validates batches that were fetched from another replica, before they are appended.
//!
//! A disk or a network can corrupt bytes, and an unauthenticated peer can send anything. So every batch must
//! have a valid CRC and continue where the previous one ended.

use super::{BatchError, BatchHeader, check_crc, frame};
use bytes::Bytes;
use model::{LeaderEpoch, Offset};
use std::ops::RangeInclusive;

/// The offsets and epochs that replicated batches must have.
#[derive(Clone, Debug)]
pub struct ExpectedRange {
    /// The first offset.
    pub from: Offset,
    /// The valid epochs: from that of the previous record to the leader's current epoch.
    pub epochs: RangeInclusive<LeaderEpoch>,
    /// Whether offsets may be missing. Compaction removes records, even from within a batch.
    pub holes: bool,
}

/// The reason why replicated batches are invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplicatedBatchError {
    /// A batch is corrupt.
    #[error(transparent)]
    Damaged(BatchError),
    /// The first batch is incomplete. A leader always sends at least one whole batch.
    #[error("the first batch is incomplete")]
    NoWholeBatch,
    /// A batch does not begin where the one before ended.
    #[error("batch starts at offset {found}, expected {expected}")]
    Gap {
        /// The expected base offset.
        expected: Offset,
        /// The batch's base offset.
        found: Offset,
    },
    /// The batch at this offset has fewer records than offsets, although the log is not compacted.
    #[error("the batch at {0} lacks records")]
    Holes(Offset),
    /// A batch's epoch is below that of the previous record, or above the leader's.
    #[error("batch has leader epoch {0}, outside the expected range")]
    Epoch(LeaderEpoch),
}

/// Splits `bytes` into validated batches with their headers. A partial batch at the end is ignored, because a
/// leader may cut its response at the byte limit. Empty input yields no batches.
pub fn check_replicated(
    bytes: &Bytes,
    expected_range: ExpectedRange,
) -> Result<Vec<(BatchHeader, Bytes)>, ReplicatedBatchError> {
    let ExpectedRange { from, epochs, holes } = expected_range;
    let mut batches = Vec::new();
    let (mut consumed, mut next, mut latest) = (0, from, *epochs.start());
    while consumed < bytes.len() {
        let length = match frame(&bytes[consumed..]) {
            Ok(length) => length,
            Err(BatchError::Truncated { .. }) if consumed > 0 => break,
            Err(BatchError::Truncated { .. }) => return Err(ReplicatedBatchError::NoWholeBatch),
            Err(error) => return Err(ReplicatedBatchError::Damaged(error)),
        };
        let batch = bytes.slice(consumed..consumed + length);
        check_crc(&batch).map_err(ReplicatedBatchError::Damaged)?;
        let header = BatchHeader::parse(&batch).map_err(ReplicatedBatchError::Damaged)?;
        let base = header.base_offset;
        if base < next || (base > next && !holes) {
            return Err(ReplicatedBatchError::Gap { expected: next, found: base });
        }
        if i64::from(header.record_count) != i64::from(header.last_offset_delta) + 1 && !holes {
            return Err(ReplicatedBatchError::Holes(base));
        }
        let epoch = header.leader_epoch;
        if epoch < latest || epoch > *epochs.end() {
            return Err(ReplicatedBatchError::Epoch(epoch));
        }
        (consumed, next, latest) = (consumed + length, header.next_offset(), epoch);
        batches.push((header, batch));
    }
    Ok(batches)
}

//! Validation of fetched metadata batches for the Raft core.

use bytes::Bytes;
use model::{LeaderEpoch, Offset};
use raft::{Batches, EpochStart};
pub use records::batch::ReplicatedBatchError;
use records::batch::{ExpectedRange, check_replicated};
use std::ops::RangeInclusive;

/// The position that fetched batches must have in the log.
#[derive(Clone, Debug)]
pub struct ExpectedPosition {
    /// The first offset.
    pub from: Offset,
    /// The permitted epochs: from that of the preceding record to the leader's current one.
    pub epochs: RangeInclusive<LeaderEpoch>,
}

/// Validates the whole batches in `bytes` against `expected`. `None` if `bytes` is empty.
pub fn check(bytes: Bytes, expected: ExpectedPosition) -> Result<Option<Batches>, ReplicatedBatchError> {
    let ExpectedPosition { from, epochs } = expected;
    let batches = check_replicated(&bytes, ExpectedRange { from, epochs, holes: false })?;
    let Some((last, _)) = batches.last() else { return Ok(None) };
    let end = last.next_offset();
    let whole: usize = batches.iter().map(|(_, batch)| batch.len()).sum();
    let mut epochs: Vec<EpochStart> = Vec::new();
    for (header, _) in &batches {
        let epoch = header.leader_epoch;
        if epochs.last().is_none_or(|last| last.epoch < epoch) {
            epochs.push(EpochStart { epoch, start: header.base_offset });
        }
    }
    Ok(Some(Batches { bytes: bytes.slice(..whole), base: from, end, epochs }))
}

#[cfg(test)]
#[path = "batches_test.rs"]
mod tests;

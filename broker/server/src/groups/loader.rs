//! Rebuilds the groups of one partition of `__consumer_offsets` from its batches.

use crate::coordinator_runtime::Loader;
use ::coordinator::Groups;
use bytes::Bytes;
use model::PartitionKey;
use records::batch::{BatchError, BatchHeader, records};
use records::control::TransactionMarker;
use records::group::GroupRecord;
use tracing::error;

/// A load in progress.
pub(super) struct GroupLoader {
    partition: PartitionKey,
    groups: Groups,
}

impl GroupLoader {
    pub(super) fn new(partition: PartitionKey, groups: Groups) -> GroupLoader {
        GroupLoader { partition, groups }
    }

    /// Returns the groups after the last batch.
    pub(super) fn finish(self) -> Groups {
        if let count @ 1.. = self.groups.unreadable_records() {
            error!(partition = %self.partition, count, "skipped group records that cannot be decoded");
        }
        self.groups
    }
}

impl Loader for GroupLoader {
    fn replay(&mut self, header: &BatchHeader, batch: &Bytes, committed: bool) -> Result<usize, BatchError> {
        replay(&mut self.groups, self.partition, header, batch, committed)
    }
}

/// Applies a batch of the log, and returns the number of records that it applied. After loading, the batch
/// must hold a transaction's offsets or its marker.
pub(super) fn replay(
    groups: &mut Groups,
    partition: PartitionKey,
    header: &BatchHeader,
    batch: &Bytes,
    committed: bool,
) -> Result<usize, BatchError> {
    if header.is_control() {
        // The cleaner removes the marker from its batch when no record of the transaction is left.
        let Some(marker) = TransactionMarker::read(header, batch) else { return Ok(0) };
        groups.replay_marker(marker.producer_id, marker.committed, committed);
        return Ok(1);
    }
    let mut applied = 0;
    for record in records(batch) {
        let record = record?;
        let offset = record.offset;
        match GroupRecord::decode(record.key.unwrap_or_default(), record.value) {
            Ok(GroupRecord::Offset(key, Some(value))) if header.is_transactional() => {
                groups.replay_pending(header.producer_id, key, value, committed)
            }
            Ok(record) if committed => groups.replay(&record),
            Ok(record) => groups.replay_uncommitted(&record),
            // As in Kafka, one unknown record does not make the partition's groups unavailable.
            Err(error) => {
                error!(%partition, %offset, %error, "skipped a record that is not a group record");
                continue;
            }
        }
        applied += 1;
    }
    Ok(applied)
}

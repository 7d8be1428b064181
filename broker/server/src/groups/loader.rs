//! Rebuilds the groups of one partition of `__consumer_offsets` from its batches.

use super::txn_offsets::TxnOffsets;
use crate::coordinator_runtime::Loader;
use ::coordinator::Groups;
use bytes::Bytes;
use model::PartitionKey;
use records::batch::{BatchError, BatchHeader, records};
use records::group::GroupRecord;
use tracing::{error, warn};

/// A load in progress.
pub(super) struct GroupLoader {
    partition: PartitionKey,
    groups: Groups,
    transactions: TxnOffsets,
}

impl GroupLoader {
    pub(super) fn new(partition: PartitionKey, groups: Groups) -> GroupLoader {
        GroupLoader { partition, groups, transactions: TxnOffsets::default() }
    }

    /// Returns the groups after the last batch.
    pub(super) fn finish(self) -> Groups {
        let count = self.transactions.skipped;
        if count > 0 {
            warn!(partition = %self.partition, count, "skipped offset commits: too many transactions were open");
        }
        self.groups
    }

    /// The records that take effect at this batch. Those of a transaction take effect at its commit marker.
    fn decode(&mut self, header: &BatchHeader, batch: &Bytes) -> Result<Vec<GroupRecord>, BatchError> {
        if header.is_control() {
            return Ok(self.transactions.on_control_batch(header.producer_id, batch));
        }
        let mut decoded = Vec::new();
        let producer = header.is_transactional().then_some(header.producer_id);
        for record in records(batch) {
            let record = record?;
            let (offset, key) = (record.offset, record.key.unwrap_or_default());
            match GroupRecord::decode(key.clone(), record.value) {
                Ok(record) => decoded.extend(self.transactions.on_record(producer, offset, &key, record)),
                // As in Kafka, one unknown record does not make the partition's groups unavailable.
                Err(error) => {
                    error!(partition = %self.partition, %offset, %error, "skipped a record that is not a group record")
                }
            }
        }
        Ok(decoded)
    }
}

impl Loader for GroupLoader {
    fn replay(&mut self, header: &BatchHeader, batch: &Bytes, committed: bool) -> Result<usize, BatchError> {
        let records = self.decode(header, batch)?;
        for record in &records {
            if committed { self.groups.replay(record) } else { self.groups.replay_uncommitted(record) }
        }
        Ok(records.len())
    }
}

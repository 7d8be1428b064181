//! Rebuilds the transactional ids of one partition of `__transaction_state` from its batches.

use crate::coordinator_runtime::Loader;
use ::coordinator::transaction::Transactions;
use bytes::Bytes;
use model::PartitionKey;
use records::batch::{BatchError, BatchHeader, records};
use records::transaction::TransactionRecord;
use std::collections::BTreeMap;
use tracing::error;

/// Maximum keys whose last value is not decoded yet.
const UNDECODED_MAX: usize = 10_000;

/// A load in progress.
pub(super) struct TransactionLoader {
    partition: PartitionKey,
    transactions: Transactions,
    /// The last committed value of each recent key. A busy producer writes several records per transaction,
    /// and only its last one needs decoding. The bytes are copied, so that they keep no read buffer
    /// allocated.
    undecoded: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
}

impl TransactionLoader {
    pub(super) fn new(partition: PartitionKey, transactions: Transactions) -> TransactionLoader {
        TransactionLoader { partition, transactions, undecoded: BTreeMap::new() }
    }

    /// Returns the state after the last batch.
    pub(super) fn finish(mut self) -> Transactions {
        self.apply_undecoded();
        self.transactions
    }

    fn apply_undecoded(&mut self) {
        for (key, value) in std::mem::take(&mut self.undecoded) {
            self.apply(key.into(), value.map(Bytes::from), true);
        }
    }

    /// Returns whether the record is valid. As in Kafka, an unknown one does not make the other ids
    /// unavailable.
    fn apply(&mut self, key: Bytes, value: Option<Bytes>, committed: bool) -> bool {
        let decoded = TransactionRecord::decode(key, value);
        let applied = decoded.map(|record| self.transactions.replay(record, committed));
        applied.inspect_err(|error| error!(partition = %self.partition, %error, "skipped a record")).is_ok()
    }
}

impl Loader for TransactionLoader {
    fn replay(&mut self, header: &BatchHeader, batch: &Bytes, committed: bool) -> Result<usize, BatchError> {
        if header.is_control() {
            return Ok(0);
        }
        if !committed || self.undecoded.len() >= UNDECODED_MAX {
            self.apply_undecoded();
        }
        let mut applied = 0;
        for record in records(batch) {
            let record = record?;
            let key = record.key.unwrap_or_default();
            if !committed {
                applied += usize::from(self.apply(key, record.value, false));
                continue;
            }
            let value = record.value.map(|value| value.to_vec());
            match self.undecoded.get_mut(&key[..]) {
                Some(last) => *last = value,
                None => drop(self.undecoded.insert(key.to_vec(), value)),
            }
            applied += 1;
        }
        Ok(applied)
    }
}

#[cfg(test)]
#[path = "loader_test.rs"]
mod tests;

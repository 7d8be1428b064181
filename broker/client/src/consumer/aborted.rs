//! Finds the batches of aborted transactions in a `read_committed` fetch (KIP-98).
//!
//! The broker returns aborted records like any others, with a list of the aborted transactions among them. An
//! entry has the producer ID and the first offset. The transaction lasts until that producer's next abort
//! marker.

use bytes::Bytes;
use model::ProducerId;
use records::batch::{self, BatchError, BatchHeader};
use records::control::ControlRecord;
use std::collections::BTreeSet;

/// The aborted transactions of one partition in one Fetch response.
#[derive(Debug, Default)]
pub struct AbortedTransactions {
    /// The first offset and producer of each transaction that starts after the batches read so far.
    ahead: BTreeSet<(i64, ProducerId)>,
    /// The producers whose aborted transaction has started, and whose marker has not been read yet.
    current: BTreeSet<ProducerId>,
}

impl AbortedTransactions {
    /// Takes the first offset and producer of each transaction, in any order.
    pub fn new(listed: impl IntoIterator<Item = (i64, ProducerId)>) -> AbortedTransactions {
        AbortedTransactions { ahead: listed.into_iter().collect(), current: BTreeSet::new() }
    }

    /// Returns whether a batch belongs to an aborted transaction. The caller passes every batch of the
    /// response, in order.
    pub fn check(
        &mut self,
        header: &BatchHeader,
        batch: &Bytes,
        batch_bytes_max: usize,
    ) -> Result<bool, BatchError> {
        while let Some(&(first_offset, producer)) = self.ahead.first()
            && first_offset <= header.last_offset().0
        {
            self.ahead.pop_first();
            self.current.insert(producer);
        }
        if !header.is_transactional() || !self.current.contains(&header.producer_id) {
            return Ok(false);
        }
        // Compaction may have left a control batch without its marker.
        if header.is_control()
            && let Some(marker) = batch::records_capped(batch, batch_bytes_max).next().transpose()?
            && matches!(ControlRecord::decode(&marker), Ok(ControlRecord::Abort(_)))
        {
            self.current.remove(&header.producer_id);
        }
        Ok(true)
    }
}

#[cfg(test)]
#[path = "aborted_prop.rs"]
mod properties;

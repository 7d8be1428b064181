//! Transactions in logs that Apache Kafka wrote. Tidemark has no transaction coordinator: it reports the
//! aborted ones to `read_committed` consumers, and warns of the open ones.

use log::{AbortedTransactions, Log};
use model::Offset;
use protocol::messages::fetch::AbortedTransaction;
use runtime::Disk;
use tracing::warn;

/// What a fetch response lists for the records from `from` up to `below`.
pub fn aborted(all: &AbortedTransactions, from: Offset, below: Offset) -> Vec<AbortedTransaction> {
    all.overlapping(from, below)
        .map(|aborted| AbortedTransaction { producer_id: aborted.producer.0, first_offset: aborted.first.0 })
        .collect()
}

/// Warns if the log has a transaction without a marker. The last stable offset does not stop there, because
/// no coordinator would ever move it on.
pub fn warn_if_open<D: Disk>(log: &Log<D>) {
    if let Some(first) = log.producers().iter().filter_map(|(_, producer)| producer.transaction()).min() {
        warn!(
            partition = %log.dir().display(),
            first_offset = %first,
            "the log has an open transaction, which Tidemark cannot complete: read_committed consumers of this \
             broker receive its records"
        );
    }
}

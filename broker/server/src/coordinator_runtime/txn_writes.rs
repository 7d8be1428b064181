//! Writes on behalf of transactional producers: their records, and the markers that end their transactions.
//!
//! The shard rejects such a batch if its producer or transaction coordinator is fenced, or if the transaction
//! has ended since it was verified. That is a client's error, so it must not cause a reload. The coordinator
//! therefore applies the batch only after the shard has appended it.

use bytes::Bytes;
use model::{ProducerId, Timestamp};
use records::batch::{BatchBuilder, Compression};
use records::control::TransactionMarker;
use shard::messages::TransactionCheck;

/// A batch that the coordinator has not applied yet, and the response to the request that it is for.
pub struct TxnWrite<Response> {
    /// `None` if the request has nothing to write.
    pub batch: Option<TxnBatch>,
    /// Sent when the batch is committed. If the shard rejects the batch, its error is sent instead.
    pub response: Response,
}

/// The contents of a transactional batch.
pub enum TxnBatch {
    /// Keys and values in a producer's transaction.
    Records {
        producer_id: ProducerId,
        producer_epoch: i16,
        /// The result of verifying that the partition is in the transaction.
        check: TransactionCheck,
        records: Vec<(Bytes, Option<Bytes>)>,
    },
    /// The end of a transaction.
    Marker { marker: TransactionMarker, transaction_version: i8 },
}

impl TxnBatch {
    /// Returns the batch, its number of records, and what the shard must check.
    pub(super) fn build(self, compression: Compression, now: Timestamp) -> (Bytes, usize, TransactionCheck) {
        match self {
            TxnBatch::Records { producer_id, producer_epoch, check, records } => {
                // As in Kafka, a coordinator's batches all have the sequence 0, which the shard ignores.
                let builder = BatchBuilder::produced().compression(compression);
                let mut builder = builder.transactional().producer(producer_id, producer_epoch, 0);
                for (key, value) in &records {
                    builder.push(now, Some(key), value.as_deref());
                }
                (builder.build(), records.len(), check)
            }
            TxnBatch::Marker { marker, transaction_version } => {
                (marker.batch(now), 1, TransactionCheck::Marker { transaction_version })
            }
        }
    }
}

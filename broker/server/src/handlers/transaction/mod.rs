//! Handlers of the APIs that a transaction coordinator serves.

pub(crate) mod add_offsets_to_txn;
pub(crate) mod add_partitions_to_txn;
pub(crate) mod describe_transactions;
pub(crate) mod end_txn;
pub(crate) mod list_transactions;

use protocol::ErrorCode;

/// The error code for a request's `version`. Before `fenced_from`, an API lacks PRODUCER_FENCED (KIP-588).
pub(crate) fn code_for_version(code: ErrorCode, version: i16, fenced_from: i16) -> i16 {
    match code {
        ErrorCode::ProducerFenced if version < fenced_from => ErrorCode::InvalidProducerEpoch as i16,
        code => code as i16,
    }
}

//! The requests that a group coordinator's event loop receives.

use crate::shard::messages::TransactionCheck;
use ::coordinator::{Commit, GroupRequest};
use model::ProducerId;
use records::control::TransactionMarker;

/// A request to a group coordinator.
#[derive(Clone)]
pub(super) enum Request {
    /// A request whose records the core applies at once.
    Group(GroupRequest),
    /// TxnOffsetCommit. The response is `Committed`.
    TxnCommit(TxnCommit),
    /// One partition of WriteTxnMarkers. The response is an empty `Committed`.
    Marker { marker: TransactionMarker, transaction_version: i8 },
}

/// The offsets that a producer adds to its transaction.
#[derive(Clone)]
pub struct TxnCommit {
    /// The group, the member and the offsets.
    pub commit: Commit,
    /// The producer's ID.
    pub producer_id: ProducerId,
    /// The producer's epoch.
    pub producer_epoch: i16,
    /// The result of verifying that the group's partition is in the transaction.
    pub check: TransactionCheck,
}

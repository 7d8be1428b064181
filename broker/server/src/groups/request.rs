//! The requests that a group coordinator's event loop receives, and its responses.

use ::coordinator::{Commit, GroupRequest, GroupResponse};
use model::{PartitionIndex, ProducerId};
use records::control::TransactionMarker;
use shard::messages::TransactionCheck;
use std::collections::BTreeSet;

/// A request to a group coordinator.
#[derive(Clone)]
pub(super) enum Request {
    /// A request whose records the core applies at once.
    Group(ClientRequest),
    /// TxnOffsetCommit. The response is `Committed`.
    TxnCommit(TxnCommit),
    /// One partition of WriteTxnMarkers. The response is an empty `Committed`.
    Marker { marker: TransactionMarker, transaction_version: i8 },
}

/// A request for the core, and the reason that its client gives for it (KIP-800).
#[derive(Clone)]
pub struct ClientRequest {
    /// The request.
    pub body: GroupRequest,
    /// Only the timeline uses it.
    pub reason: Option<String>,
}

impl From<GroupRequest> for ClientRequest {
    fn from(body: GroupRequest) -> ClientRequest {
        ClientRequest { body, reason: None }
    }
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
    /// Whether the request's version has GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH.
    pub has_specific_errors: bool,
}

/// A response of a group coordinator.
pub struct CoordinatorResponse {
    /// The core's response.
    pub body: GroupResponse,
    /// The partitions that get UNSTABLE_OFFSET_COMMIT instead of their offset. Empty unless the request is a
    /// `Fetch` that requires stable offsets.
    pub unstable: BTreeSet<(String, PartitionIndex)>,
}

impl From<GroupResponse> for CoordinatorResponse {
    fn from(body: GroupResponse) -> CoordinatorResponse {
        CoordinatorResponse { body, unstable: BTreeSet::new() }
    }
}

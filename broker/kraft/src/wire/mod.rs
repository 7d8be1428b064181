//! Conversion between the `raft` crate's values and Kafka's quorum messages.
//!
//! Each message has four pure functions. `request` and `response` build Kafka's messages. `read` validates a
//! request or returns an error code. `read_response` validates a response or returns [`InvalidResponse`].
//!
//! | file | message | versions |
//! |---|---|---|
//! | `vote` | Vote | 0 to 2: 1 adds directory IDs (KIP-853), 2 pre-votes (KIP-996) |
//! | `begin_epoch` | BeginQuorumEpoch | 0 to 1: 1 adds the leader's endpoints (KIP-853) |
//! | `end_epoch` | EndQuorumEpoch | 0 to 1: 1 adds the leader's endpoints (KIP-853) |
//! | `fetch` | Fetch | 12 to 18: 13 adds topic IDs, 17 directory IDs, 18 high watermarks (KIP-1166) |
//! | `fetch_snapshot` | FetchSnapshot | 0 to 1: 1 adds directory IDs and the leader's endpoint |
//!
//! As in Kafka, a [`Rejection`] by the quorum is a partition-level error with the epoch and its leader. A
//! request that fails validation (wrong cluster, topic or receiver, or an invalid number) gets a top-level
//! error without an epoch, and Kafka's replicas retry it after a backoff. Kafka returns some of these at
//! partition level, after adopting the request's epoch: INVALID_VOTER_KEY, INVALID_REQUEST for numbers, and
//! UNKNOWN_TOPIC_OR_PARTITION for a snapshot. Here a misdirected request changes nothing. Errors are
//! understood at both levels.
//!
//! Requests and responses are untrusted. No input causes a panic, and memory use is bounded by the frame's
//! size. The zero directory ID means "none", as for voters configured by node ID only (`kraft.version` 0).

pub(crate) mod batches;
mod epochs;
pub mod fetch;
pub mod fetch_snapshot;
pub mod vote;

pub use epochs::{begin_epoch, end_epoch};

use batches::ReplicatedBatchError;
use controller::{METADATA_TOPIC, NodeEndpoint};
use model::{BrokerId, ClusterId, DirectoryId, LeaderEpoch, Uuid};
use protocol::ErrorCode;
use raft::{Rejection, ReplicaKey, Response, ResponseBody};

/// The metadata log's one partition.
const PARTITION: i32 = 0;

/// Maximum bytes in a fetch response, whatever the request allows. The first batch may exceed it.
pub const BYTES_MAX: usize = 8 * 1024 * 1024;

/// This replica's identity and fetch limits.
#[derive(Clone, Debug)]
pub struct LocalReplica {
    /// The cluster ID. Requests with a different one are rejected.
    pub cluster: ClusterId,
    /// This replica's key, as the receiver and the sender of requests.
    pub me: ReplicaKey,
    /// This replica's controller endpoints.
    pub endpoints: Vec<NodeEndpoint>,
    /// The size limits of its fetches.
    pub fetch_limits: FetchLimits,
}

/// Maximum bytes that a replica requests from its leader in one fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchLimits {
    /// Limit for the log: `controller.quorum.fetch.max.bytes`.
    pub log: i32,
    /// Limit for a snapshot: `controller.quorum.fetch.snapshot.max.bytes`. At least 1.
    pub snapshot: i32,
}

/// Why a response is unusable. The sender treats it as a failed request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidResponse {
    /// The request was rejected before it reached the quorum.
    #[error("the quorum request was rejected: {0}")]
    Rejected(ErrorCode),
    /// The response is not for the metadata partition.
    #[error("the quorum response is not for the metadata partition")]
    Partition,
    /// The named field has an invalid value.
    #[error("invalid {0} in quorum response")]
    Number(&'static str),
    /// The records do not continue the log.
    #[error("invalid records in quorum response: {0}")]
    Records(ReplicatedBatchError),
}

impl LocalReplica {
    fn check_cluster(&self, named: Option<&str>) -> Result<(), ErrorCode> {
        match named {
            Some(named) if *named != *self.cluster.0 => Err(ErrorCode::InconsistentClusterId),
            _ => Ok(()),
        }
    }

    /// Checks that a request's voter key matches this replica. A negative ID or the zero directory ID matches
    /// any.
    fn check_voter(&self, id: i32, directory: Uuid) -> Result<(), ErrorCode> {
        let directory = directory_of(directory);
        let mine = id == self.me.id.0 && (directory.is_none() || directory == self.me.directory);
        if id < 0 || mine { Ok(()) } else { Err(ErrorCode::InvalidVoterKey) }
    }

    fn cluster_text(&self) -> Option<String> {
        Some(self.cluster.0.to_string())
    }
}

fn directory_of(id: Uuid) -> Option<DirectoryId> {
    (id != Uuid::ZERO).then_some(DirectoryId(id))
}

fn directory_id(directory: Option<DirectoryId>) -> Uuid {
    directory.map_or(Uuid::ZERO, |directory| directory.0)
}

/// The sender's replica key. A negative ID, as admin tools send, is not valid in the quorum.
fn sender_key(id: i32, directory: Uuid) -> Result<ReplicaKey, ErrorCode> {
    if id < 0 {
        return Err(ErrorCode::InvalidRequest);
    }
    Ok(ReplicaKey { id: BrokerId(id), directory: directory_of(directory) })
}

/// The epoch and ID of the leader that sent a request. Neither may be negative.
fn sender_epoch_and_id(leader_id: i32, leader_epoch: i32) -> Result<(LeaderEpoch, BrokerId), ErrorCode> {
    if leader_id < 0 || leader_epoch < 0 {
        return Err(ErrorCode::InvalidRequest);
    }
    Ok((LeaderEpoch(leader_epoch), BrokerId(leader_id)))
}

/// The entry for the metadata partition, if `topics` contains that entry and no other.
fn metadata_partition<T, P>(
    topics: Vec<T>,
    name_and_partitions: fn(T) -> (String, Vec<P>),
    index: fn(&P) -> i32,
) -> Option<P> {
    let (name, partitions) = name_and_partitions(only(topics)?);
    only(partitions).filter(|partition| name == METADATA_TOPIC && index(partition) == PARTITION)
}

/// The one element, if there is one and no other.
fn only<T>(list: Vec<T>) -> Option<T> {
    let mut list = list.into_iter();
    let first = list.next()?;
    list.next().is_none().then_some(first)
}

fn leader_id(response: &Response) -> i32 {
    response.leader.unwrap_or(BrokerId::NONE).0
}

/// The leader's ID and endpoint, if both are known.
fn leader_at<'a>(response: &Response, endpoint: Option<&'a NodeEndpoint>) -> Option<(i32, &'a NodeEndpoint)> {
    Some((response.leader?.0, endpoint?))
}

/// The partition-level error code.
fn rejection_code<T>(body: &Result<T, Rejection>) -> i16 {
    let code = match body {
        Ok(_) => ErrorCode::None,
        Err(Rejection::FencedEpoch) => ErrorCode::FencedLeaderEpoch,
        Err(Rejection::UnknownEpoch) => ErrorCode::UnknownLeaderEpoch,
        Err(Rejection::NotLeader) => ErrorCode::NotLeaderOrFollower,
        Err(Rejection::NotVoter) => ErrorCode::InconsistentVoterSet,
        Err(Rejection::Invalid) => ErrorCode::InvalidRequest,
        Err(Rejection::SnapshotNotFound) => ErrorCode::SnapshotNotFound,
        Err(Rejection::PositionOutOfRange) => ErrorCode::PositionOutOfRange,
    };
    code as i16
}

/// Converts a partition-level error code. A code that no quorum returns makes the response invalid.
fn rejection(code: i16) -> Result<Result<(), Rejection>, InvalidResponse> {
    Ok(match ErrorCode::from_code(code) {
        ErrorCode::None => Ok(()),
        ErrorCode::FencedLeaderEpoch => Err(Rejection::FencedEpoch),
        ErrorCode::UnknownLeaderEpoch => Err(Rejection::UnknownEpoch),
        ErrorCode::NotLeaderOrFollower => Err(Rejection::NotLeader),
        ErrorCode::InconsistentVoterSet => Err(Rejection::NotVoter),
        ErrorCode::InvalidRequest => Err(Rejection::Invalid),
        ErrorCode::SnapshotNotFound => Err(Rejection::SnapshotNotFound),
        ErrorCode::PositionOutOfRange => Err(Rejection::PositionOutOfRange),
        code => return Err(InvalidResponse::Rejected(code)),
    })
}

/// Fails if a response has a top-level error.
fn check_top(code: i16) -> Result<(), InvalidResponse> {
    match ErrorCode::from_code(code) {
        ErrorCode::None => Ok(()),
        code => Err(InvalidResponse::Rejected(code)),
    }
}

/// Converts the partition-level fields of a response. `body` is the result if there is no error.
fn quorum_response(
    code: i16,
    leader_id: i32,
    leader_epoch: i32,
    body: ResponseBody,
) -> Result<Response, InvalidResponse> {
    let body = rejection(code)?.map(|()| body);
    let (epoch, leader) = epoch_and_leader(leader_id, leader_epoch)?;
    Ok(Response { epoch, leader, body })
}

/// Validates a response's epoch and leader. As in Kafka, any negative leader ID means none.
fn epoch_and_leader(
    leader_id: i32,
    leader_epoch: i32,
) -> Result<(LeaderEpoch, Option<BrokerId>), InvalidResponse> {
    if leader_epoch < 0 {
        return Err(InvalidResponse::Number("leader epoch"));
    }
    Ok((LeaderEpoch(leader_epoch), (leader_id >= 0).then_some(BrokerId(leader_id))))
}

#[cfg(test)]
#[path = "mod_golden.rs"]
mod golden;
#[cfg(test)]
#[path = "mod_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;

//! The messages between replicas: Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch and FetchSnapshot (KIP-595,
//! KIP-630, KIP-996). The server implements their wire formats.

use crate::log_view::{EpochEnd, EpochStart, SnapshotId};
use crate::voters::ReplicaKey;
use bytes::Bytes;
use model::time::Duration;
use model::{BrokerId, LeaderEpoch, Offset};
use std::fmt;

/// A request from one replica to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Vote: requests a vote or a pre-vote.
    Vote(Vote),
    /// BeginQuorumEpoch: announces the leader of an epoch.
    BeginEpoch {
        /// The epoch.
        epoch: LeaderEpoch,
        /// The leader of the epoch.
        leader: BrokerId,
    },
    /// EndQuorumEpoch: announces that the leader has resigned.
    EndEpoch {
        /// The epoch.
        epoch: LeaderEpoch,
        /// The resigning leader.
        leader: BrokerId,
        /// The preferred candidates for the next election, best first.
        successors: Vec<BrokerId>,
    },
    /// Fetch: requests the records after the sender's log end.
    Fetch(Fetch),
    /// FetchSnapshot: requests a chunk of a snapshot.
    FetchSnapshot(FetchSnapshot),
}

/// A Vote request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Vote {
    /// The epoch of the election or, for a pre-vote, the sender's current epoch.
    pub epoch: LeaderEpoch,
    /// The sender.
    pub candidate: ReplicaKey,
    /// The sender's log end, and the epoch of its last record.
    pub last: EpochEnd,
    /// Whether this is a pre-vote, which only checks that the sender could win (KIP-996).
    pub pre_vote: bool,
}

/// A Fetch request. It also acknowledges that all records below `from` are durable on the sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fetch {
    /// The sender.
    pub replica: ReplicaKey,
    /// The sender's current epoch.
    pub epoch: LeaderEpoch,
    /// The fetch offset, which is the sender's log end.
    pub from: Offset,
    /// The epoch of the sender's last record, or 0 if it has none.
    pub last_epoch: LeaderEpoch,
    /// The sender's high watermark (KIP-1166). A leader with a higher one responds immediately.
    pub high_watermark: Option<Offset>,
    /// Maximum time for which the leader may delay the response.
    pub wait: Duration,
}

/// A FetchSnapshot request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchSnapshot {
    /// The sender.
    pub replica: ReplicaKey,
    /// The sender's current epoch.
    pub epoch: LeaderEpoch,
    /// The snapshot to fetch.
    pub id: SnapshotId,
    /// The position of the first requested byte.
    pub position: u64,
}

/// A response. It always includes the responder's epoch and leader, also with an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    /// The responder's current epoch.
    pub epoch: LeaderEpoch,
    /// The leader of that epoch, if known.
    pub leader: Option<BrokerId>,
    /// The result of the request.
    pub body: Result<ResponseBody, Rejection>,
}

/// The body of a successful response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ResponseBody {
    /// Response to Vote.
    Vote {
        /// Whether the vote is granted.
        granted: bool,
    },
    /// Response to BeginQuorumEpoch and EndQuorumEpoch.
    Noted,
    /// Response to Fetch: the next records.
    Records(Records),
    /// Response to Fetch: the logs diverge before the fetch offset. They match at most up to this epoch end.
    Diverging(EpochEnd),
    /// Response to Fetch: the follower must fetch this snapshot first.
    Snapshot(SnapshotId),
    /// Response to FetchSnapshot.
    SnapshotPiece(SnapshotPiece),
}

/// The response to a Fetch with a valid position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Records {
    /// The fetch offset.
    pub from: Offset,
    /// The leader's high watermark.
    pub high_watermark: Option<Offset>,
    /// The batches, or `None` if there are none. The quorum always emits `None`: the caller that sends the
    /// response reads as many batches as fit from the log, starting at `from`.
    pub batches: Option<Batches>,
}

/// Consecutive batches. The caller that received them has validated their lengths, CRCs, offsets and epoch
/// order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batches {
    /// The encoded batches.
    pub bytes: Bytes,
    /// First offset.
    pub base: Offset,
    /// One past the last offset.
    pub end: Offset,
    /// The start offset of each epoch in the batches, in order.
    pub epochs: Vec<EpochStart>,
}

/// A chunk of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotPiece {
    /// The snapshot.
    pub id: SnapshotId,
    /// The size of the whole snapshot, in bytes.
    pub size: u64,
    /// The chunk's byte position in the snapshot.
    pub position: u64,
    /// The chunk's bytes. The caller that sends the response fills in these and `size`, or reports that the
    /// snapshot was deleted.
    pub bytes: Bytes,
}

/// The reason why a request is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rejection {
    /// The sender's epoch is stale (FENCED_LEADER_EPOCH).
    FencedEpoch,
    /// The sender's epoch is newer than this replica's (UNKNOWN_LEADER_EPOCH).
    UnknownEpoch,
    /// This replica is not the leader (NOT_LEADER_OR_FOLLOWER).
    NotLeader,
    /// The sender, or the leader that it names, is not in this replica's voter set (INCONSISTENT_VOTER_SET).
    NotVoter,
    /// The request contradicts this replica's state (INVALID_REQUEST).
    Invalid,
    /// The snapshot does not exist (SNAPSHOT_NOT_FOUND).
    SnapshotNotFound,
    /// The position is beyond the end of the snapshot (POSITION_OUT_OF_RANGE).
    PositionOutOfRange,
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Request::Vote(Vote { epoch, last, pre_vote, .. }) => {
                let what = if *pre_vote { "pre-vote" } else { "vote" };
                write!(f, "{what} in epoch {epoch}, log ends at {} in {}", last.end, last.epoch)
            }
            Request::BeginEpoch { epoch, leader } => write!(f, "{leader} leads epoch {epoch}"),
            Request::EndEpoch { epoch, leader, successors } => {
                let successors: Vec<String> = successors.iter().map(BrokerId::to_string).collect();
                write!(f, "{leader} gives epoch {epoch} up, next {}", successors.join(","))
            }
            Request::Fetch(Fetch { epoch, from, last_epoch, .. }) => {
                write!(f, "fetch from {from} after {last_epoch} in epoch {epoch}")
            }
            Request::FetchSnapshot(FetchSnapshot { epoch, id, position, .. }) => {
                write!(f, "fetch snapshot {id} from {position} in epoch {epoch}")
            }
        }
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.body {
            Ok(ResponseBody::Vote { granted: true }) => f.write_str("granted"),
            Ok(ResponseBody::Vote { granted: false }) => f.write_str("not granted"),
            Ok(ResponseBody::Noted) => f.write_str("noted"),
            Ok(ResponseBody::Records(Records { from, high_watermark, .. })) => {
                write!(f, "records from {from}, committed ")?;
                match high_watermark {
                    Some(offset) => write!(f, "{offset}"),
                    None => f.write_str("unknown"),
                }
            }
            Ok(ResponseBody::Diverging(EpochEnd { epoch, end })) => {
                write!(f, "diverging, {epoch} ends at {end}")
            }
            Ok(ResponseBody::Snapshot(id)) => write!(f, "snapshot {id}"),
            Ok(ResponseBody::SnapshotPiece(SnapshotPiece { id, position, .. })) => {
                write!(f, "snapshot {id} from {position}")
            }
            Err(rejection) => write!(f, "{rejection:?}"),
        }?;
        match self.leader {
            Some(leader) => write!(f, " (epoch {} of {leader})", self.epoch),
            None => write!(f, " (epoch {})", self.epoch),
        }
    }
}

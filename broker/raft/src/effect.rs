//! The inputs and effects of the quorum state machine.

use crate::ElectionState;
use crate::log_view::SnapshotId;
use crate::message::{Batches, Request, Response, SnapshotPiece};
use model::{BrokerId, DurableEnd, LeaderEpoch, LogEnd, Offset};
use records::control::LeaderChangeMessage;
use std::fmt;

/// Identifies a request that this replica sent, to match it with its response. Unique within a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestId(pub u64);

/// Identifies a request that this replica received and must respond to. The caller chooses it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Token(pub u64);

/// An event for the state machine. Proposals use [`crate::Quorum::propose`] instead, which returns a result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// The process is ready to take part in the quorum.
    Start,
    /// The time from [`crate::Quorum::next_deadline`] has been reached.
    Tick,
    /// A request from another replica. It gets an [`Effect::Reply`] with the same token, immediately or
    /// later.
    Request(Token, Request),
    /// The response to an [`Effect::Send`]. Each request ends in exactly one response or failure.
    Response(RequestId, Response),
    /// A request failed without a response.
    Failed(RequestId, Failure),
    /// The log now has all records below `end`: the leader's own, or those of an [`Effect::Append`].
    Appended {
        /// One past the last record.
        end: LogEnd,
    },
    /// Appending proposed or fetched records failed.
    AppendFailed,
    /// An fsync of the log completed.
    Synced {
        /// One past the last durable record.
        end: DurableEnd,
    },
    /// A snapshot of this replica's own log is durable.
    SnapshotTaken(SnapshotId),
    /// The log start offset advanced to the end of this snapshot.
    Trimmed(SnapshotId),
    /// An [`Effect::InstallSnapshot`] completed. The log is empty and starts at the snapshot's end.
    SnapshotInstalled(SnapshotId),
    /// A chunk of this snapshot could not be written, or the complete snapshot is invalid. The partial file
    /// is discarded and the log is unchanged.
    SnapshotFailed(SnapshotId),
    /// The process is shutting down: resign leadership and stop taking part.
    Resign,
}

/// The reason why a request got no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The connection was refused, so the peer's process is not running.
    Refused,
    /// The connection broke or could not be established.
    Lost,
    /// The request timed out.
    TimedOut,
    /// The peer did not respond to liveness probes either, so it is stalled or unreachable.
    Mute,
}

/// An action for the caller to perform. **Perform effects in order, and finish each before starting the
/// next**: a message after an [`Effect::Persist`] may be sent only once the state is durable. After a crash
/// or a disk failure, none of the remaining effects may be performed.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Make this state durable.
    Persist(ElectionState),
    /// Send a request to this node. Report the outcome with [`Input::Response`] or [`Input::Failed`].
    Send(BrokerId, RequestId, Request),
    /// Respond to a received request.
    Reply(Token, Response),
    /// Append this control record in a batch of its own, at this offset and epoch. Then report
    /// [`Input::Appended`] and fsync the log.
    AppendLeaderChange {
        /// The record's offset, which is the log end.
        base: Offset,
        /// The new epoch.
        epoch: LeaderEpoch,
        /// The record.
        message: LeaderChangeMessage,
    },
    /// Append these batches from the leader unchanged. Then report [`Input::Appended`] and fsync the log.
    Append(Batches),
    /// Durably truncate the log to this offset, because the leader has different records from here on.
    Truncate(Offset),
    /// Write the next chunk of the snapshot that is being fetched. The first chunk starts a new file. Report
    /// [`Input::SnapshotFailed`] on an error.
    WriteSnapshot(SnapshotPiece),
    /// Make the completely fetched snapshot durable, replace the whole log with it, and load it. Then report
    /// [`Input::SnapshotInstalled`] or [`Input::SnapshotFailed`].
    InstallSnapshot(SnapshotId),
    /// This replica became the leader. It accepts proposals, but no record of the new epoch is committed yet.
    BecameLeader {
        /// The epoch that it leads.
        epoch: LeaderEpoch,
        /// Offset of the epoch's first record.
        start: Offset,
    },
    /// The leader's first record is committed, and with it all earlier records. The controller may become
    /// active.
    LeaderAccepted {
        /// The epoch that this replica leads.
        epoch: LeaderEpoch,
    },
    /// This replica became a follower.
    BecameFollower {
        /// The leader's epoch.
        epoch: LeaderEpoch,
        /// The leader.
        leader: BrokerId,
    },
    /// The high watermark advanced.
    HighWatermark {
        /// One past the last committed record.
        to: Offset,
    },
    /// This replica is no longer the leader. Uncommitted proposals may be lost.
    Resigned {
        /// The epoch that it led.
        epoch: LeaderEpoch,
    },
}

impl fmt::Display for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Effect::Persist(state) => write!(f, "persist {state}"),
            Effect::Send(to, id, request) => write!(f, "send #{} to {to}: {request}", id.0),
            Effect::Reply(token, response) => write!(f, "reply @{}: {response}", token.0),
            Effect::AppendLeaderChange { base, epoch, message } => {
                let ids = |voters: &[records::control::LeaderChangeVoter]| {
                    voters.iter().map(|voter| voter.voter_id.to_string()).collect::<Vec<_>>().join(",")
                };
                let (voters, granting) = (ids(&message.voters), ids(&message.granting_voters));
                let leader = message.leader_id;
                write!(f, "append leader-change leader={leader} voters={voters} granting={granting}")?;
                write!(f, " at {base} in epoch {epoch}")
            }
            Effect::Append(batches) => write!(f, "append {}..{}", batches.base, batches.end),
            Effect::Truncate(to) => write!(f, "truncate to {to}"),
            Effect::WriteSnapshot(piece) => {
                let SnapshotPiece { id, size, position, bytes } = piece;
                write!(f, "write snapshot {id} {position}..{} of {size}", position + bytes.len() as u64)
            }
            Effect::InstallSnapshot(id) => write!(f, "install snapshot {id}"),
            Effect::BecameLeader { epoch, start } => write!(f, "became leader of epoch {epoch} from {start}"),
            Effect::LeaderAccepted { epoch } => write!(f, "leader of epoch {epoch} accepted"),
            Effect::BecameFollower { epoch, leader } => write!(f, "follows {leader} in epoch {epoch}"),
            Effect::HighWatermark { to } => write!(f, "high watermark {to}"),
            Effect::Resigned { epoch } => write!(f, "resigned from epoch {epoch}"),
        }
    }
}

//! The metadata quorum (KRaft) as a state machine without I/O: inputs in, effects out.
//!
//! [`Quorum::step`] takes an event, such as a request, an append or a completed fsync, and returns the
//! effects to perform. It never reads the log; the caller reports offsets. It uses no clock, disk, network or
//! task, so every execution can be scripted and replayed (`testdata/`).
//!
//! - [`Quorum`]: the state machine. Its module starts with the transition table.
//! - [`Request`] and [`Response`]: Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch and FetchSnapshot.
//! - [`LogView`]: the offsets and epochs of the log.
//! - [`ElectionState`]: the durable state, and its format in the file `quorum-state`.
//! - [`Voters`] and [`ReplicaKey`]: the voter set.
//! - [`VoterHistory`] and [`VoterChange`]: the voter sets in the log, and their changes.
//! - [`Config`] and [`Timeouts`]: a replica's configuration.

mod config;
mod effect;
mod election;
mod json;
mod log_view;
mod message;
mod quorum;
mod request_tracker;
mod role;
mod voter_history;
mod voters;

pub use config::{Config, Timeouts};
pub use effect::{Effect, Failure, Input, RequestId, Token};
pub use election::{ELECTION_FILE_BYTES_MAX, ELECTION_FILE_NAME, ElectionError, ElectionState};
pub use json::JsonError;
pub use log_view::{EpochEnd, EpochStart, InconsistentLog, LogView, SnapshotId};
pub use message::{
    Batches, Fetch, FetchSnapshot, Records, Rejection, Request, Response, ResponseBody, SnapshotPiece, Vote,
};
pub use quorum::{Placement, ProposeError, Quorum, VOTERS_MAX, VoterChange, VoterChangeError};
pub use role::{Progress, RoleName};
pub use voter_history::{InvalidVoters, VoterHistory, voter_key};
pub use voters::{ReplicaKey, Voters};

//! A replica's durable election state: the epoch, its vote in that epoch, and the leader.
//!
//! It is stored in the file `quorum-state` as one line of JSON, as Kafka's `FileQuorumStateStore` writes it
//! (`QuorumStateData.json`). The data_version is 0 for static voters, and 1 for KIP-853's dynamic voters.
//!
//! The server does the file I/O. It replaces the file atomically: write a temporary file, fsync it, rename
//! it, and fsync the directory.

use crate::json::{self, JsonError};
use crate::voters::ReplicaKey;
use model::{BrokerId, DirectoryId, LeaderEpoch, Uuid};
use serde_json::{Map, Value};
use std::fmt;

/// Name of the file in the metadata log's partition directory.
pub const ELECTION_FILE_NAME: &str = "quorum-state";
/// Maximum accepted file size, in bytes. It leaves ample space for the voter list of version 0.
pub const ELECTION_FILE_BYTES_MAX: usize = 64 * 1024;

/// A replica's durable state for the current epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ElectionState {
    /// The highest epoch that this replica has seen.
    pub epoch: LeaderEpoch,
    /// The leader of that epoch, if known.
    pub leader: Option<BrokerId>,
    /// The candidate that this replica voted for in that epoch.
    pub voted: Option<ReplicaKey>,
}

/// The reason why a `quorum-state` file is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ElectionError {
    /// Longer than [`ELECTION_FILE_BYTES_MAX`].
    #[error("longer than {ELECTION_FILE_BYTES_MAX} bytes")]
    TooLong,
    /// Not JSON, or JSON that Kafka would not write.
    #[error(transparent)]
    Json(JsonError),
    /// A required field is missing, has the wrong type or is out of range.
    #[error("field {0} is missing or malformed")]
    Field(&'static str),
    /// The `data_version` is not supported.
    #[error("unsupported data_version {0}")]
    DataVersion(i64),
}

impl ElectionState {
    /// The state before any election.
    pub const NONE: ElectionState = ElectionState { epoch: LeaderEpoch(0), leader: None, voted: None };

    /// Encodes the file's content, without a line ending. Only the ID of the voted candidate is stored,
    /// because static voters have no directory ID.
    pub fn encode(&self, voters: impl IntoIterator<Item = BrokerId>) -> String {
        let leader = self.leader.unwrap_or(BrokerId::NONE);
        let voted = self.voted.map_or(BrokerId::NONE, |voted| voted.id);
        let voters: Vec<String> = voters.into_iter().map(|id| format!("{{\"voterId\":{id}}}")).collect();
        format!(
            "{{\"clusterId\":\"\",\"leaderId\":{leader},\"leaderEpoch\":{},\"votedId\":{voted},\"appliedOffset\":0,\
             \"currentVoters\":[{}],\"data_version\":0}}",
            self.epoch,
            voters.join(",")
        )
    }

    /// Encodes the file's content for dynamic voters, with the directory ID of the voted candidate.
    pub fn encode_dynamic(&self) -> String {
        let leader = self.leader.unwrap_or(BrokerId::NONE);
        let voted = self.voted.map_or(BrokerId::NONE, |voted| voted.id);
        let directory = self.voted.and_then(|voted| voted.directory).map_or(Uuid::ZERO, |id| id.0);
        format!(
            "{{\"leaderId\":{leader},\"leaderEpoch\":{},\"votedId\":{voted},\"votedDirectoryId\":\"{directory}\",\
             \"data_version\":1}}",
            self.epoch
        )
    }

    /// Decodes the file's content. Like Kafka, it reads only the first line.
    pub fn decode(text: &str) -> Result<ElectionState, ElectionError> {
        if text.len() > ELECTION_FILE_BYTES_MAX {
            return Err(ElectionError::TooLong);
        }
        let line = text.lines().next().unwrap_or_default();
        let fields = Fields(json::object(line).map_err(ElectionError::Json)?);
        let data_version = fields.integer("data_version")?;
        let directory = match data_version {
            0 => None,
            1 => Some(fields.uuid("votedDirectoryId")?).filter(|uuid| *uuid != Uuid::ZERO).map(DirectoryId),
            version => return Err(ElectionError::DataVersion(version)),
        };
        let voted = fields.id("votedId")?.map(|id| ReplicaKey { id, directory });
        Ok(ElectionState { epoch: fields.epoch("leaderEpoch")?, leader: fields.id("leaderId")?, voted })
    }
}

struct Fields(Map<String, Value>);

impl Fields {
    fn integer(&self, name: &'static str) -> Result<i64, ElectionError> {
        self.0.get(name).and_then(Value::as_i64).ok_or(ElectionError::Field(name))
    }

    fn uuid(&self, name: &'static str) -> Result<Uuid, ElectionError> {
        let text = self.0.get(name).and_then(Value::as_str);
        text.and_then(|text| text.parse().ok()).ok_or(ElectionError::Field(name))
    }

    /// A node ID, or `None` for -1.
    fn id(&self, name: &'static str) -> Result<Option<BrokerId>, ElectionError> {
        match i32::try_from(self.integer(name)?) {
            Ok(-1) => Ok(None),
            Ok(id) if id >= 0 => Ok(Some(BrokerId(id))),
            _ => Err(ElectionError::Field(name)),
        }
    }

    fn epoch(&self, name: &'static str) -> Result<LeaderEpoch, ElectionError> {
        match i32::try_from(self.integer(name)?) {
            Ok(epoch) if epoch >= 0 => Ok(LeaderEpoch(epoch)),
            _ => Err(ElectionError::Field(name)),
        }
    }
}

impl fmt::Display for ElectionState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "epoch={}", self.epoch)?;
        match self.voted {
            Some(voted) => write!(f, " voted={voted}")?,
            None => write!(f, " voted=none")?,
        }
        match self.leader {
            Some(leader) => write!(f, " leader={leader}"),
            None => write!(f, " leader=none"),
        }
    }
}

#[cfg(test)]
#[path = "election_test.rs"]
mod tests;

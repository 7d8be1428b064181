//! Opening a partition's log: whose directory it is, how it is to be kept, what was found.

use super::missing_prefix::LostStart;
use crate::shard::corruption;
use crate::storage::checkpoints::{Checkpoints, Known};
use crate::storage::dir_rename;
use crate::storage::dir_rename::Owner;
use log::{Aside, CheckpointError, Log, LogConfig, OpenError, PartitionName, Recovered, partition_metadata};
use model::config::TopicConfig;
use model::{Offset, PartitionKey};
use runtime::{Disk, DiskError, DiskErrorKind};
use std::fmt;

/// An open log, all of it durable.
pub struct Opened<D: Disk> {
    /// The log.
    pub log: Log<D>,
    /// What was found.
    pub recovered: Recovered,
    /// What was known to be committed: the log may end before that.
    pub high_watermark: Offset,
    /// If it was not closed in order, and nothing says that it was to begin where it does.
    pub lost_start: Option<LostStart>,
}

/// A log could not be opened. What was done so far may be done again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unopened {
    /// There was no space, or no descriptor: later there may be.
    NoSpace(DiskError),
    /// What is there is not all of what was synced once, or something else.
    Damaged(String),
    /// The disk does not give back all of what is there: now, or ever.
    Unreadable(String),
    /// The disk failed, or has what nobody could read.
    Failed(String),
}

impl fmt::Display for Unopened {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unopened::NoSpace(error) => error.fmt(f),
            Unopened::Damaged(why) | Unopened::Unreadable(why) | Unopened::Failed(why) => f.write_str(why),
        }
    }
}

impl From<DiskError> for Unopened {
    fn from(error: DiskError) -> Unopened {
        match error.kind {
            DiskErrorKind::NoSpace => Unopened::NoSpace(error),
            DiskErrorKind::Unreadable => Unopened::Unreadable(error.to_string()),
            _ => Unopened::Failed(error.to_string()),
        }
    }
}

impl From<OpenError> for Unopened {
    fn from(error: OpenError) -> Unopened {
        match error {
            OpenError::Disk(error) => error.into(),
            OpenError::Damaged { ref flaw, .. } if !corruption::is_flaw(flaw) => {
                Unopened::Failed(error.to_string())
            }
            OpenError::Damaged { .. } | OpenError::Changed { .. } | OpenError::Lost { .. } => {
                Unopened::Damaged(error.to_string())
            }
        }
    }
}

/// Opens or creates a partition's log. After an error it can be tried again: recovery is repeatable, and whatever else is written here
/// replaces a file as a whole.
///
/// Of a log that is there and at rest nothing is written, whoever is to lead it: a leader's epoch is checkpointed together with its first
/// record.
pub async fn open<D: Disk>(
    disk: D,
    checkpoints: &Checkpoints,
    key: PartitionKey,
    topic: &str,
    config: &TopicConfig,
) -> Result<Opened<D>, Unopened> {
    let name = PartitionName::new(topic, key.index);
    let owned = match dir_rename::owner(&disk, &name).await? {
        Owner::Nobody => false,
        Owner::Topic(owner) if owner == key.topic => true,
        // Perhaps this topic's: an empty log in its place would be taken for all that was ever committed.
        Owner::Unknown(CheckpointError::Disk(error)) => return Err(error.into()),
        Owner::Unknown(CheckpointError::Malformed { .. }) => {
            return Err(Unopened::Damaged(format!(
                "nobody can tell whose the directory {} is",
                name.dir().display()
            )));
        }
        // What was in it may be all that is left of something.
        Owner::Topic(_) => {
            dir_rename::set_aside(&disk, checkpoints, vec![name.clone()], Aside::Stray).await?;
            false
        }
    };
    let Known { recovery, high_watermark } = checkpoints.known(name.clone()).await;
    let (log, recovered) = Log::open(disk.clone(), name.dir(), log_config(config), recovery).await?;
    if !owned {
        partition_metadata::write(&disk, log.dir(), key.topic).await?;
    }
    let lost_start = LostStart::suspect(recovery.log_start, log.start()).filter(|_| !recovery.clean);
    Ok(Opened { log, recovered, high_watermark, lost_start })
}

/// What the log needs to know of a topic's configuration.
pub fn log_config(config: &TopicConfig) -> LogConfig {
    // Nothing is compacted that is still written to.
    let waits_ms = if config.cleanup.compact { config.max_compaction_lag_ms } else { u64::MAX };
    LogConfig {
        segment_bytes: config.segment_bytes,
        segment_ms: i64::try_from(config.segment_ms.min(waits_ms)).unwrap_or(i64::MAX),
        segment_jitter_ms: i64::try_from(config.segment_jitter_ms).unwrap_or(i64::MAX),
        index_interval_bytes: config.index_interval_bytes,
        segment_index_bytes: config.segment_index_bytes,
        producers: true,
    }
}

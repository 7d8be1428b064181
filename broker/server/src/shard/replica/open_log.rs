//! Opens a partition's log: checks the directory's topic ID, applies the config, and runs recovery.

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
    /// The result of recovery.
    pub recovered: Recovered,
    /// The checkpointed high watermark. It may be beyond the log end.
    pub high_watermark: Offset,
    /// Set if the log was not closed cleanly and begins after its checkpointed start offset.
    pub lost_start: Option<LostStart>,
}

/// Why a log could not be opened. The attempt can safely be repeated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unopened {
    /// There was no disk space or no file descriptor. A retry may succeed.
    NoSpace(DiskError),
    /// Data that was fsynced is missing or has changed.
    Damaged(String),
    /// A read failed, transiently or permanently.
    Unreadable(String),
    /// The disk failed, or the log has data that no replica could read.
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

/// Opens or creates a partition's log. It can be retried after an error, because recovery is repeatable and
/// all other writes replace whole files.
///
/// Opening a cleanly closed log writes nothing, even for a leader: its epoch is checkpointed with its first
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
        // The directory may be this topic's. An empty log in its place would be treated as the complete
        // committed data.
        Owner::Unknown(CheckpointError::Disk(error)) => return Err(error.into()),
        Owner::Unknown(CheckpointError::Malformed { .. }) => {
            return Err(Unopened::Damaged(format!(
                "nobody can tell whose the directory {} is",
                name.dir().display()
            )));
        }
        // Keep the other topic's directory, which may be the last copy of its data.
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

/// The log config for a topic config.
pub fn log_config(config: &TopicConfig) -> LogConfig {
    // The active segment is never compacted, so it must roll within `max.compaction.lag.ms`.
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

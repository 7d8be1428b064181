//! Opens a partition's log: checks the directory's topic ID, applies the config, and runs recovery.

use super::missing_prefix::MissingPrefix;
use crate::shard::corruption;
use crate::storage::checkpoints::{CheckpointedState, Checkpoints};
use crate::storage::dir_rename;
use crate::storage::dir_rename::DirOwner;
use log::{
    CheckpointError, Log, LogConfig, OpenError, PartitionName, Recovered, RenameReason, Replayed,
    RestoreError, partition_metadata,
};
use model::config::TopicConfig;
use model::{EpochEnd, LeaderEpoch, Offset, PartitionKey};
use runtime::{Disk, DiskError, DiskErrorKind};
use tracing::{debug, warn};

/// An open log, all of it durable.
pub struct OpenedLog<D: Disk> {
    /// The log.
    pub log: Log<D>,
    /// The result of recovery.
    pub recovered: Recovered,
    /// The checkpointed high watermark. It may be beyond the log end.
    pub high_watermark: Offset,
    /// Set if the log was not closed cleanly and begins after its checkpointed start offset.
    pub lost_start: Option<MissingPrefix>,
}

/// Why a log could not be opened. The attempt can safely be repeated.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenLogError {
    /// There was no disk space or no file descriptor. A retry may succeed.
    #[error("{0}")]
    NoSpace(DiskError),
    /// Data that was fsynced is missing or has changed.
    #[error("{0}")]
    Corrupt(String),
    /// The log is valid up to this end, but the journal has lost later records, or may have.
    #[error("{0}")]
    Incomplete(String, EpochEnd),
    /// A read failed, transiently or permanently.
    #[error("{0}")]
    Unreadable(String),
    /// The disk failed, or the log has data that no replica could read.
    #[error("{0}")]
    Failed(String),
}

impl From<DiskError> for OpenLogError {
    fn from(error: DiskError) -> OpenLogError {
        match error.kind {
            DiskErrorKind::NoSpace => OpenLogError::NoSpace(error),
            DiskErrorKind::Unreadable => OpenLogError::Unreadable(error.to_string()),
            _ => OpenLogError::Failed(error.to_string()),
        }
    }
}

impl From<OpenError> for OpenLogError {
    fn from(error: OpenError) -> OpenLogError {
        match error {
            OpenError::Disk(error) => error.into(),
            OpenError::Damaged { ref flaw, .. } if !corruption::is_local_corruption(flaw) => {
                OpenLogError::Failed(error.to_string())
            }
            OpenError::Damaged { .. } | OpenError::Changed { .. } | OpenError::Lost { .. } => {
                OpenLogError::Corrupt(error.to_string())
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
) -> Result<OpenedLog<D>, OpenLogError> {
    let name = PartitionName::new(topic, key.index);
    let owned = match dir_rename::owner(&disk, &name).await? {
        DirOwner::Unassigned => false,
        DirOwner::Topic(owner) if owner == key.topic => true,
        // The directory may be this topic's. An empty log in its place would be treated as the complete
        // committed data.
        DirOwner::Unknown(CheckpointError::Disk(error)) => return Err(error.into()),
        DirOwner::Unknown(CheckpointError::Malformed { .. }) => {
            return Err(OpenLogError::Corrupt(format!(
                "cannot read the topic ID of directory {}: partition.metadata is malformed",
                name.dir().display()
            )));
        }
        // Keep the other topic's directory, which may be the last copy of its data.
        DirOwner::Topic(_) => {
            dir_rename::rename_dirs(&disk, checkpoints, vec![name.clone()], RenameReason::Stray).await?;
            false
        }
    };
    let CheckpointedState { recovery, high_watermark, journal } =
        checkpoints.checkpointed_state(name.clone()).await;
    let (mut log, recovered) = Log::open(disk.clone(), name.dir(), log_config(config), recovery).await?;
    let Replayed { bytes, unreached } = match log.restore_from_journal(&journal, recovery.killed).await {
        Ok(replayed) => replayed,
        Err(RestoreError::Disk(error)) => return Err(error.into()),
        Err(RestoreError::Loss(loss)) if journal.is_loss_accepted() => {
            warn!(dir = %name, loss, "the operator has accepted a loss of records; keeping the journal as *.journal-corrupt");
            log.replay_journal(&journal).await?
        }
        Err(loss) => {
            return Err(OpenLogError::Incomplete(loss.to_string(), log.records_up_to(LeaderEpoch(i32::MAX))));
        }
    };
    if bytes > 0 {
        debug!(dir = %name, bytes, end = %log.end(), "restored records from the journal");
    }
    if let Some(journal_end) = unreached {
        warn!(dir = %name, end = %log.end(), %journal_end, "discarding journal entries after a torn or corrupt one");
    }
    log.restore_unstable(high_watermark).await?;
    log.close_file();
    if !owned {
        partition_metadata::write(&disk, log.dir(), key.topic).await?;
    }
    let lost_start = MissingPrefix::suspect(recovery.log_start, log.start()).filter(|_| !recovery.clean);
    Ok(OpenedLog { log, recovered, high_watermark, lost_start })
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

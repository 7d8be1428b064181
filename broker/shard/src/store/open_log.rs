//! Opens a partition's log: checks the directory's topic ID, applies the config, and runs recovery. For
//! a corrupt log, finds the valid prefix instead, or repairs the log first (`replicas::corrupt_logs`).

use super::missing_prefix::MissingPrefix;
use super::outdated_logs;
use log::partition_metadata::PartitionMetadata;
use log::{
    CheckpointError, Corrections, Damage, Expectations, JournalReplay, Log, LogConfig, OnLoss, OpenError,
    Opening, PartitionName, Recovered, Recovery, Replayed, RestoreError, ValidPrefix, lost_offsets,
    partition_metadata,
};
use model::config::TopicConfig;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use runtime::{Disk, DiskError, DiskErrorKind};
use std::sync::Arc;
use storage::checkpoints::{CheckpointedState, Checkpoints, ClosedLog, LogOffsets};
use storage::dir_rename::RenameTo;
use storage::{dir_rename, saved_log_start};
use tracing::{debug, info, warn};

/// Time for which a log that cannot be read is retried, because the error may be transient.
const READ_RETRY_TIME: Duration = Duration::from_secs(3);

/// One attempt to open a log.
pub struct OpenRequest {
    pub key: PartitionKey,
    pub name: PartitionName,
    pub config: TopicConfig,
    pub is_tiered: bool,
    pub corrupt: CorruptLog,
}

/// What is known about the corruption of a log that is not open.
#[derive(Clone, Debug, Default)]
pub struct CorruptLog {
    pub stage: Stage,
    /// The recovery point and the log start offset of a log that was open.
    pub closed_at: Option<(Offset, Offset)>,
    /// The end of the retries after a read error.
    pub retries_until: Option<Instant>,
    /// Whether a read error has kept the log from opening.
    pub is_unreadable: bool,
    /// Whether the broker has logged that the repair waits for disk space.
    pub lacks_space: bool,
}

/// What the next attempt does.
#[derive(Clone, Debug, Default)]
pub enum Stage {
    /// It opens the log as it is.
    #[default]
    Retrying,
    /// It finds the valid prefix of a log that was found corrupt while open.
    Searching(Damage),
    /// It sets everything but this prefix aside.
    Repairing(Arc<ValidPrefix>),
}

impl CorruptLog {
    /// Records that a read error has kept the log from opening. Returns whether it is the first.
    pub fn read_failed(&mut self, now: Instant) -> bool {
        self.retries_until.get_or_insert(now + READ_RETRY_TIME);
        !std::mem::replace(&mut self.is_unreadable, true)
    }
}

/// An open log, all of it durable.
pub struct OpenedLog<D: Disk> {
    pub log: Log<D>,
    pub recovered: Recovered,
    /// The checkpointed high watermark. It may be beyond the log end.
    pub high_watermark: Offset,
    /// Set if the log was not closed cleanly and begins after its checkpointed start offset.
    pub lost_start: Option<MissingPrefix>,
    /// Whether the log has the mark of `outdated_logs`.
    pub may_be_outdated: bool,
    /// The content of a tiered log's [`lost_offsets`], if it has that mark.
    pub lost: Option<Vec<std::ops::Range<Offset>>>,
}

/// Why a log could not be opened. The attempt can safely be repeated.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenLogError {
    /// There was no disk space or no file descriptor. A retry may succeed.
    #[error("{0}")]
    NoSpace(DiskError),
    /// A repair would need this many bytes of the reserve, or more than are free. No write has failed.
    #[error("the repair needs {0} bytes of free space")]
    NoSpaceForRepair(u64),
    /// Data that was fsynced is missing, has changed or cannot be read.
    #[error("{0}")]
    Corrupt(String, Box<ValidPrefix>),
    /// A read failed, and a retry may succeed.
    #[error("{0}")]
    Unreadable(DiskError),
    /// The disk failed, or the log has data that no replica could read.
    #[error("{0}")]
    Failed(String),
}

impl From<DiskError> for OpenLogError {
    fn from(error: DiskError) -> OpenLogError {
        match error.kind {
            _ if error.is_shortage() => OpenLogError::NoSpace(error),
            DiskErrorKind::Unreadable => OpenLogError::Unreadable(error),
            DiskErrorKind::Io if error.op == "read" => OpenLogError::Unreadable(error),
            _ => OpenLogError::Failed(error.to_string()),
        }
    }
}

/// The failure of one attempt.
enum Failure {
    /// The log is corrupt, and its valid prefix is not known yet.
    Corrupt(String, Damage),
    Other(OpenLogError),
}

impl From<DiskError> for Failure {
    fn from(error: DiskError) -> Failure {
        Failure::Other(error.into())
    }
}

impl From<OpenError> for Failure {
    fn from(error: OpenError) -> Failure {
        match error {
            OpenError::Disk(error) => error.into(),
            OpenError::Damaged { ref flaw, .. } if !flaw.is_local_corruption() => {
                Failure::Other(OpenLogError::Failed(error.to_string()))
            }
            _ => Failure::Corrupt(error.to_string(), Damage::of(&error)),
        }
    }
}

/// Opens or creates a partition's log. It can be retried after an error, because recovery and repair are
/// repeatable and all other writes replace whole files. `usable_bytes` is the space that records may use.
///
/// Opening a cleanly closed log writes nothing, even for a leader: its epoch is checkpointed with its first
/// record.
pub async fn open<D: Disk>(
    disk: D,
    checkpoints: &Checkpoints,
    request: &OpenRequest,
    usable_bytes: u64,
    now: Instant,
) -> Result<OpenedLog<D>, OpenLogError> {
    let OpenRequest { ref name, is_tiered, ref corrupt, .. } = *request;
    // A log that begins again at offset 0 needs no mark.
    if is_tiered && matches!(&corrupt.stage, Stage::Repairing(prefix) if prefix.end() > Offset::ZERO) {
        lost_offsets::add(&disk, &name.dir(), &[]).await?;
    }
    let attempt = match corrupt.stage {
        Stage::Repairing(ref prefix) if prefix.copied_bytes() > usable_bytes => {
            return Err(OpenLogError::NoSpaceForRepair(prefix.copied_bytes()));
        }
        Stage::Searching(damage) => {
            Err(Failure::Corrupt("it was found corrupt while open".to_owned(), damage))
        }
        _ => try_open(&disk, checkpoints, request).await,
    };
    let (evidence, mut damage) = match attempt {
        Ok(opened) if is_tiered => {
            return Ok(OpenedLog { lost: lost_offsets::read(&disk, &name.dir()).await?, ..opened });
        }
        Ok(opened) => return Ok(opened),
        Err(Failure::Corrupt(evidence, damage)) => (evidence, damage),
        Err(Failure::Other(OpenLogError::Unreadable(error)))
            if corrupt.retries_until.is_some_and(|at| at <= now) =>
        {
            if error.kind != DiskErrorKind::Unreadable {
                return Err(OpenLogError::Failed(error.to_string()));
            }
            (error.to_string(), Damage::in_file(&error.path))
        }
        Err(Failure::Other(error)) => return Err(error),
    };
    if let Stage::Repairing(prefix) = &corrupt.stage {
        damage = prefix.damage().widened().ok_or_else(|| OpenLogError::Failed(evidence.clone()))?;
    }
    let recovery = checkpointed_state(checkpoints, name, corrupt).await.recovery;
    let prefix = ValidPrefix::find(&disk, &name.dir(), damage, &recovery).await?;
    Err(OpenLogError::Corrupt(evidence, Box::new(prefix)))
}

async fn try_open<D: Disk>(
    disk: &D,
    checkpoints: &Checkpoints,
    &OpenRequest { key, ref name, ref config, is_tiered, ref corrupt }: &OpenRequest,
) -> Result<OpenedLog<D>, Failure> {
    let repaired = if let Stage::Repairing(prefix) = &corrupt.stage { Some(prefix) } else { None };
    if let Some(prefix) = repaired {
        prefix.set_rest_aside(disk, &name.dir()).await?;
    }
    let entries = disk.prefetch(&name.dir()).await;
    let metadata = own_metadata(disk, checkpoints, key, name).await?;
    let owned = metadata.is_some();
    let CheckpointedState { mut recovery, has_log_start, mut high_watermark, journal, age, .. } =
        checkpointed_state(checkpoints, name, corrupt).await;
    if let Some(prefix) = repaired {
        (recovery, high_watermark) = (prefix.recovery(recovery), high_watermark.min(prefix.end()));
        let Recovery { recovery_point, log_start, .. } = recovery;
        checkpoints
            .record_truncation(LogOffsets { name: name.clone(), recovery_point, log_start }, prefix.end())
            .await?;
    }
    let expected = Expectations {
        is_compacted: config.cleanup.compact,
        is_log_start_exact: repaired.is_none()
            && log::is_log_start_exact(has_log_start, recovery.clean, owned),
        is_tiered,
    };
    // The directory of another topic has been renamed.
    let mut entries = entries.filter(|_| owned);
    if owned {
        let closed = ClosedLog { recovery, high_watermark };
        recovery = saved_log_start::adopt(disk, checkpoints, name, &mut entries, closed).await?;
    }
    let mut may_be_outdated = false;
    if owned && config.cleanup.compact {
        let is_suspect = outdated_logs::is_suspect(age, recovery.clean, config.delete_retention_ms);
        may_be_outdated = outdated_logs::find_or_mark(disk, &name.dir(), &mut entries, is_suspect).await?;
    }
    let opening = Opening { recovery, expected, entries };
    let (mut log, recovered) = Log::open(disk.clone(), name.dir(), log_config(config), opening).await?;
    report_corrections(name, &recovered.corrections);
    restore_from_journal(&mut log, disk, name, &journal, repaired.map(|it| &**it), recovery.killed).await?;
    log.restore_unstable(high_watermark).await?;
    log.close_file();
    if metadata.is_none_or(|it| it.partition.is_none()) {
        match partition_metadata::write(disk, log.dir(), key.topic).await {
            // The next start adds the partition's name.
            Err(error) if owned && error.is_shortage() => {}
            written => written?,
        }
    }
    let lost_start = MissingPrefix::suspect(recovery.log_start, log.log_start()).filter(|_| !recovery.clean);
    Ok(OpenedLog { log, recovered, high_watermark, lost_start, may_be_outdated, lost: None })
}

/// Appends the records that only the journal has.
async fn restore_from_journal<D: Disk>(
    log: &mut Log<D>,
    disk: &D,
    name: &PartitionName,
    journal: &JournalReplay,
    repaired: Option<&ValidPrefix>,
    was_killed: bool,
) -> Result<(), Failure> {
    let on_loss = if repaired.is_some() { OnLoss::Repair } else { OnLoss::Fail { was_killed } };
    let Replayed { bytes, unreached } = match log.replay_journal(disk, journal, on_loss).await {
        Ok(replayed) => replayed,
        Err(RestoreError::Disk(error)) => return Err(error.into()),
        Err(RestoreError::Loss(loss)) if journal.is_loss_accepted() => {
            warn!(dir = %name, loss, "the operator has accepted a loss of records; keeping the journal as *.journal-corrupt");
            log.replay_journal(disk, journal, OnLoss::Accept).await.map_err(RestoreError::into_disk)?
        }
        Err(RestoreError::Loss(loss)) => {
            return Err(Failure::Other(OpenLogError::Corrupt(loss, Box::new(log.as_prefix(Damage::End)))));
        }
    };
    if bytes > 0 {
        debug!(dir = %name, bytes, end = %log.end(), "restored records from the journal");
    }
    if let Some(prefix) = repaired {
        let set_aside_bytes = prefix.rest_bytes();
        warn!(dir = %name, end = %log.end(), set_aside_bytes, "continuing a corrupt log from its valid prefix; any later batches are kept in *.corrupt files");
    } else if let Some(journal_end) = unreached {
        warn!(dir = %name, end = %log.end(), %journal_end, "discarding journal entries after a torn or corrupt one");
    }
    Ok(())
}

fn report_corrections(
    dir: &PartitionName,
    Corrections { has_dropped_list, set_aside, aborted_from }: &Corrections,
) {
    if *has_dropped_list {
        warn!(%dir, "the segment list is corrupt; building it again from the segments");
    }
    for path in set_aside {
        warn!(%dir, kept = %path.display(), "set aside a segment whose offsets another one covers");
    }
    if let Some(from) = aborted_from {
        info!(%dir, %from, "rebuilt transaction indexes that differed from the segment list");
    }
}

/// The directory's `partition.metadata`, if it has this topic's ID. Renames a directory of an earlier topic.
async fn own_metadata<D: Disk>(
    disk: &D,
    checkpoints: &Checkpoints,
    key: PartitionKey,
    name: &PartitionName,
) -> Result<Option<PartitionMetadata>, Failure> {
    // After an error, the directory may be this topic's. An empty log in its place would be treated as the
    // complete committed data.
    let found = match partition_metadata::read(disk, &name.dir()).await {
        Ok(None) => return Ok(None),
        Ok(Some(found)) => found,
        Err(CheckpointError::Disk(error)) => return Err(error.into()),
        Err(CheckpointError::Malformed { .. }) => {
            let evidence =
                format!("cannot read the topic ID of directory {name}: partition.metadata is malformed");
            return Err(Failure::Corrupt(evidence, Damage::Whole));
        }
    };
    if let Some(evidence) = found.mismatch(name) {
        return Err(Failure::Corrupt(evidence, Damage::Whole));
    }
    if found.topic == key.topic {
        return Ok(Some(found));
    }
    // Keep the other topic's directory, which may be the last copy of its data.
    dir_rename::rename_dirs(disk, checkpoints, vec![name.clone()], RenameTo::Stray).await?;
    Ok(None)
}

/// The checkpoints' state of a log, with the newer offsets of a corrupt log that this process had opened.
async fn checkpointed_state(
    checkpoints: &Checkpoints,
    name: &PartitionName,
    corrupt: &CorruptLog,
) -> CheckpointedState {
    let mut state = checkpoints.checkpointed_state(name.clone()).await;
    if let Some((recovery_point, log_start)) = corrupt.closed_at {
        state.recovery = Recovery { killed: true, recovery_point, log_start, ..state.recovery };
    }
    state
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

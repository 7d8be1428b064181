//! Durable renames of partition directories for deletion or as strays, which free the partition's directory
//! name.
//!
//! The partition's checkpoint entries are removed first, because they would otherwise apply to the next log
//! of that name. A directory that stays for a while keeps its log start offset. Every operation can be
//! interrupted and repeated.

use super::checkpoints::{CheckpointedState, Checkpoints};
use super::saved_log_start;
use log::set_aside::{AsideKind, AsideName, save_high_watermark};
use log::{
    CheckpointError, Log, LogConfig, OnLoss, OpenError, PartitionName, RenameReason, RestoreError,
    partition_metadata,
};
use model::time::Duration;
use model::{TopicId, Uuid};
use runtime::{Disk, DiskError, DiskErrorKind, EntryKind};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use tracing::{info, warn};

/// The 32 hexadecimal digits in a new name are a delay in milliseconds, and a counter of this many bits.
const COUNTER_BITS: u32 = 32;
/// About 35 years. Kafka's random digits stand for a larger number.
const DELAY_MS_MAX: u64 = 1 << 40;

/// The topic that a partition directory belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DirOwner {
    /// The directory or its `partition.metadata` does not exist, so nothing was ever written to the log.
    Unassigned,
    /// The topic with this ID.
    Topic(TopicId),
    /// `partition.metadata` is unreadable or malformed.
    Unknown(CheckpointError),
}

/// What becomes of a renamed directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RenameTo {
    /// It is deleted after the delay that its new name has.
    Deleted { delay_ms: u64 },
    /// It is kept for the operator.
    Stray,
    /// It is compared with the leader's log (`set_aside`). Its name gets the current wall-clock time.
    Removed { wall_ms: i64 },
}

/// Reads which topic the directory of `name` belongs to.
pub async fn owner<D: Disk>(disk: &D, name: &PartitionName) -> Result<DirOwner, DiskError> {
    owner_of(disk, &name.dir()).await
}

/// Reads which topic a partition's directory belongs to, also a renamed one.
pub async fn owner_of<D: Disk>(disk: &D, dir: &Path) -> Result<DirOwner, DiskError> {
    match partition_metadata::read(disk, dir).await {
        Ok(Some(found)) => Ok(DirOwner::Topic(found.topic)),
        Ok(None) => Ok(DirOwner::Unassigned),
        Err(CheckpointError::Disk(error)) if error.kind != DiskErrorKind::Unreadable => Err(error),
        Err(reason) => {
            warn!(%reason, "cannot read the topic ID from partition.metadata");
            Ok(DirOwner::Unknown(reason))
        }
    }
}

/// Renames the directories of the partitions `names` that exist. Their logs must be closed. The renames are
/// durable when this returns.
pub async fn rename_dirs<D: Disk>(
    disk: &D,
    checkpoints: &Checkpoints,
    names: Vec<PartitionName>,
    target: RenameTo,
) -> Result<(), DiskError> {
    if names.is_empty() {
        return Ok(());
    }
    let mut dirs = dirs(disk).await?;
    let names: Vec<PartitionName> =
        names.into_iter().filter(|name| dirs.contains(&name.to_string())).collect();
    if names.is_empty() {
        return Ok(());
    }
    let mut high_watermarks = BTreeMap::new();
    for name in names.iter().filter(|_| target != RenameTo::Deleted { delay_ms: 0 }) {
        let state = checkpoints.checkpointed_state(name.clone()).await;
        let log_start = state.last_log_start;
        if !matches!(target, RenameTo::Deleted { .. }) {
            high_watermarks.insert(name, state.high_watermark);
            match replay_journal(disk, state, name).await {
                Ok(()) => {}
                Err(OpenError::Disk(error)) if error.kind != DiskErrorKind::Unreadable => return Err(error),
                Err(error) => warn!(dir = %name, %error, "cannot restore a stray log from the journal"),
            }
        }
        saved_log_start::save(disk, &name.dir(), log_start).await?;
    }
    // The removal of the journal frees space for the checkpoints.
    checkpoints.skip_recovery(names.clone()).await;
    if matches!(target, RenameTo::Removed { .. }) {
        for (name, offset) in &mut high_watermarks {
            match save_high_watermark(disk, &name.dir(), *offset).await {
                Err(error) if matches!(error.kind, DiskErrorKind::Unreadable | DiskErrorKind::NotFound) => {
                    warn!(dir = %name, %error, "cannot save the high watermark of a removed replica");
                }
                saved => *offset = saved?,
            }
        }
    }
    checkpoints.remove(names.clone()).await?;
    for name in &names {
        let renamed_to = match target {
            RenameTo::Deleted { delay_ms } => free_name(&dirs, name, RenameReason::Deleted, delay_ms),
            RenameTo::Stray => free_name(&dirs, name, RenameReason::Stray, 0),
            RenameTo::Removed { wall_ms } => {
                let kind = AsideKind::Removed { high_watermark: high_watermarks[name] };
                AsideName { partition: name.clone(), kind, time_ms: wall_ms.max(0) as u64 }
                    .reserve(&mut dirs)
                    .dir()
            }
        };
        log_rename(name, &renamed_to, target);
        match disk.rename(&name.dir(), Path::new(&renamed_to)).await {
            Err(error) if error.kind != DiskErrorKind::NotFound => return Err(error),
            _ => drop(dirs.insert(renamed_to)),
        }
    }
    disk.sync_dir(Path::new("")).await
}

fn log_rename(name: &PartitionName, renamed_to: &str, target: RenameTo) {
    match target {
        RenameTo::Deleted { delay_ms } => {
            info!(dir = %name, renamed_to, delay_ms, "renaming a partition directory for deletion")
        }
        RenameTo::Stray => {
            warn!(dir = %name, renamed_to, "renaming a stray partition directory: its topic is unknown")
        }
        RenameTo::Removed { .. } => {
            info!(dir = %name, renamed_to, "keeping the log of a removed replica until it is compared with the leader's");
        }
    }
}

/// Durably gives the directory `from`, which the checkpoints do not describe, an unused name of the
/// partition `name` for that reason.
pub async fn retire<D: Disk>(
    disk: &D,
    from: &Path,
    name: &PartitionName,
    reason: RenameReason,
) -> Result<(), DiskError> {
    let mut number = 1;
    while exists(disk, &numbered_name(name, number, reason)).await? {
        number += 1;
    }
    disk.rename(from, Path::new(&numbered_name(name, number, reason))).await?;
    disk.sync_dir(Path::new("")).await
}

/// Appends the records that only the journal has. A stray directory may be the last copy of its partition,
/// and the journal is removed once every log has been opened or renamed.
async fn replay_journal<D: Disk>(
    disk: &D,
    CheckpointedState { recovery, journal, .. }: CheckpointedState,
    name: &PartitionName,
) -> Result<(), OpenError> {
    if journal.has_entries_for(disk, &name.dir()).await? {
        let config = LogConfig { producers: true, ..LogConfig::default() };
        let (mut log, _) = Log::open(disk.clone(), name.dir(), config, recovery).await?;
        log.replay_journal(disk, &journal, OnLoss::Accept).await.map_err(RestoreError::into_disk)?;
    }
    Ok(())
}

/// The names of all directories in the data directory.
pub async fn dirs<D: Disk>(disk: &D) -> Result<BTreeSet<String>, DiskError> {
    let entries = disk.list(Path::new("")).await?;
    Ok(entries.into_iter().filter(|entry| entry.kind == EntryKind::Dir).map(|entry| entry.name).collect())
}

/// Whether the data directory has an entry of this name. Unlike with [`dirs`], the cost does not grow with
/// the number of partitions.
pub async fn exists<D: Disk>(disk: &D, name: &str) -> Result<bool, DiskError> {
    match disk.list(Path::new(name)).await {
        Err(error) if error.kind == DiskErrorKind::NotFound => Ok(false),
        Err(error) if error.kind != DiskErrorKind::WrongKind => Err(error),
        _ => Ok(true),
    }
}

/// An unused directory name. An earlier renamed directory of the same partition may still exist.
fn free_name(taken: &BTreeSet<String>, name: &PartitionName, reason: RenameReason, delay_ms: u64) -> String {
    let first = (u128::from(delay_ms.min(DELAY_MS_MAX)) << COUNTER_BITS) + 1;
    let mut candidates = (first..).map(|number| numbered_name(name, number, reason));
    candidates.find(|renamed_to| !taken.contains(renamed_to)).expect("more numbers than directories")
}

/// The delay in the name of a directory that was renamed for deletion. Kafka's names have none.
pub(crate) fn deletion_delay(dir: &str) -> Duration {
    let number = || u128::from_str_radix(dir.rsplit_once('.')?.1.split_once('-')?.0, 16).ok();
    let delay_ms = number().and_then(|it| u64::try_from(it >> COUNTER_BITS).ok());
    Duration::from_millis(delay_ms.filter(|ms| *ms <= DELAY_MS_MAX).unwrap_or(0))
}

fn numbered_name(name: &PartitionName, number: u128, reason: RenameReason) -> String {
    name.renamed_dir(Uuid(number.to_be_bytes()), reason).to_string_lossy().into_owned()
}

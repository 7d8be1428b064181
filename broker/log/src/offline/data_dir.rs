//! The data directory of a stopped broker: its checkpoints, its journal, and how the broker stopped. These
//! decide whether an invalid batch is a torn write or corruption.

use super::contents::{future_partition, subdirectories};
use super::finding::{Finding, Severity};
use super::metadata;
use crate::checkpoint::{CheckpointError, OffsetCheckpoint, read_offsets};
use crate::dir::{boot_id, clean_shutdown};
use crate::{JournalEntryReport, JournalReplay, MetaProperties, PartitionName, Recovery, inspect_journal};
use model::{BrokerId, Offset};
use runtime::{Disk, DiskError, DiskErrorKind};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The offset checkpoints.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Checkpoint {
    RecoveryPoints,
    LogStarts,
    Cleaned,
    HighWatermarks,
}

impl Checkpoint {
    /// The recovery points come last, because a log with one is never mistaken for a new log.
    pub(super) const ALL: [Checkpoint; 4] =
        [Checkpoint::HighWatermarks, Checkpoint::Cleaned, Checkpoint::LogStarts, Checkpoint::RecoveryPoints];

    pub(super) fn file(self) -> &'static str {
        match self {
            Checkpoint::RecoveryPoints => "recovery-point-offset-checkpoint",
            Checkpoint::LogStarts => "log-start-offset-checkpoint",
            Checkpoint::Cleaned => "cleaner-offset-checkpoint",
            Checkpoint::HighWatermarks => "replication-offset-checkpoint",
        }
    }
}

/// A data directory, or any other directory that has copies of logs. The caller holds the lock.
pub struct DataDir<D: Disk> {
    pub(super) disk: D,
    /// The defects of the files that belong to no partition.
    pub findings: Vec<Finding>,
    /// Whether it has `meta.properties` or recovery points.
    pub(super) is_data_dir: bool,
    pub(super) node: Option<BrokerId>,
    pub(super) clean: bool,
    /// See [`Recovery::killed`].
    pub(super) killed: bool,
    pub(super) checkpoints: BTreeMap<Checkpoint, OffsetCheckpoint>,
    /// The checkpoints that are malformed or unreadable.
    pub(super) corrupt_checkpoints: Vec<Checkpoint>,
    /// The journal's entries for each log, oldest first, with their files.
    pub(super) journal: BTreeMap<PartitionName, Vec<(PathBuf, JournalEntryReport)>>,
    /// The location of fsynced frames of the journal that are lost.
    pub(super) lost_frames: Option<String>,
    /// The journal as a start reads it, once a salvage has needed it.
    pub(super) replay: Option<JournalReplay>,
}

impl<D: Disk> DataDir<D> {
    /// Reads the files that belong to no partition. `boot` is the kernel's boot ID.
    pub async fn open(disk: D, boot: Option<&str>) -> Result<DataDir<D>, DiskError> {
        let mut findings = Vec::new();
        let meta = tolerate(MetaProperties::read(&disk).await, &mut findings)?;
        let clean = tolerate(clean_shutdown::read(&disk).await, &mut findings)?.flatten();
        let clean = clean.is_some() && !clean_shutdown::is_stale(&disk, clean).await?;
        let last_boot = tolerate(boot_id::read(&disk).await, &mut findings)?.flatten();
        let (mut checkpoints, mut corrupt_checkpoints) = (BTreeMap::new(), Vec::new());
        for checkpoint in Checkpoint::ALL {
            let offsets = tolerate(read_offsets(&disk, Path::new(checkpoint.file())).await, &mut findings)?;
            corrupt_checkpoints.extend(offsets.is_none().then_some(checkpoint));
            checkpoints.insert(checkpoint, offsets.unwrap_or_default());
        }
        let is_data_dir = meta != Some(None) || !checkpoints[&Checkpoint::RecoveryPoints].is_empty();
        let same_boot = last_boot.is_some_and(|last| last.recovered && Some(last.boot_id.as_str()) == boot);
        let mut dir = DataDir {
            disk,
            findings,
            is_data_dir,
            node: meta.flatten().map(|meta| meta.node),
            clean,
            // Nothing is known about a copy, so only an incomplete last batch counts as a torn write.
            killed: !clean && (same_boot || !is_data_dir),
            checkpoints,
            corrupt_checkpoints,
            journal: BTreeMap::new(),
            lost_frames: None,
            replay: None,
        };
        if is_data_dir {
            dir.check_bootstrap().await?;
        }
        if is_data_dir && !clean {
            dir.read_journal().await?;
        }
        Ok(dir)
    }

    /// The partitions that have a directory or a recovery point. The recovery point of an unfinished copy
    /// does not count.
    pub async fn partitions(&self) -> Result<BTreeSet<PartitionName>, DiskError> {
        let dirs = subdirectories(&self.disk).await?;
        let copies: BTreeSet<_> = dirs.iter().filter_map(|name| future_partition(Path::new(name))).collect();
        let checkpointed = self.checkpoints[&Checkpoint::RecoveryPoints].keys();
        let checkpointed = checkpointed.filter(|name| !copies.contains(name)).cloned();
        Ok(dirs.iter().filter_map(|name| PartitionName::from_dir(name)).chain(checkpointed).collect())
    }

    /// The directories of the moves to this directory that have not finished.
    pub async fn unfinished_copies(&self) -> Result<Vec<PathBuf>, DiskError> {
        let dirs = subdirectories(&self.disk).await?.into_iter().map(PathBuf::from);
        Ok(dirs.filter(|dir| future_partition(dir).is_some()).collect())
    }

    pub(super) fn checkpointed(
        &self,
        checkpoint: Checkpoint,
        name: Option<&PartitionName>,
    ) -> Option<Offset> {
        self.checkpoints[&checkpoint].get(name?).copied()
    }

    /// The state with which a start would open a log.
    pub(super) fn recovery(&self, name: Option<&PartitionName>) -> Recovery {
        let offset = |checkpoint| self.checkpointed(checkpoint, name).unwrap_or(Offset::ZERO);
        Recovery {
            clean: self.clean && name.is_some(),
            settled: false,
            killed: self.killed || name.is_none(),
            recovery_point: offset(Checkpoint::RecoveryPoints),
            log_start: offset(Checkpoint::LogStarts),
            clean_to: offset(Checkpoint::Cleaned),
        }
    }

    async fn check_bootstrap(&mut self) -> Result<(), DiskError> {
        match metadata::check_snapshot(&self.disk, Path::new("bootstrap.checkpoint")).await {
            Err(error) if error.kind == DiskErrorKind::NotFound => {}
            checked => self.findings.extend(checked?),
        }
        Ok(())
    }

    /// Reports the journal's invalid bytes. Whether a log needs them is a finding of that log.
    async fn read_journal(&mut self) -> Result<(), DiskError> {
        let report = match inspect_journal(&self.disk).await {
            Err(error) if error.kind == DiskErrorKind::Unreadable => {
                self.findings.push(Finding::corrupt(error.path, error.detail));
                return Ok(());
            }
            report => report?,
        };
        for file in report.files {
            let finding = |message: &str| Finding::new(Severity::Repairable, &file.path, message);
            for frame in file.frames {
                if frame.is_restored {
                    self.findings
                        .push(finding("corrupt frame header; it has an intact copy").at(frame.range));
                }
                for entry in frame.entries {
                    if !entry.is_valid {
                        let message = match entry.was_fsynced {
                            true => "checksum mismatch; any log that needs these bytes is listed as corrupt",
                            false => "torn write",
                        };
                        self.findings.push(finding(message).at(entry.range.clone()));
                    }
                    if let Some(name) = entry.partition.clone() {
                        self.journal.entry(name).or_default().push((file.path.clone(), entry));
                    }
                }
            }
        }
        self.lost_frames = report.lost_frames;
        Ok(())
    }
}

/// The content of a small file, or `None` and a finding if it is malformed or unreadable.
pub(super) fn tolerate<T>(
    read: Result<T, CheckpointError>,
    findings: &mut Vec<Finding>,
) -> Result<Option<T>, DiskError> {
    let (path, why) = match read {
        Ok(content) => return Ok(Some(content)),
        Err(CheckpointError::Malformed { path, why }) => (path, why),
        Err(CheckpointError::Disk(error)) if error.kind == DiskErrorKind::Unreadable => {
            (error.path, error.detail)
        }
        Err(CheckpointError::Disk(error)) => return Err(error),
    };
    findings.push(Finding::corrupt(path, why));
    Ok(None)
}

//! The contents of the offset checkpoint files, in memory.

use super::{ClosedLog, LogOffsets};
use log::{Directory, OffsetCheckpoint, PartitionName, Recovery};
use model::Offset;
use runtime::{Disk, DiskError};
use std::collections::BTreeSet;

/// Contents of the checkpoint files, with one entry for each known log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct CheckpointTable {
    pub(super) recovery_points: OffsetCheckpoint,
    pub(super) log_starts: OffsetCheckpoint,
    /// Cleaner offsets of the logs that have been compacted.
    pub(super) cleaned: OffsetCheckpoint,
    /// Whether `cleaned` differs from its file.
    pub(super) cleaned_changed: bool,
    pub(super) high_watermarks: OffsetCheckpoint,
    /// Whether the file has a high watermark that a truncation has lowered.
    high_watermark_lowered: bool,
    /// The logs with a change since the last write, other than a higher recovery point or high watermark.
    /// Size limit: the known logs.
    unsaved: BTreeSet<PartitionName>,
    /// Whether a file could not be read at startup and has not been replaced since.
    has_unknown_file: bool,
}

impl CheckpointTable {
    /// The entries that `directory` read at startup.
    pub(super) fn of<D: Disk>(directory: &Directory<D>) -> CheckpointTable {
        CheckpointTable {
            recovery_points: directory.recovery_points().clone(),
            log_starts: directory.log_starts().clone(),
            cleaned: directory.cleaned().clone(),
            cleaned_changed: false,
            high_watermarks: directory.high_watermarks().clone(),
            high_watermark_lowered: false,
            unsaved: BTreeSet::new(),
            has_unknown_file: !directory.corrupt_checkpoints().is_empty(),
        }
    }

    pub(super) fn record(&mut self, points: LogOffsets) {
        let before = self.recovery_points.insert(points.name.clone(), points.recovery_point);
        if before > Some(points.recovery_point) {
            self.unsaved.insert(points.name.clone());
        }
        self.set_log_start(points.name, points.log_start);
    }

    pub(super) fn set_log_start(&mut self, name: PartitionName, to: Offset) {
        if self.log_starts.get(&name).copied().unwrap_or(Offset::ZERO) != to {
            self.unsaved.insert(name.clone());
        }
        self.log_starts.insert(name, to);
    }

    /// Whether the files must be written before the log of `name` may rely on its entries.
    pub(super) fn needs_write(&self, name: &PartitionName) -> bool {
        self.has_unknown_file || self.unsaved.contains(name)
    }

    /// Whether the files have every change, other than a higher recovery point or high watermark.
    pub(super) fn is_saved(&self) -> bool {
        self.unsaved.is_empty()
            && !self.has_unknown_file
            && !self.cleaned_changed
            && !self.high_watermark_lowered
    }

    pub(super) fn remove(&mut self, name: &PartitionName) {
        self.recovery_points.remove(name);
        self.log_starts.remove(name);
        self.remove_cleaned(name);
        self.high_watermarks.remove(name);
        // The caller writes all files next. If that fails, they still have the entries.
        self.unsaved.insert(name.clone());
    }

    pub(super) fn replace(&mut self, name: PartitionName, log: ClosedLog) {
        let Recovery { recovery_point, log_start, clean_to, .. } = log.recovery;
        self.remove(&name);
        if clean_to > log_start {
            self.cleaned.insert(name.clone(), clean_to);
            self.cleaned_changed = true;
        }
        self.high_watermarks.insert(name.clone(), log.high_watermark);
        self.record(LogOffsets { name, recovery_point, log_start });
    }

    pub(super) fn names(&self) -> BTreeSet<PartitionName> {
        let files = [&self.recovery_points, &self.log_starts, &self.cleaned, &self.high_watermarks];
        files.into_iter().flat_map(|offsets| offsets.keys().cloned()).collect()
    }

    pub(super) fn remove_cleaned(&mut self, name: &PartitionName) {
        if self.cleaned.remove(name).is_some() {
            self.cleaned_changed = true;
            self.unsaved.insert(name.clone());
        }
    }

    /// Lowers a log's high watermark to the truncation offset `to`.
    pub(super) fn truncate(&mut self, name: &PartitionName, to: Offset) {
        if let Some(committed) = self.high_watermarks.get_mut(name).filter(|committed| **committed > to) {
            *committed = to;
            self.high_watermark_lowered = true;
            self.unsaved.insert(name.clone());
        }
    }

    /// Writes the recovery points and log start offsets, changed cleaner offsets and lowered high watermarks.
    pub(super) async fn write<D: Disk>(&mut self, directory: &Directory<D>) -> Result<(), DiskError> {
        directory.write_recovery_points(&self.recovery_points).await?;
        directory.write_log_starts(&self.log_starts).await?;
        if self.cleaned_changed {
            directory.write_cleaned(&self.cleaned).await?;
            self.cleaned_changed = false;
        }
        if self.high_watermark_lowered {
            directory.write_high_watermarks(&self.high_watermarks).await?;
            self.high_watermark_lowered = false;
        }
        self.unsaved.clear();
        self.has_unknown_file = false;
        Ok(())
    }

    /// Writes only the recovery points if they have only risen, which saves two fsyncs.
    pub(super) async fn write_raised<D: Disk>(&mut self, directory: &Directory<D>) -> Result<(), DiskError> {
        if self.has_unknown_file || !self.unsaved.is_empty() {
            return self.write(directory).await;
        }
        directory.write_recovery_points(&self.recovery_points).await
    }

    /// Also writes the high watermarks, so that a removed log's entry cannot apply to the next log of that
    /// name.
    pub(super) async fn write_all<D: Disk>(&mut self, directory: &Directory<D>) -> Result<(), DiskError> {
        self.write(directory).await?;
        directory.write_high_watermarks(&self.high_watermarks).await
    }
}

#[cfg(test)]
#[path = "table_test.rs"]
mod tests;

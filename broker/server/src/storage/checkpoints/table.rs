//! The contents of the offset checkpoint files, in memory.

use super::LogOffsets;
use log::{Directory, OffsetCheckpoint, PartitionName};
use model::Offset;
use runtime::{Disk, DiskError};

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
        }
    }

    pub(super) fn record(&mut self, points: LogOffsets) {
        self.recovery_points.insert(points.name.clone(), points.recovery_point);
        self.log_starts.insert(points.name, points.log_start);
    }

    pub(super) fn remove(&mut self, name: &PartitionName) {
        self.recovery_points.remove(name);
        self.log_starts.remove(name);
        self.remove_cleaned(name);
        self.high_watermarks.remove(name);
    }

    pub(super) fn remove_cleaned(&mut self, name: &PartitionName) {
        self.cleaned_changed |= self.cleaned.remove(name).is_some();
    }

    /// Lowers a log's high watermark to the truncation offset `to`.
    pub(super) fn truncate(&mut self, name: &PartitionName, to: Offset) {
        if let Some(committed) = self.high_watermarks.get_mut(name).filter(|committed| **committed > to) {
            *committed = to;
            self.high_watermark_lowered = true;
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
        Ok(())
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

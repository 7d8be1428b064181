//! Stages new files: they are written under temporary names, fsynced together, and then renamed over the old
//! ones.

use crate::checkpoint::non_retriable;
use model::limits::limits;
use runtime::{Disk, DiskError};
use std::path::{Path, PathBuf};

/// Files that are written but not yet fsynced or renamed.
///
/// Until `finish` returns, a crash may leave the old or the new version of each file, in any combination.
/// Stage files together only if every combination is safe.
pub(crate) struct StagedFiles<'a, D: Disk> {
    disk: &'a D,
    dir: &'a Path,
    written: Vec<StagedFile<D::File>>,
}

struct StagedFile<F> {
    file: F,
    from: PathBuf,
    to: PathBuf,
}

impl<'a, D: Disk> StagedFiles<'a, D> {
    /// An empty set for files in `dir`.
    pub(crate) fn new(disk: &'a D, dir: &'a Path) -> StagedFiles<'a, D> {
        StagedFiles { disk, dir, written: Vec::new() }
    }

    /// Stages a fully written file at `from`, to be renamed to `to`.
    pub(crate) async fn add(&mut self, file: D::File, from: PathBuf, to: PathBuf) -> Result<(), DiskError> {
        self.written.push(StagedFile { file, from, to });
        if self.written.len() == limits().staged_files { self.finish().await } else { Ok(()) }
    }

    /// Fsyncs and durably renames the staged files.
    pub(crate) async fn finish(&mut self) -> Result<(), DiskError> {
        let written = std::mem::take(&mut self.written);
        if written.is_empty() {
            return Ok(());
        }
        self.disk
            .sync_many(written.iter().map(|written| written.file.clone()).collect())
            .await
            .map_err(non_retriable)?;
        for StagedFile { from, to, .. } in &written {
            self.disk.rename(from, to).await?;
        }
        self.disk.sync_dir(self.dir).await
    }
}

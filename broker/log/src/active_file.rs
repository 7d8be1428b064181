//! Writes the active segment back if another program has removed, renamed or replaced its file. The open
//! descriptor still has the batches, but they would be lost when it is closed.
//!
//! The log checks the file before a roll and before it is closed. Its owner checks it in between.

use crate::checkpoint::non_retriable;
use crate::names::{self, segment_file};
use crate::open::FoundSegment;
use crate::repair::{self, AsideNames};
use crate::segment::Indexes;
use crate::segment_list::compare::build_indexes;
use crate::temp_segment::temp_path;
use crate::{AppendError, Log};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::path::{Path, PathBuf};

/// The result of a check of the active segment's file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ActiveFile {
    /// Its name leads to all written bytes, as far as its length shows.
    Present,
    /// It had lost its name, and a durable copy now has that.
    WrittenBack,
    /// The open file itself has lost bytes.
    Shortened,
}

impl<D: Disk> Log<D> {
    /// The path of the active segment and the length that its file must have, while that is open.
    pub fn open_segment(&self) -> Option<(PathBuf, u64)> {
        let path = || segment_file(&self.dir, self.active.base, names::LOG);
        self.active.file.as_ref().map(|_| (path(), self.active.size - self.buffered_bytes()))
    }

    /// Checks the active segment's file, and writes it back if necessary. After a lack of space, appends fail
    /// until that has succeeded.
    pub async fn check_active_file(&mut self) -> Result<ActiveFile, AppendError> {
        if let Some(failure) = self.durability.failure() {
            return Err(AppendError::Fenced(failure.clone()));
        }
        self.restore_active_files().await.map_err(|error| self.write_failed(error))
    }

    pub(crate) async fn restore_active_files(&mut self) -> Result<ActiveFile, DiskError> {
        let (base, written) = (self.active.base, self.active.size - self.buffered_bytes());
        let paths =
            [names::LOG, names::OFFSET_INDEX, names::TIME_INDEX].map(|it| segment_file(&self.dir, base, it));
        let lens = self.disk.file_lens(paths.to_vec()).await;
        let is_missing = |at: usize| matches!(&lens[at], Err(error) if error.kind == DiskErrorKind::NotFound);
        let is_short = matches!(lens[0], Ok(len) if len < written);
        let mut found = ActiveFile::Present;
        if let Some(file) = self.active.file.clone().filter(|_| is_missing(0) || is_short) {
            if file.len().await? < written {
                return Ok(ActiveFile::Shortened);
            }
            self.durability.lacks_active_file = true;
            self.write_back(&file, &paths[0], is_short).await?;
            found = ActiveFile::WrittenBack;
        }
        self.durability.lacks_active_file = false;
        let Indexes { offsets, times, digest, first_append, .. } = &self.active.indexes;
        if (is_missing(1) && offsets.persisted() > 0) || (is_missing(2) && times.persisted() > 0) {
            let (digest, first_append) = (*digest, *first_append);
            self.write_buffer().await?;
            let segment = FoundSegment { size: self.active.size, ..FoundSegment::empty(base) };
            if let Some(indexes) = build_indexes(&self.disk, &self.dir, &self.config, &segment).await? {
                self.remove_index_mark().await?;
                self.active.indexes = indexes;
                (self.active.indexes.digest, self.active.indexes.first_append) = (digest, first_append);
            }
        }
        Ok(found)
    }

    /// Durably puts a copy of `file` at `path`, and continues with the copy. If another file `is_in_place`,
    /// it is renamed to `*.corrupt`.
    async fn write_back(&mut self, file: &D::File, path: &Path, is_in_place: bool) -> Result<(), DiskError> {
        // A write that is running still goes to the old file.
        self.write_buffer().await?;
        let (disk, dir) = (&self.disk, &self.dir);
        let (listing, lost_dir) = match disk.list(dir).await {
            Err(error) if error.kind == DiskErrorKind::NotFound => {
                disk.create_dir(dir).await?;
                disk.sync_dir(dir.parent().unwrap_or(Path::new(""))).await.map_err(non_retriable)?;
                (Vec::new(), Some(error))
            }
            listing => (listing?, None),
        };
        let temp = temp_path(dir, self.active.base, names::LOG);
        if let Err(error) = repair::copy(disk, file, 0..self.active.size, &temp).await {
            // The next start removes the file if this fails.
            let _ = disk.remove_file(&temp).await;
            return Err(error);
        }
        let copy = disk.open(&temp, OpenMode::Write).await?;
        if is_in_place {
            let name = format!("{:020}{}", self.active.base.0, names::LOG);
            disk.rename(path, &AsideNames::new(dir, &listing).next(&name)).await?;
        }
        disk.rename(&temp, path).await?;
        disk.sync_dir(dir).await.map_err(non_retriable)?;
        self.active.file = Some(copy);
        // Only a start can find out which of the log's other files are lost.
        lost_dir.map_or(Ok(()), Err)
    }
}

#[cfg(test)]
#[path = "active_file_test.rs"]
mod tests;

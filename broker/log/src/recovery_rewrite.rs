//! Makes the files that a recovery keeps durable.
//!
//! After a failed writeback the kernel treats the pages as clean. They read back correctly, and no fsync
//! writes them. A later process cannot detect that, so recovery writes the valid batches above the recovery
//! point again, in place, and then fsyncs them. That needs no free space, and a crash cannot harm the batches
//! that are on the device, because they are overwritten with the same bytes.

use crate::checkpoint::{non_retriable, read_whole};
use crate::names::segment_file;
use crate::staged_files::StagedFiles;
use crate::temp_segment::temp_path;
use bytes::Bytes;
use model::Offset;
use model::limits::limits;
use runtime::{Disk, DiskError, File, OpenMode};
use std::path::Path;

/// Full writes between two fsyncs. A copy-on-write file system needs this much free space.
const UNSYNCED_WRITES: u64 = 32;

/// Writes consecutive batches of a segment again.
pub(crate) struct SegmentRewrite<F> {
    file: F,
    /// The batches that have not been written yet, and the position after them.
    buffer: Vec<u8>,
    end: u64,
    written: u64,
    synced: u64,
}

impl<F: File> SegmentRewrite<F> {
    pub(crate) fn new(file: F) -> SegmentRewrite<F> {
        SegmentRewrite { file, buffer: Vec::new(), end: 0, written: 0, synced: 0 }
    }

    /// Adds the verified batch at `position`. These bytes are written and not a second read, because the
    /// kernel may evict the pages at any time.
    pub(crate) async fn push(&mut self, position: u64, batch: &[u8]) -> Result<(), DiskError> {
        if self.buffer.len() >= limits().rewrite_bytes {
            self.flush().await?;
        }
        if self.written - self.synced >= UNSYNCED_WRITES * limits().rewrite_bytes as u64 {
            self.file.sync().await.map_err(non_retriable)?;
            self.synced = self.written;
        }
        assert!(self.buffer.is_empty() || position == self.end, "the batches are not consecutive");
        self.buffer.extend_from_slice(batch);
        self.end = position + batch.len() as u64;
        Ok(())
    }

    async fn flush(&mut self) -> Result<(), DiskError> {
        let bytes = Bytes::from(std::mem::take(&mut self.buffer));
        let len = bytes.len() as u64;
        if len > 0 {
            self.file.write_at(self.end - len, vec![bytes]).await?;
            self.written += len;
        }
        Ok(())
    }

    /// Makes the batches durable, and a truncation of the file to `truncate_to`. Returns their size.
    pub(crate) async fn finish(mut self, truncate_to: Option<u64>) -> Result<u64, DiskError> {
        if let Some(len) = truncate_to {
            self.file.set_len(len).await?;
        }
        self.flush().await?;
        if self.written > 0 || truncate_to.is_some() {
            self.file.sync().await.map_err(non_retriable)?;
        }
        Ok(self.written)
    }
}

/// Stages a replacement for an index file. On a full disk, a correct index is instead written again in place.
pub(crate) async fn replace_index<D: Disk>(
    disk: &D,
    dir: &Path,
    base: Offset,
    content: Bytes,
    suffix: &str,
    staged: &mut StagedFiles<'_, D>,
) -> Result<(), DiskError> {
    let (temp, path) = (temp_path(dir, base, suffix), segment_file(dir, base, suffix));
    match write_file(disk, &temp, OpenMode::Truncate, &content).await {
        Ok(file) => staged.add(file, temp, path).await,
        Err(error) if error.is_shortage() => {
            if !read_whole(disk, &path).await.is_ok_and(|stored| stored.as_ref() == Some(&content)) {
                return Err(error);
            }
            // The next start removes a temporary file that remains.
            let _ = disk.remove_file(&temp).await;
            write_file(disk, &path, OpenMode::Write, &content).await?.sync().await.map_err(non_retriable)
        }
        Err(error) => Err(error),
    }
}

async fn write_file<D: Disk>(
    disk: &D,
    path: &Path,
    mode: OpenMode,
    content: &Bytes,
) -> Result<D::File, DiskError> {
    let file = disk.open(path, mode).await?;
    if !content.is_empty() {
        file.write_at(0, vec![content.clone()]).await?;
    }
    Ok(file)
}

//! Writes a segment under Kafka's temporary suffix `.cleaned`. Startup removes such files.

use crate::LogConfig;
use crate::checkpoint::non_retriable;
use crate::names::{self, CLEANED, segment_file};
use crate::segment::Indexes;
use bytes::Bytes;
use model::Offset;
use records::batch::BatchHeader;
use runtime::{Disk, DiskError, File, OpenMode};
use std::path::{Path, PathBuf};

/// Size of one write in bytes.
const WRITE_LEN: usize = 1 << 20;
/// Size of a page of the page cache in bytes.
const PAGE_LEN: u64 = 4096;
/// Maximum number of unsynced bytes. More would delay the fsyncs of other files.
const UNSYNCED_MAX: u64 = 32 << 20;

/// A new segment's batches, and its indexes in memory.
pub(crate) struct TempSegment<D: Disk> {
    pub(crate) base: Offset,
    pub(crate) file: D::File,
    pub(crate) indexes: Indexes,
    /// Bytes in the file.
    written: u64,
    synced: u64,
    /// Buffered batches that are not in the file yet.
    buffer: Vec<u8>,
}

impl<D: Disk> TempSegment<D> {
    /// Creates the file, and overwrites any leftover with the same name.
    pub(crate) async fn create(disk: &D, dir: &Path, base: Offset) -> Result<TempSegment<D>, DiskError> {
        let file = disk.open(&temp_path(dir, base, names::LOG), OpenMode::Truncate).await?;
        let indexes = Indexes::new(base);
        Ok(TempSegment { base, file, indexes, written: 0, synced: 0, buffer: Vec::new() })
    }

    /// The size in bytes, including buffered batches.
    pub(crate) fn size(&self) -> u64 {
        self.written + self.buffer.len() as u64
    }

    /// Adds the next batch.
    pub(crate) async fn push(
        &mut self,
        header: &BatchHeader,
        batch: &Bytes,
        config: &LogConfig,
    ) -> Result<(), DiskError> {
        self.indexes.add_batch(header, self.size(), config);
        self.buffer.extend_from_slice(batch);
        if self.buffer.len() >= WRITE_LEN {
            let from = self.written;
            self.flush().await?;
            // Otherwise the fsync sends all pages at once, and other files' fsyncs wait behind them. The next
            // write changes the last, partial page.
            self.file.start_writeback(from - from % PAGE_LEN..self.written - self.written % PAGE_LEN).await;
        }
        if self.written - self.synced >= UNSYNCED_MAX {
            self.file.sync().await.map_err(non_retriable)?;
            self.synced = self.written;
        }
        Ok(())
    }

    /// Writes the buffered batches, without an fsync.
    pub(crate) async fn flush(&mut self) -> Result<(), DiskError> {
        if !self.buffer.is_empty() {
            let bytes = Bytes::from(std::mem::take(&mut self.buffer));
            let len = bytes.len() as u64;
            self.file.write_at(self.written, vec![bytes]).await?;
            self.written += len;
        }
        Ok(())
    }
}

/// The temporary path of a segment file while it is written.
pub(crate) fn temp_path(dir: &Path, base: Offset, suffix: &str) -> PathBuf {
    segment_file(dir, base, &format!("{suffix}{CLEANED}"))
}

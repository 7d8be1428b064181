//! Writes a segment under Kafka's temporary suffix `.cleaned`. Startup removes such files.

use crate::LogConfig;
use crate::checkpoint::non_retriable;
use crate::index::{IndexEntry, encode_all};
use crate::names::{self, CLEANED, segment_file};
use crate::segment::{Indexes, remove_files};
use crate::swap::NewSegment;
use crate::view::LogView;
use bytes::Bytes;
use model::limits::limits;
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};
use records::batch::{Attributes, BatchHeader};
use runtime::{Disk, DiskError, File, OpenMode};
use std::ops::Range;
use std::path::{Path, PathBuf};

/// Size of a page of the page cache in bytes.
const PAGE_LEN: u64 = 4096;
/// Full writes between two fsyncs. More would delay the fsyncs of other files.
const UNSYNCED_WRITES: u64 = 32;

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
        if self.buffer.len() >= limits().rewrite_bytes {
            let from = self.written;
            self.flush().await?;
            // Otherwise the fsync sends all pages at once, and other files' fsyncs wait behind them. The next
            // write changes the last, partial page.
            self.file.start_writeback(from - from % PAGE_LEN..self.written - self.written % PAGE_LEN).await;
        }
        if self.written - self.synced >= UNSYNCED_WRITES * limits().rewrite_bytes as u64 {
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

    /// Completes and fsyncs the segment and its indexes. Their directory entries are not yet durable.
    pub(crate) async fn finish(&mut self, view: &LogView<D>) -> Result<NewSegment<D::File>, DiskError> {
        self.flush().await?;
        let new = with_indexes(view, (self.base, self.size()), self.file.clone(), &mut self.indexes).await?;
        let files = vec![new.log.clone(), new.offsets.clone(), new.times.clone()];
        view.disk.sync_many(files).await.map_err(non_retriable)?;
        Ok(new)
    }
}

/// Completes the indexes of the segment in `log`, and writes them without an fsync.
pub(crate) async fn with_indexes<D: Disk>(
    view: &LogView<D>,
    (base, size): (Offset, u64),
    log: D::File,
    indexes: &mut Indexes,
) -> Result<NewSegment<D::File>, DiskError> {
    indexes.complete();
    let offsets = write_index(view, base, indexes.offsets.tail()).await?;
    let times = write_index(view, base, indexes.times.tail()).await?;
    Ok(NewSegment { segment: indexes.describe(base, size), log, offsets, times })
}

async fn write_index<D: Disk, E: IndexEntry>(
    view: &LogView<D>,
    base: Offset,
    entries: &[E],
) -> Result<D::File, DiskError> {
    let file = view.disk.open(&temp_path(&view.dir, base, E::SUFFIX), OpenMode::Truncate).await?;
    if !entries.is_empty() {
        file.write_at(0, vec![encode_all(base, entries)]).await?;
    }
    Ok(file)
}

/// Removes the temporary files of the segment at `base`.
pub(crate) async fn discard<D: Disk>(view: &LogView<D>, base: Offset) -> Result<(), DiskError> {
    let suffixes = [names::LOG, names::OFFSET_INDEX, names::TIME_INDEX].map(|it| format!("{it}{CLEANED}"));
    remove_files(&view.disk, &view.dir, base, &suffixes.each_ref().map(String::as_str)).await
}

/// A batch without records, like those that compaction leaves.
pub fn empty_batch(offsets: Range<Offset>, leader_epoch: LeaderEpoch, max_timestamp: Timestamp) -> Vec<u8> {
    let header = BatchHeader {
        base_offset: offsets.start,
        length: 0,
        leader_epoch,
        crc: 0,
        attributes: Attributes::default(),
        last_offset_delta: i32::try_from(offsets.end.0 - offsets.start.0 - 1).expect("within one segment"),
        base_timestamp: Timestamp::NONE,
        max_timestamp,
        producer_id: ProducerId(-1),
        producer_epoch: -1,
        base_sequence: -1,
        record_count: 0,
    };
    header.emptied().to_bytes().to_vec()
}

/// The temporary path of a segment file while it is written.
pub(crate) fn temp_path(dir: &Path, base: Offset, suffix: &str) -> PathBuf {
    segment_file(dir, base, &format!("{suffix}{CLEANED}"))
}

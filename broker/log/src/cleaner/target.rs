//! Writes the segments that replace a group. There is usually one, but a delete horizon or recompression can
//! make batches grow.

use super::groups::Source;
use crate::checkpoint::non_retriable;
use crate::index::{IndexEntry, encode_all};
use crate::read::LogView;
use crate::segment::{SealedSegment, remove_files};
use crate::swap::NewSegment;
use crate::temp_segment::{TempSegment, temp_path};
use crate::{LogConfig, names};
use bytes::Bytes;
use model::Offset;
use records::batch::BatchHeader;
use runtime::{Disk, DiskError, File, OpenMode};

/// The new segments for one group.
pub(super) struct GroupWriter<'a, D: Disk> {
    view: &'a LogView<D>,
    config: &'a LogConfig,
    pub(super) group: &'a [Source],
    /// The maximum size of one segment in bytes.
    bytes_max: u64,
    segments: Vec<TempSegment<D>>,
    /// The offset after the last batch.
    end: Offset,
    /// Bytes of batches that were read. `written` counts the retained bytes.
    pub(super) read: u64,
    pub(super) written: u64,
}

impl<'a, D: Disk> GroupWriter<'a, D> {
    pub(super) fn new(
        view: &'a LogView<D>,
        config: &'a LogConfig,
        group: &'a [Source],
    ) -> GroupWriter<'a, D> {
        let size: u64 = group.iter().map(|(segment, _)| segment.size).sum();
        let bytes_max = size.max(config.segment_bytes.into());
        let (segments, end) = (Vec::new(), group[0].0.base);
        GroupWriter { view, config, group, bytes_max, segments, end, read: 0, written: 0 }
    }

    /// Adds a batch. If it does not fit, starts a new segment at the end offset of the previous batch.
    pub(super) async fn push(&mut self, header: &BatchHeader, batch: &Bytes) -> Result<(), DiskError> {
        let len = batch.len() as u64;
        if self.segments.last().is_none_or(|last| last.size() > 0 && last.size() + len > self.bytes_max) {
            if let Some(last) = self.segments.last_mut() {
                last.flush().await?;
            }
            self.segments.push(TempSegment::create(&self.view.disk, &self.view.dir, self.end).await?);
        }
        let last = self.segments.last_mut().expect("a segment was just ensured");
        last.push(header, batch, self.config).await?;
        self.end = header.next_offset();
        self.written += len;
        Ok(())
    }

    /// Adds a batch that the filter rebuilt.
    pub(super) async fn push_rebuilt(&mut self, batch: &Bytes) -> Result<(), DiskError> {
        let header = BatchHeader::parse(batch).expect("just built");
        self.push(&header, batch).await
    }

    /// Completes and fsyncs the segments and their indexes. Their directory entries are not yet durable.
    pub(super) async fn finish(&mut self) -> Result<Vec<NewSegment<D::File>>, DiskError> {
        let mut new_segments = Vec::with_capacity(self.segments.len());
        for segment in &mut self.segments {
            segment.flush().await?;
            segment.indexes.complete();
            let (base, size) = (segment.base, segment.size());
            let (offsets, times) = (segment.indexes.offsets.tail(), segment.indexes.times.tail());
            let sealed = SealedSegment {
                base,
                size,
                offset_entries: offsets.len() as u32,
                time_entries: times.len() as u32,
            };
            let offsets = write_index(self.view, base, offsets).await?;
            let times = write_index(self.view, base, times).await?;
            let files = vec![segment.file.clone(), offsets.clone(), times.clone()];
            self.view.disk.sync_many(files).await.map_err(non_retriable)?;
            new_segments.push(NewSegment { segment: sealed, log: segment.file.clone(), offsets, times });
        }
        Ok(new_segments)
    }

    /// Removes the files that were written.
    pub(super) async fn discard(self) -> Result<(), DiskError> {
        let suffixes = [names::LOG, names::OFFSET_INDEX, names::TIME_INDEX];
        let suffixes = suffixes.map(|suffix| format!("{suffix}{}", names::CLEANED));
        let suffixes: Vec<&str> = suffixes.iter().map(String::as_str).collect();
        for segment in self.segments {
            remove_files(&self.view.disk, &self.view.dir, segment.base, &suffixes).await?;
        }
        Ok(())
    }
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

//! Writes the segments that replace a group. There is usually one, but a delete horizon or recompression can
//! make batches grow.

use super::groups::Source;
use crate::LogConfig;
use crate::checkpoint::past_retrying;
use crate::index::{IndexEntry, encode_all};
use crate::names;
use crate::read::View;
use crate::segment::{Sealed, remove_files};
use crate::swap::Renewed;
use crate::temp_segment::{Unfinished, unfinished};
use bytes::Bytes;
use model::Offset;
use records::batch::BatchHeader;
use runtime::{Disk, DiskError, File, OpenMode};

/// The new segments for one group.
pub(super) struct Target<'a, D: Disk> {
    view: &'a View<D>,
    config: &'a LogConfig,
    pub(super) group: &'a [Source],
    /// The maximum size of one segment in bytes.
    bytes_max: u64,
    segments: Vec<Unfinished<D>>,
    /// The offset after the last batch.
    end: Offset,
    /// Bytes of batches that were read. `written` counts the retained bytes.
    pub(super) read: u64,
    pub(super) written: u64,
}

impl<'a, D: Disk> Target<'a, D> {
    pub(super) fn new(view: &'a View<D>, config: &'a LogConfig, group: &'a [Source]) -> Target<'a, D> {
        let size: u64 = group.iter().map(|(segment, _)| segment.size).sum();
        let bytes_max = size.max(config.segment_bytes.into());
        let (segments, end) = (Vec::new(), group[0].0.base);
        Target { view, config, group, bytes_max, segments, end, read: 0, written: 0 }
    }

    /// Adds a batch. If it does not fit, starts a new segment at the end offset of the previous batch.
    pub(super) async fn push(&mut self, header: &BatchHeader, batch: &Bytes) -> Result<(), DiskError> {
        let len = batch.len() as u64;
        if self.segments.last().is_none_or(|last| last.size() > 0 && last.size() + len > self.bytes_max) {
            if let Some(last) = self.segments.last_mut() {
                last.flush().await?;
            }
            self.segments.push(Unfinished::create(&self.view.disk, &self.view.dir, self.end).await?);
        }
        let last = self.segments.last_mut().expect("just looked at");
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
    pub(super) async fn finish(&mut self) -> Result<Vec<Renewed<D::File>>, DiskError> {
        let mut renewed = Vec::with_capacity(self.segments.len());
        for segment in &mut self.segments {
            segment.flush().await?;
            segment.indexes.complete();
            let (base, size) = (segment.base, segment.size());
            let (offsets, times) = (segment.indexes.offsets.tail(), segment.indexes.times.tail());
            let sealed =
                Sealed { base, size, offset_entries: offsets.len() as u32, time_entries: times.len() as u32 };
            let offsets = write_index(self.view, base, offsets).await?;
            let times = write_index(self.view, base, times).await?;
            let files = vec![segment.file.clone(), offsets.clone(), times.clone()];
            self.view.disk.sync_many(files).await.map_err(past_retrying)?;
            renewed.push(Renewed { segment: sealed, log: segment.file.clone(), offsets, times });
        }
        Ok(renewed)
    }

    /// Removes the files that were written.
    pub(super) async fn discard(self) -> Result<(), DiskError> {
        let suffixes = [names::LOG, names::OFFSET_INDEX, names::TIME_INDEX];
        let suffixes = suffixes.map(|suffix| format!("{suffix}{}", names::UNFINISHED));
        let suffixes: Vec<&str> = suffixes.iter().map(String::as_str).collect();
        for segment in self.segments {
            remove_files(&self.view.disk, &self.view.dir, segment.base, &suffixes).await?;
        }
        Ok(())
    }
}

async fn write_index<D: Disk, E: IndexEntry>(
    view: &View<D>,
    base: Offset,
    entries: &[E],
) -> Result<D::File, DiskError> {
    let file = view.disk.open(&unfinished(&view.dir, base, E::SUFFIX), OpenMode::Truncate).await?;
    if !entries.is_empty() {
        file.write_at(0, vec![encode_all(base, entries)]).await?;
    }
    Ok(file)
}

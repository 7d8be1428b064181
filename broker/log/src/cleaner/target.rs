//! Writes the segments that replace a group. There is usually one, but a delete horizon or recompression can
//! make batches grow.

use super::groups::Source;
use crate::LogConfig;
use crate::swap::NewSegment;
use crate::temp_segment::{self, TempSegment};
use crate::view::LogView;
use bytes::Bytes;
use model::Offset;
use records::batch::BatchHeader;
use runtime::{Disk, DiskError};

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
            new_segments.push(segment.finish(self.view).await?);
        }
        Ok(new_segments)
    }

    /// Removes the files that were written.
    pub(super) async fn discard(self) -> Result<(), DiskError> {
        for segment in self.segments {
            temp_segment::discard(self.view, segment.base).await?;
        }
        Ok(())
    }
}

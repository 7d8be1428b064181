//! A reader's view of a segment: its file, followed by the batches that were buffered when the read was
//! planned.

use crate::write_buffer::Pieces;
use bytes::{Bytes, BytesMut};
use runtime::{DiskError, File, FileRange};
use std::ops::Range;

/// A segment that can only be read.
#[derive(Clone)]
pub(crate) struct SegmentReader<F> {
    file: F,
    buffered: Option<Pieces>,
}

impl<F> SegmentReader<F> {
    pub(crate) fn new(file: F, buffered: Option<Pieces>) -> SegmentReader<F> {
        SegmentReader { file, buffered }
    }

    /// The buffered pieces, if the range ends in or after them.
    fn pieces_for(&self, offset: u64, len: usize) -> Option<&Pieces> {
        self.buffered.as_ref().filter(|pieces| pieces[0].0 < offset.saturating_add(len as u64))
    }
}

impl<F: File> File for SegmentReader<F> {
    async fn read_at(&self, offset: u64, len: usize) -> Result<Bytes, DiskError> {
        let Some(pieces) = self.pieces_for(offset, len) else { return self.file.read_at(offset, len).await };
        let mut bytes = BytesMut::new();
        if offset < pieces[0].0 {
            let on_file = (pieces[0].0 - offset) as usize;
            let head = self.file.read_at(offset, on_file).await?;
            if head.len() < on_file {
                return Ok(head);
            }
            bytes.extend_from_slice(&head);
        }
        let first = pieces.partition_point(|(position, piece)| position + piece.len() as u64 <= offset);
        for (position, piece) in &pieces[first..] {
            let rest = &piece[offset.saturating_sub(*position) as usize..];
            bytes.extend_from_slice(&rest[..rest.len().min(len - bytes.len())]);
            if bytes.len() == len {
                break;
            }
        }
        Ok(bytes.freeze())
    }

    async fn cached_range(&self, offset: u64, len: usize) -> Option<FileRange> {
        if self.pieces_for(offset, len).is_some() { None } else { self.file.cached_range(offset, len).await }
    }

    async fn len(&self) -> Result<u64, DiskError> {
        match self.buffered.as_ref().and_then(|pieces| pieces.last()) {
            Some((position, piece)) => Ok(position + piece.len() as u64),
            None => self.file.len().await,
        }
    }

    async fn modified(&self) -> Result<i64, DiskError> {
        self.file.modified().await
    }

    async fn write_at(&self, _offset: u64, _parts: Vec<Bytes>) -> Result<(), DiskError> {
        unreachable!("a reader does not write")
    }

    async fn set_len(&self, _len: u64) -> Result<(), DiskError> {
        unreachable!("a reader does not truncate")
    }

    async fn sync(&self) -> Result<(), DiskError> {
        unreachable!("a reader does not fsync")
    }

    async fn start_writeback(&self, _: Range<u64>) {
        unreachable!("a reader does not write")
    }

    async fn write_zeros(&self, _: Range<u64>) -> Result<(), DiskError> {
        unreachable!("a reader does not write")
    }

    async fn allocate(&self, _: u64) {
        unreachable!("a reader does not write")
    }
}

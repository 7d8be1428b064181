//! Reads the batches of a remote segment in order.
//!
//! A batch's CRC covers neither its base offset nor its epoch, and a segment of Kafka has no other checksum.
//! So a batch is returned only if it fits between the one before and the one after it, and has the epoch that
//! the metadata gives its offsets.
//!
//! A span has no checksum either. Where its chunk has one, a batch of a span must also have a known epoch,
//! and no gap before or after it. Otherwise the scan reads it again from the whole chunk. Spans may overlap
//! and differ, so only the very bytes that were checked leave the scan.
//!
//! The batch's CRC covers its records, its length and the header after the CRC. The magic byte must be 2, and
//! the object must have the segment's size. Only a chunk's checksum detects an object that was replaced by
//! another log's, with the same size, offsets and epochs.

use crate::RemoteError;
use crate::objects::OpenSegment;
use crate::readers::Place;
use bytes::{Bytes, BytesMut};
use model::limits::limits;
use model::{LeaderEpoch, Offset};
use records::batch::{BatchHeader, HEADER_LEN, check_crc};
use runtime::Runtime;
use std::ops::Range;
use tiering::{IndexKind, Object, index_entry_below};

/// What a scan loads of a chunk that is not in the cache.
#[derive(Clone, Copy)]
pub(crate) enum Loads {
    Chunks,
    /// Spans for a read of this many bytes.
    Spans(usize),
}

pub(crate) struct Scanner<'a, R: Runtime> {
    open: &'a OpenSegment<'a, R>,
    /// The first offset that it has yet to return.
    from: Offset,
    /// The position up to which it loads spans. `None` if it loads chunks.
    goal: Option<usize>,
    /// Whether it has read a span.
    has_span: bool,
    /// The next batch's position, and its header unless the segment ends there.
    position: usize,
    header: Option<BatchHeader>,
    /// The last two chunks or spans, each with its position. The later one is first.
    parts: [Option<(usize, Bytes)>; 2],
}

impl<'a, R: Runtime> Scanner<'a, R> {
    /// Begins with the first batch that ends at or above `from`.
    pub(crate) async fn new(
        open: &'a OpenSegment<'a, R>,
        from: Offset,
        loads: Loads,
    ) -> Result<Scanner<'a, R>, RemoteError> {
        let (base, mut entry) = (open.segment.start, None);
        if from > base {
            // The scan begins before the first wanted batch, so that this one has a predecessor too.
            entry = open
                .index(IndexKind::Offset, |index| Some(index_entry_below(&index, base, from.plus(-1))))
                .await?;
        }
        let position = entry.map_or(0, |(_, position)| position as usize);
        let scanner = Scanner::at(open, from, Place { offset: base, position }, loads).await?;
        if entry.is_some_and(|(offset, _)| scanner.header.is_none_or(|header| header.base_offset > offset)) {
            return Err(open.corrupt(Object::Log, "its offset index does not match it"));
        }
        scanner.skip_earlier().await
    }

    /// As [`Scanner::new`], from a place that an earlier scan has passed.
    pub(crate) async fn resume(
        open: &'a OpenSegment<'a, R>,
        from: Offset,
        place: Place,
        loads: Loads,
    ) -> Result<Scanner<'a, R>, RemoteError> {
        Scanner::at(open, from, place, loads).await?.skip_earlier().await
    }

    async fn at(
        open: &'a OpenSegment<'a, R>,
        from: Offset,
        Place { offset, position }: Place,
        loads: Loads,
    ) -> Result<Scanner<'a, R>, RemoteError> {
        let goal = if let Loads::Spans(bytes) = loads { Some(position.saturating_add(bytes)) } else { None };
        let mut scanner =
            Scanner { open, from, goal, has_span: false, position, header: None, parts: [None, None] };
        scanner.header = scanner.header_at(position, offset).await?;
        Ok(scanner)
    }

    async fn skip_earlier(mut self) -> Result<Scanner<'a, R>, RemoteError> {
        while let Some(header) = self.header.filter(|it| it.last_offset() < self.from) {
            self.pass(header).await?;
        }
        Ok(self)
    }

    /// The position and the header of the next batch, which has not been checked yet.
    pub(crate) fn peek(&self) -> (usize, Option<BatchHeader>) {
        (self.position, self.header)
    }

    /// The returned batches in this range of positions as a slice of each chunk, if the scan still has those.
    pub(crate) fn slices(&self, Range { mut start, end }: Range<usize>) -> Option<Vec<Bytes>> {
        let mut slices = Vec::new();
        while start < end {
            let slice = self.kept(start..end).filter(|_| !self.has_span)?;
            start += slice.len();
            slices.push(slice);
        }
        Some(slices)
    }

    /// The first bytes of a range, as far as one of the kept parts has them.
    fn kept(&self, Range { start, end }: Range<usize>) -> Option<Bytes> {
        let (at, part) =
            self.parts.iter().flatten().find(|(at, it)| (*at..at + it.len()).contains(&start))?;
        Some(part.slice(start - at..part.len().min(end - at)))
    }

    /// The next batch, which keeps its whole part in memory.
    pub(crate) async fn next(&mut self) -> Result<Option<(BatchHeader, Bytes)>, RemoteError> {
        while let Some(header) = self.header {
            if let Some(batch) = self.pass(header).await?.filter(|_| header.last_offset() >= self.from) {
                self.from = header.next_offset();
                return Ok(Some((header, batch)));
            }
        }
        Ok(None)
    }

    /// Reads and checks the batch of the next header. `None` if the scan has to read it again from its chunk.
    async fn pass(&mut self, header: BatchHeader) -> Result<Option<Bytes>, RemoteError> {
        let (open, segment) = (self.open, self.open.segment);
        let batch = self.bytes(self.position, header.total_len()).await?;
        if (self.has_span || !open.has_checksums()) && check_crc(&batch).is_err() {
            return Err(open.corrupt(Object::Log, "a batch has a wrong CRC"));
        }
        if self.has_span && BatchHeader::parse(&batch).ok() != Some(header) {
            return Err(open.corrupt(Object::Log, "two reads of a batch differ"));
        }
        let (is_of_span, end) = (self.has_span, self.position + batch.len());
        let following = self.header_at(end, header.next_offset()).await?;
        let is_certain = header.base_offset <= self.from
            && following.map_or(segment.end, |it| it.base_offset) == header.next_offset()
            && segment.epoch_at(header.last_offset()) == Some(header.leader_epoch);
        if is_of_span && !is_certain && open.has_checksums() {
            (self.goal, self.has_span, self.parts) = (None, false, [None, None]);
            self.header = self.header_at(self.position, segment.start).await?;
            return Ok(None);
        }
        (self.position, self.header) = (end, following);
        Ok(Some(batch))
    }

    /// The header of a batch that must start at or above `lowest`.
    async fn header_at(
        &mut self,
        position: usize,
        lowest: Offset,
    ) -> Result<Option<BatchHeader>, RemoteError> {
        let segment = self.open.segment;
        if position == segment.bytes as usize {
            return Ok(None);
        }
        let is_valid = |header: &BatchHeader| {
            let base = header.base_offset;
            (lowest..segment.end).contains(&base)
                && i64::from(header.last_offset_delta) < segment.end.0 - base.0
                && (header.leader_epoch == LeaderEpoch::UNKNOWN
                    || segment
                        .epoch_at(header.last_offset())
                        .is_none_or(|epoch| epoch == header.leader_epoch))
        };
        let header = BatchHeader::parse(&self.bytes(position, HEADER_LEN).await?).ok().filter(is_valid);
        header.map(Some).ok_or_else(|| self.open.corrupt(Object::Log, "a batch has a wrong header"))
    }

    async fn bytes(&mut self, start: usize, len: usize) -> Result<Bytes, RemoteError> {
        let (mut position, end, mut joined) = (start, start + len, BytesMut::new());
        if end > self.open.segment.bytes as usize {
            return Err(self.open.corrupt(Object::Log, "it ends within a batch"));
        }
        while position < end {
            let Some(piece) = self.kept(position..end) else {
                let part = self.load(position, start..end).await?;
                self.parts = [Some(part), self.parts[0].take()];
                continue;
            };
            if piece.len() == len {
                return Ok(piece);
            }
            position += piece.len();
            joined.reserve(len - joined.len());
            joined.extend_from_slice(&piece);
        }
        Ok(joined.freeze())
    }

    /// Reads the part with a position of the batch or the header at `needed`.
    async fn load(&mut self, position: usize, needed: Range<usize>) -> Result<(usize, Bytes), RemoteError> {
        let (number, start) = (
            (position / limits().remote_chunk_bytes) as u32,
            position - position % limits().remote_chunk_bytes,
        );
        let chunk = start..(start + limits().remote_chunk_bytes).min(self.open.segment.bytes as usize);
        if let Some(goal) =
            self.goal.filter(|_| chunk.len() > limits().remote_span_bytes && !self.open.has_chunk(number))
        {
            let mut len = goal.min(chunk.end).max(needed.end) - needed.start;
            // The following batches probably have this size too, and the rest of one would wait in the cache.
            if needed.len() > limits().remote_span_bytes {
                len -= len % needed.len();
            }
            let end = (needed.start + len + HEADER_LEN).max(position + limits().remote_span_bytes);
            let span = position..end.min(chunk.end);
            if span != chunk {
                self.has_span = true;
                return self.open.span(span).await;
            }
        }
        Ok((start, self.open.chunk(number).await?))
    }
}

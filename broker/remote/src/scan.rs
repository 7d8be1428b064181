//! Reads the batches of a remote segment in order.
//!
//! A batch's CRC covers neither its base offset nor its epoch, and a segment of Kafka has no other checksum.
//! So a batch is returned only if it fits between the one before and the one after it, and has the epoch that
//! the metadata gives its offsets.

use crate::RemoteError;
use crate::objects::OpenSegment;
use crate::readers::Place;
use bytes::{Bytes, BytesMut};
use model::{LeaderEpoch, Offset};
use records::batch::{BatchHeader, HEADER_LEN, check_crc};
use runtime::Runtime;
use std::ops::Range;
use tiering::{CHUNK_BYTES, IndexKind, Object, index_entry_below};

pub(crate) struct Scanner<'a, R: Runtime> {
    open: &'a OpenSegment<'a, R>,
    from: Offset,
    /// The next batch's position, and its header unless the segment ends there.
    position: usize,
    header: Option<BatchHeader>,
    /// The last two chunks, with their numbers. The chunk `n` is at `n % 2`.
    chunks: [Option<(usize, Bytes)>; 2],
}

impl<'a, R: Runtime> Scanner<'a, R> {
    /// Begins with the first batch that ends at or above `from`.
    pub(crate) async fn new(
        open: &'a OpenSegment<'a, R>,
        from: Offset,
    ) -> Result<Scanner<'a, R>, RemoteError> {
        let (base, mut entry) = (open.segment.start, None);
        if from > base {
            // The scan begins before the first wanted batch, so that this one has a predecessor too.
            entry = open
                .index(IndexKind::Offset, |index| Some(index_entry_below(&index, base, from.plus(-1))))
                .await?;
        }
        let position = entry.map_or(0, |(_, position)| position as usize);
        let mut scanner = Scanner { open, from, position, header: None, chunks: [None, None] };
        scanner.header = scanner.header_at(position, base).await?;
        if entry.is_some_and(|(offset, _)| scanner.header.is_none_or(|header| header.base_offset > offset)) {
            return Err(open.corrupt(Object::Log, "its offset index does not match it"));
        }
        Ok(scanner)
    }

    /// As [`Scanner::new`], from a place that an earlier scan has passed.
    pub(crate) async fn resume(
        open: &'a OpenSegment<'a, R>,
        from: Offset,
        Place { offset, position }: Place,
    ) -> Result<Scanner<'a, R>, RemoteError> {
        let mut scanner = Scanner { open, from, position, header: None, chunks: [None, None] };
        scanner.header = scanner.header_at(position, offset).await?;
        Ok(scanner)
    }

    /// The position after the batch that was returned last, and the header there.
    pub(crate) fn peek(&self) -> (usize, Option<BatchHeader>) {
        (self.position, self.header)
    }

    /// The returned batches in this range of positions as a slice of each chunk, if the scan still has those.
    pub(crate) fn slices(&self, Range { start, end }: Range<usize>) -> Option<Vec<Bytes>> {
        let slice = |number: usize| {
            let [from, to] = [start, end].map(|at| at.saturating_sub(number * CHUNK_BYTES).min(CHUNK_BYTES));
            Some(self.kept(number)?.slice(from..to))
        };
        (start / CHUNK_BYTES..end.div_ceil(CHUNK_BYTES)).map(slice).collect()
    }

    fn kept(&self, number: usize) -> Option<&Bytes> {
        self.chunks[number % 2].as_ref().filter(|(kept, _)| *kept == number).map(|(_, chunk)| chunk)
    }

    /// The next batch, which keeps its whole chunk in memory.
    pub(crate) async fn next(&mut self) -> Result<Option<(BatchHeader, Bytes)>, RemoteError> {
        while let Some(header) = self.header {
            let batch = self.bytes(self.position, header.total_len()).await?;
            if !self.open.has_checksums() && check_crc(&batch).is_err() {
                return Err(self.open.corrupt(Object::Log, "a batch has a wrong CRC"));
            }
            self.position += batch.len();
            self.header = self.header_at(self.position, header.next_offset()).await?;
            if header.last_offset() >= self.from {
                return Ok(Some((header, batch)));
            }
        }
        Ok(None)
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

    async fn bytes(&mut self, mut position: usize, len: usize) -> Result<Bytes, RemoteError> {
        let (end, mut joined) = (position + len, BytesMut::new());
        if end > self.open.segment.bytes as usize {
            return Err(self.open.corrupt(Object::Log, "it ends within a batch"));
        }
        while position < end {
            let (number, within) = (position / CHUNK_BYTES, position % CHUNK_BYTES);
            let chunk = match self.kept(number) {
                Some(chunk) => chunk.clone(),
                None => self.open.chunk(number as u32).await?,
            };
            let piece = chunk.slice(within..chunk.len().min(within + end - position));
            self.chunks[number % 2] = Some((number, chunk));
            if piece.len() == len {
                return Ok(piece);
            }
            position += piece.len();
            joined.reserve(len - joined.len());
            joined.extend_from_slice(&piece);
        }
        Ok(joined.freeze())
    }
}

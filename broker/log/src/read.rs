//! Reads batches. The log plans a slice without I/O, and the caller reads it outside the log's task.
//!
//! The log is not locked meanwhile, so segments may be sealed, truncated, deleted or replaced. A slice keeps
//! a snapshot of the segments and validates each header. It returns whole batches in order, or an error.
//!
//! No checksum covers a batch's base offset, and a corrupt one looks like a gap that compaction has left. So
//! a batch after a gap is returned only if it also ends at or before the next batch. The same check applies
//! to a first batch that ends beyond the bound: if its last offset were corrupt, every read would be empty,
//! and no consumer would see its checksum.

use crate::Log;
use crate::batch_scanner::InvalidBatch;
use crate::evidence::Defect;
use crate::names::{self, segment_file};
use crate::offset_index::SearchStart;
use crate::old_format;
use crate::segment::SealedSegment;
use crate::segment_reader::SegmentReader;
use crate::view::LogView;
use bytes::Bytes;
use model::Offset;
use model::limits::limits;
use records::batch::{BatchError, BatchHeader, HEADER_LEN, check_crc};
use runtime::{Disk, DiskError, DiskErrorKind, File, FileRange};
use std::path::PathBuf;

/// Whole batches.
#[derive(Debug)]
pub enum ReadBatches {
    /// In memory.
    Bytes(Bytes),
    /// In a segment file, with the offset after the last batch. Only the headers have been read.
    Range(FileRange, Offset),
}

const NO_BATCHES: ReadBatches = ReadBatches::Bytes(Bytes::new());

/// Batches could not be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// The disk failed.
    #[error(transparent)]
    Disk(DiskError),
    /// The segment was deleted, so the offset is now below the log start offset.
    #[error("the segment has been removed")]
    Gone,
    /// Compaction replaced segments after the read was planned. Plan it again.
    #[error("the segment has been replaced")]
    Replaced,
    /// The segment does not contain the expected batch.
    #[error("{path} at byte {position}: {flaw}")]
    Corrupt {
        /// The segment's file.
        path: PathBuf,
        /// The byte position in the file.
        position: u64,
        /// The defect.
        flaw: InvalidBatch,
    },
}

impl ReadError {
    /// The defect that this failure suggests, unless the log has changed during the read.
    pub fn defect(&self) -> Option<Defect> {
        match self {
            ReadError::Gone | ReadError::Disk(DiskError { kind: DiskErrorKind::NotFound, .. }) => {
                Some(Defect::Missing)
            }
            ReadError::Disk(DiskError { kind: DiskErrorKind::Unreadable, .. }) => Some(Defect::InvalidBatch),
            ReadError::Corrupt { flaw, .. } => flaw.is_local_corruption().then_some(Defect::InvalidBatch),
            ReadError::Disk(_) | ReadError::Replaced => None,
        }
    }
}

impl From<DiskError> for ReadError {
    fn from(error: DiskError) -> ReadError {
        match error.kind {
            DiskErrorKind::NotFound => ReadError::Gone,
            _ => ReadError::Disk(error),
        }
    }
}

impl<D: Disk> Log<D> {
    /// Plans a read of whole batches from one segment, without I/O.
    ///
    /// The first batch contains `from`, or follows it if compaction removed `from`. All batches end at or
    /// before `below` and the log end. Together they have at most `max_bytes`, but with `at_least_one` the
    /// first is returned regardless of its size.
    pub fn slice(&self, from: Offset, below: Offset, max_bytes: usize, at_least_one: bool) -> Slice<D> {
        Slice {
            view: self.view(),
            start: self.active.indexes.offsets.start_for(from),
            from,
            below: below.min(self.end.0),
            log_end: self.end.0,
            max_bytes,
            at_least_one,
            prefers_range: false,
        }
    }
}

/// A planned read. Holds no data.
pub struct Slice<D: Disk> {
    view: LogView<D>,
    /// The starting point if `from` is in the active segment.
    start: SearchStart,
    from: Offset,
    below: Offset,
    log_end: Offset,
    max_bytes: usize,
    at_least_one: bool,
    prefers_range: bool,
}

/// The part of a file that belongs to a segment.
#[derive(Clone, Copy)]
struct SegmentBounds {
    /// The segment's base offset.
    base: Offset,
    /// The next segment's base offset. Batches from there on are ignored.
    next_base: Offset,
    /// The segment's size in bytes.
    size: u64,
}

/// The result of reading one segment.
enum SegmentRead {
    /// The batches. Empty if the first is too large or beyond the upper bound.
    Batches(ReadBatches),
    /// All batches are below the requested offset, so the read continues in the next segment.
    Below,
}

/// Consecutive whole batches, measured from the start of the first.
#[derive(Clone, Copy)]
struct Run {
    len: usize,
    /// The offset after the last batch.
    to: Offset,
    /// If the last batch follows a gap: the length and the end offset without that batch.
    before_gap: Option<(usize, Offset)>,
}

impl Run {
    fn push(&mut self, header: &BatchHeader) {
        self.before_gap = (header.base_offset > self.to).then_some((self.len, self.to));
        (self.len, self.to) = (self.len + header.total_len(), header.next_offset());
    }
}

impl<D: Disk> Slice<D> {
    /// Reads the batches. The result is empty if none is within the bounds.
    pub async fn read(self) -> Result<Bytes, ReadError> {
        match self.read_batches(false).await? {
            ReadBatches::Bytes(bytes) => Ok(bytes),
            ReadBatches::Range(..) => unreachable!("no range was requested"),
        }
    }

    /// As [`Slice::read`]. With `prefers_range`, large batches in the page cache are returned as a range of
    /// their file. Unlike bytes in memory, a range changes if the log is truncated.
    pub async fn read_batches(mut self, prefers_range: bool) -> Result<ReadBatches, ReadError> {
        self.prefers_range = prefers_range && self.max_bytes >= limits().file_range_bytes;
        if self.from >= self.below || (self.max_bytes == 0 && !self.at_least_one) {
            return Ok(NO_BATCHES);
        }
        for (segment, next_base) in self.view.sealed_from(self.from) {
            if segment.base >= self.below {
                return Ok(NO_BATCHES);
            }
            let file = SegmentReader::new(self.view.open(segment.base).await?, None);
            self.check_identity(&file, &segment).await?;
            let start = SearchStart::InFile(segment.offset_entries);
            let range = SegmentBounds { base: segment.base, next_base, size: segment.size };
            if let SegmentRead::Batches(bytes) = self.read_segment(&file, range, start).await? {
                return Ok(bytes);
            }
        }
        let LogView { active_base, active_size, .. } = self.view;
        let range = SegmentBounds { base: active_base, next_base: Offset(i64::MAX), size: active_size };
        match self.read_segment(&self.view.active_segment().await?, range, self.start).await? {
            SegmentRead::Batches(bytes) => Ok(bytes),
            SegmentRead::Below => Ok(NO_BATCHES),
        }
    }

    /// Fails if another valid segment has replaced the file, which a start misses if it has the same size. A
    /// damaged first batch is no such evidence, and does not keep the others from being read.
    async fn check_identity(
        &self,
        file: &SegmentReader<D::File>,
        segment: &SealedSegment,
    ) -> Result<(), ReadError> {
        let listed = segment.digest.and_then(|digest| digest.first).filter(|_| self.view.is_listed);
        let Some(listed) = listed else { return Ok(()) };
        let read = |len: usize| async move {
            match file.read_at(0, len).await {
                Err(DiskError { kind: DiskErrorKind::Unreadable, .. }) => Ok(Bytes::new()),
                result => result,
            }
        };
        let Ok(header) = BatchHeader::parse(&read(HEADER_LEN).await?) else { return Ok(()) };
        if header.crc == listed || header.total_len() as u64 > segment.size {
            return Ok(());
        }
        let batch = read(header.total_len()).await?;
        if batch.len() < header.total_len() || check_crc(&batch).is_err() {
            return Ok(());
        }
        let path = segment_file(&self.view.dir, segment.base, names::LOG);
        Err(ReadError::Corrupt { path, position: 0, flaw: InvalidBatch::OtherSegment })
    }

    async fn read_segment(
        &self,
        file: &SegmentReader<D::File>,
        range: SegmentBounds,
        start: SearchStart,
    ) -> Result<SegmentRead, ReadError> {
        let SegmentBounds { base, size, .. } = range;
        let start = self.view.find(base, start, self.from).await?;
        if let Some(entry) = start
            && u64::from(entry.position) < size
        {
            let window = Window::open(file, entry.position.into(), size, self.search_len()).await?;
            // An index is a hint, so ignore an entry that points beyond its batch. Before Apache Kafka 4.0,
            // an entry could hold the offset of the last batch of an append and the position of the first
            // (KAFKA-806).
            if let Ok(header) = window.header()
                && header.last_offset() <= entry.offset
            {
                // Only an exact entry confirms the batch's offset.
                let expected = (header.last_offset() == entry.offset).then(|| header.base_offset.max(base));
                if let Some(read) = self.read_from(window, range, expected).await? {
                    return Ok(read);
                }
            }
        }
        let window = Window::open(file, 0, size, self.search_len()).await?;
        Ok(self.read_from(window, range, Some(base)).await?.unwrap_or(SegmentRead::Below))
    }

    /// The size of the read that searches for the first batch.
    fn search_len(&self) -> usize {
        if self.max_bytes <= limits().combined_read_bytes {
            self.max_bytes + limits().read_search_bytes
        } else {
            limits().read_search_bytes
        }
    }

    /// Skips the batches below `from`, then takes as many as the bounds allow. `start` is the offset at the
    /// window's position. Without it, a gap at `from` cannot be trusted, and the result is `None`.
    async fn read_from(
        &self,
        mut window: Window<'_, SegmentReader<D::File>>,
        range: SegmentBounds,
        start: Option<Offset>,
    ) -> Result<Option<SegmentRead>, ReadError> {
        let corrupt = |window: &Window<'_, SegmentReader<D::File>>, flaw| ReadError::Corrupt {
            path: segment_file(&self.view.dir, range.base, names::LOG),
            position: window.position(),
            flaw,
        };
        let mut expected = start.unwrap_or(range.base);
        let first = loop {
            if window.at_end() || expected >= range.next_base {
                return Ok(start.map(|_| SegmentRead::Below));
            }
            let header = match window.header() {
                Ok(header) => header,
                // The window ends within the header, or the file was truncated meanwhile. The batch after a
                // large one is usually the requested one, so read the full amount.
                Err(BatchError::Truncated { .. }) => {
                    let all = if self.prefers_range { 0 } else { self.max_bytes }
                        .saturating_add(limits().read_search_bytes);
                    if window.advance(all).await? {
                        continue;
                    }
                    return self.ends_early(&window, range).map(|it| Some(SegmentRead::Batches(it)));
                }
                Err(error) => {
                    let flaw =
                        old_format::classify(window.file, window.position(), &window.rest(), error).await?;
                    return Err(corrupt(&window, flaw));
                }
            };
            if header.base_offset < expected {
                return Err(corrupt(&window, InvalidBatch::Offset { found: header.base_offset, expected }));
            }
            // The segment's size counts only whole batches, so a partial batch is corruption.
            let (needed, have) = (header.total_len(), (window.size - window.position()) as usize);
            if needed > have {
                return Err(corrupt(&window, InvalidBatch::Batch(BatchError::Truncated { needed, have })));
            }
            if header.last_offset() >= self.from {
                break header;
            }
            expected = header.next_offset();
            window.skip(header.total_len());
        };
        if start.is_none() && first.base_offset > self.from {
            return Ok(None);
        }
        let run = Run { len: first.total_len(), to: first.next_offset(), before_gap: None };
        if (first.base_offset > expected || run.to > self.below)
            && let Some(flaw) = self.overlap(&window, run, range).await?
        {
            return Err(corrupt(&window, flaw));
        }
        Ok(Some(SegmentRead::Batches(self.read_run(window, run, range).await?)))
    }

    /// Reads the batch `first` at the window's position, and as many more as the bounds allow.
    async fn read_run(
        &self,
        mut window: Window<'_, SegmentReader<D::File>>,
        first: Run,
        range: SegmentBounds,
    ) -> Result<ReadBatches, ReadError> {
        let wanted = first.len <= self.max_bytes || self.at_least_one;
        if !wanted || first.to > self.below {
            return Ok(NO_BATCHES);
        }
        let left = (window.size - window.position()) as usize;
        let len = first.len.max(self.max_bytes).min(left);
        if window.rest().len() < len {
            if self.prefers_range
                && let Some(located) = self.locate(&window, first, len, range).await?
            {
                return Ok(located);
            }
            window.advance(len).await?;
        }
        let bytes = window.rest();
        if bytes.len() < first.len {
            return self.ends_early(&window, range);
        }
        let (len, _) = self.confirmed(&window, self.take(&bytes, range.next_base), range).await?;
        Ok(ReadBatches::Bytes(bytes.slice(..len)))
    }

    /// The result if the file ends within the first batch. The owner of a log with a segment list discards
    /// the reads that a truncation has overtaken, so any other such read has found corruption.
    fn ends_early(
        &self,
        window: &Window<'_, SegmentReader<D::File>>,
        range: SegmentBounds,
    ) -> Result<ReadBatches, ReadError> {
        if !self.view.is_listed {
            return Ok(NO_BATCHES);
        }
        let (path, position) = (segment_file(&self.view.dir, range.base, names::LOG), window.position());
        Err(ReadError::Corrupt { path, position, flaw: InvalidBatch::missing_bytes(range.size - position) })
    }

    /// The defect, if `run` at the window's position ends after the start of what follows it.
    async fn overlap(
        &self,
        window: &Window<'_, SegmentReader<D::File>>,
        run: Run,
        range: SegmentBounds,
    ) -> Result<Option<InvalidBatch>, DiskError> {
        let (mut found, position) = (range.next_base.min(self.log_end), window.position() + run.len as u64);
        if position < range.size {
            let bytes = match window.rest() {
                rest if rest.len() >= run.len + HEADER_LEN => rest.slice(run.len..),
                _ => window.file.read_at(position, HEADER_LEN).await?,
            };
            found = BatchHeader::parse(&bytes).map_or(found, |next| found.min(next.base_offset));
        }
        Ok((found < run.to).then_some(InvalidBatch::Offset { found, expected: run.to }))
    }

    /// The length and the end offset of `run`, without its last batch if that has a corrupt offset.
    async fn confirmed(
        &self,
        window: &Window<'_, SegmentReader<D::File>>,
        run: Run,
        range: SegmentBounds,
    ) -> Result<(usize, Offset), DiskError> {
        match run.before_gap {
            Some(shorter) if self.overlap(window, run, range).await?.is_some() => Ok(shorter),
            _ => Ok((run.len, run.to)),
        }
    }

    /// Finds the batches that [`Slice::take`] would return of the next `len` bytes, by their headers alone.
    /// Returns `None` if they should be read instead.
    async fn locate(
        &self,
        window: &Window<'_, SegmentReader<D::File>>,
        mut run: Run,
        len: usize,
        range: SegmentBounds,
    ) -> Result<Option<ReadBatches>, DiskError> {
        let mut batches = 1;
        while run.len + HEADER_LEN <= len {
            if run.len < batches * (limits().file_range_bytes / 8) {
                return Ok(None);
            }
            let bytes = window.file.read_at(window.position() + run.len as u64, HEADER_LEN).await?;
            let Ok(header) = BatchHeader::parse(&bytes) else { break };
            if run.len + header.total_len() > len || !self.admits(&header, run.to, range.next_base) {
                break;
            }
            run.push(&header);
            batches += 1;
        }
        let (end, to) = self.confirmed(window, run, range).await?;
        if end < limits().file_range_bytes {
            return Ok(None);
        }
        Ok(window.file.cached_range(window.position(), end).await.map(|range| ReadBatches::Range(range, to)))
    }

    /// Whether a batch starts at or after `expected`, belongs to its segment and ends within the bounds.
    fn admits(&self, header: &BatchHeader, expected: Offset, next_base: Offset) -> bool {
        (expected..next_base).contains(&header.base_offset) && header.next_offset() <= self.below
    }

    /// The whole batches at the start of `bytes` that are within the bounds.
    fn take(&self, bytes: &[u8], next_base: Offset) -> Run {
        let mut run = Run { len: 0, to: Offset::ZERO, before_gap: None };
        while let Ok(header) = BatchHeader::parse(&bytes[run.len..]) {
            let (is_first, after) = (run.len == 0, run.len.saturating_add(header.total_len()));
            let fits = after <= self.max_bytes || (is_first && self.at_least_one);
            let whole = after <= bytes.len();
            if !fits || !whole || !self.admits(&header, run.to, next_base) {
                break;
            }
            if is_first {
                run.to = header.base_offset;
            }
            run.push(&header);
        }
        run
    }
}

/// A buffered part of a segment file, with a cursor.
struct Window<'a, F> {
    file: &'a F,
    /// The segment's size in bytes.
    size: u64,
    /// The file position of `bytes`.
    start: u64,
    bytes: Bytes,
    /// The cursor, relative to `bytes`. It may be past their end.
    cursor: usize,
}

impl<'a, F: File> Window<'a, F> {
    async fn open(file: &'a F, start: u64, size: u64, len: usize) -> Result<Window<'a, F>, DiskError> {
        let mut window = Window { file, size, start, bytes: Bytes::new(), cursor: 0 };
        window.advance(len).await?;
        Ok(window)
    }

    fn position(&self) -> u64 {
        self.start + self.cursor as u64
    }

    fn at_end(&self) -> bool {
        self.position() >= self.size
    }

    fn rest(&self) -> Bytes {
        self.bytes.slice(self.cursor.min(self.bytes.len())..)
    }

    fn header(&self) -> Result<BatchHeader, BatchError> {
        BatchHeader::parse(self.bytes.get(self.cursor..).unwrap_or_default())
    }

    /// Moves the cursor past a batch.
    fn skip(&mut self, len: usize) {
        self.cursor += len;
    }

    /// Reads up to `len` bytes from the cursor. Returns false if that yields no new bytes.
    async fn advance(&mut self, len: usize) -> Result<bool, DiskError> {
        let had = self.rest().len();
        self.start = self.position();
        self.cursor = 0;
        let remaining = self.size.saturating_sub(self.start);
        self.bytes = self.file.read_at(self.start, remaining.min(len as u64) as usize).await?;
        Ok(self.bytes.len() > had)
    }
}

#[cfg(test)]
#[path = "read_test.rs"]
mod tests;

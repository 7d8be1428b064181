//! Finds the next batch after corruption.
//!
//! A valid checksum does not prove that bytes are a batch of the log, because a record may contain batches.
//! But the log's batches are adjacent. So the search follows the length fields from each candidate, and
//! judges that *run* of headers by its end:
//!
//! | the run | result |
//! |---|---|
//! | starts where the checksum of the corrupt batch matches | accepted |
//! | follows its own length as a varint, like a key or a value | skipped |
//! | reaches a position and offset of the offset index, or the end of the file | accepted |
//! | ends in further corruption | accepted if its offsets are below those of the next run |
//! | ends otherwise | skipped |

use super::blocks::Blocks;
use crate::offset_index::OffsetEntry;
use model::Offset;
use model::limits::limits;
use records::batch::{BatchHeader, CRC_COVERS_FROM, HEADER_LEN, MAGIC};
use runtime::{DiskError, File};
use std::ops::Range;

/// The position of the format version in a header.
pub(super) const MAGIC_AT: usize = 16;
/// A longer run is treated as one that ends in corruption. Few topics allow records of this size.
const EMBEDDED_BYTES_MAX: u64 = 8 << 20;

/// Adjacent batch headers.
#[derive(Clone, Copy, Debug)]
pub(super) struct Run {
    /// The position of the first header.
    pub(super) start: u64,
    /// Its base offset.
    pub(super) base: Offset,
    pub(super) evidence: Evidence,
    /// The position of the last header that was examined.
    last: u64,
    /// The offset after that batch.
    next_offset: Offset,
}

/// Why a run belongs to the log, from the weakest reason to the strongest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Evidence {
    None,
    EndsInCorruption,
    ReachesEnd,
    /// The offset index or the checksum of the previous batch confirms it.
    Confirmed,
}

/// The inputs of one search.
pub(super) struct Search<'a, F> {
    pub(super) blocks: &'a mut Blocks<F>,
    /// The entries of the segment's offset index.
    pub(super) index: &'a [OffsetEntry],
    /// The offsets that the next batch may have.
    pub(super) offsets: Range<Offset>,
}

impl<F: File> Search<'_, F> {
    /// The first run from position `from` on. The corrupt batch starts at `corrupt`, and its header has the
    /// checksum `crc`.
    pub(super) async fn next_run(
        &mut self,
        (corrupt, crc): (u64, u32),
        mut from: u64,
    ) -> Result<Option<Run>, DiskError> {
        let (mut computed, mut covered) = (0, corrupt + CRC_COVERS_FROM as u64);
        let mut pending: Option<Run> = None;
        while let Some((start, header)) = self.next_header(from).await? {
            computed = self.blocks.crc(computed, covered..start).await?;
            covered = start;
            let run = self.follow(start, header, computed == crc).await?;
            if run.evidence > Evidence::None {
                if let Some(pending) = pending.filter(|pending| pending.next_offset <= run.base) {
                    return Ok(Some(pending));
                }
                if run.evidence > Evidence::EndsInCorruption {
                    return Ok(Some(run));
                }
                pending = Some(run);
            }
            from = run.last + 1;
        }
        Ok(pending)
    }

    /// The next header with possible offsets whose batch ends within the file.
    async fn next_header(&mut self, mut from: u64) -> Result<Option<(u64, BatchHeader)>, DiskError> {
        loop {
            let bytes = self.blocks.read(from, limits().offline_read_bytes / 4).await?;
            if bytes.len() < HEADER_LEN {
                return Ok(None);
            }
            for (position, window) in (from..).zip(bytes.windows(HEADER_LEN)) {
                if window[MAGIC_AT] == MAGIC as u8
                    && let Ok(header) = BatchHeader::parse(window)
                    && self.offsets.contains(&header.base_offset)
                    && position + header.total_len() as u64 <= self.blocks.len
                {
                    return Ok(Some((position, header)));
                }
            }
            from += (bytes.len() - HEADER_LEN + 1) as u64;
        }
    }

    async fn follow(&mut self, start: u64, first: BatchHeader, ends_batch: bool) -> Result<Run, DiskError> {
        let field_len = self.blocks.read(start.saturating_sub(5), start.min(5) as usize).await?;
        let (mut last, mut header) = (start, first);
        let evidence = loop {
            let end = last + header.total_len() as u64;
            if ends_batch || (last == start && self.is_indexed(last, &header)) {
                break Evidence::Confirmed;
            }
            if field_len.ends_with(&varint(end - start)) {
                break Evidence::None;
            }
            if self.is_indexed(last, &header) {
                break Evidence::Confirmed;
            }
            if end == self.blocks.len {
                break Evidence::ReachesEnd;
            }
            match self.blocks.header(end).await? {
                Some(next) if next.base_offset >= header.next_offset() => (last, header) = (end, next),
                _ if self.ends_in_corruption(start, last, &header).await? => {
                    break Evidence::EndsInCorruption;
                }
                _ => break Evidence::None,
            }
        };
        Ok(Run { start, base: first.base_offset, evidence, last, next_offset: header.next_offset() })
    }

    fn is_indexed(&self, position: u64, header: &BatchHeader) -> bool {
        let found = self.index.binary_search_by_key(&position, |entry| entry.position.into());
        found.is_ok_and(|at| self.index[at].offset == header.last_offset())
    }

    /// Whether the last batch of a run is corrupt, or is followed by the remains of a header.
    async fn ends_in_corruption(
        &mut self,
        start: u64,
        last: u64,
        header: &BatchHeader,
    ) -> Result<bool, DiskError> {
        let end = last + header.total_len() as u64;
        if end > self.blocks.len
            || self.blocks.crc(0, last + CRC_COVERS_FROM as u64..end).await? != header.crc
        {
            // A single header proves nothing.
            return Ok(last > start);
        }
        let next = self.blocks.read(end, HEADER_LEN).await?;
        Ok(end - start > EMBEDDED_BYTES_MAX
            || next.starts_with(&header.next_offset().0.to_be_bytes())
            || next.get(12..=MAGIC_AT) == Some(&header.to_bytes()[12..=MAGIC_AT])
            || next[..] == [0; HEADER_LEN])
    }
}

/// The length prefix of a record's field of `len` bytes.
fn varint(len: u64) -> Vec<u8> {
    let (mut rest, mut bytes) = (len << 1, Vec::new());
    while rest >= 0x80 {
        bytes.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    bytes.push(rest as u8);
    bytes
}

//! Yields the intact batches of a file, and the corrupt ranges between them.
//!
//! A batch's checksum covers neither its base offset, its length, its leader epoch nor its format version.
//! If only those are wrong, the walk derives them from the neighbouring batches and yields the batch.

use super::blocks::Blocks;
use super::files;
use super::resume::{Evidence, MAGIC_AT, Search};
use crate::epochs::LeaderEpochCache;
use crate::names;
use crate::offset_index::OffsetEntry;
use crate::old_format::ValueLength;
use bytes::Bytes;
use model::{LeaderEpoch, Offset};
use records::batch::{BatchError, BatchHeader, CRC_COVERS_FROM, HEADER_LEN, LENGTH_PREFIX_LEN, MAGIC};
use runtime::{Disk, DiskError, File};
use std::ops::Range;
use std::path::Path;

/// A part of a file.
#[derive(Clone, Debug)]
pub enum Item {
    /// A batch whose checksum is valid.
    Batch(Batch),
    /// Bytes that are no such batch.
    Corrupt(CorruptRange),
}

/// A batch whose checksum is valid.
#[derive(Clone, Debug)]
pub struct Batch {
    /// Its position in the file.
    pub position: u64,
    /// Its correct header.
    pub header: BatchHeader,
    /// The whole batch, with that header.
    pub bytes: Bytes,
    /// What is wrong with the stored copy, if anything.
    pub flaw: Option<String>,
}

/// The bytes between two intact batches, or after the last one.
#[derive(Clone, Debug)]
pub struct CorruptRange {
    /// The positions in the file.
    pub bytes: Range<u64>,
    /// The offset after the previous batch.
    pub from: Offset,
    /// The base offset of the next batch, if the file has one.
    pub to: Option<Offset>,
    /// The first defect.
    pub cause: String,
    /// Whether the file ends inside a batch, and nothing else is wrong.
    pub(super) is_incomplete: bool,
    /// Whether the range begins with a message in the format of Kafka before 0.11.
    pub(super) is_old_format: bool,
}

/// What the other files of a log say about a segment.
#[derive(Clone, Debug, Default)]
pub(super) struct Surroundings {
    /// The base offset of the next segment.
    pub(super) next_base: Option<Offset>,
    /// The recovery point. It was a log end offset, and `epochs` is complete below it.
    pub(super) recovery_point: Offset,
    pub(super) epochs: LeaderEpochCache,
    /// The epoch of the last batch before the segment.
    pub(super) epoch: Option<LeaderEpoch>,
    /// Whether the log is never compacted.
    pub(super) is_contiguous: bool,
}

/// A pass over a file of batches.
pub struct Walk<F> {
    blocks: Blocks<F>,
    around: Surroundings,
    index: Vec<OffsetEntry>,
    /// No batch ends beyond this offset.
    limit: Offset,
    position: u64,
    /// The offset after the last batch.
    pub(super) expected: Offset,
    /// The epoch of the last batch.
    pub(super) epoch: Option<LeaderEpoch>,
    /// Whether offsets have been missing.
    has_gaps: bool,
    /// Whether the last step has found corrupt bytes.
    follows_corruption: bool,
    /// The batch after the corrupt range that was yielded last.
    pending: Option<Batch>,
}

impl<F: File> Walk<F> {
    /// Walks a segment, a copy of one, or a metadata snapshot.
    pub async fn open<D: Disk<File = F>>(disk: &D, path: &Path) -> Result<Walk<F>, DiskError> {
        Walk::within(disk, path, Surroundings::default()).await
    }

    pub(super) async fn within<D: Disk<File = F>>(
        disk: &D,
        path: &Path,
        around: Surroundings,
    ) -> Result<Walk<F>, DiskError> {
        let base = files::segment_base(path);
        let mut index = Vec::new();
        if let Some(base) = base.filter(|_| path.extension().is_some_and(|it| it == "log")) {
            let path = names::segment_file(files::parent(path), base, names::OFFSET_INDEX);
            index = files::index_entries(disk, &path).await?.unwrap_or_default().0;
        }
        let addressable = base.map_or(i64::MAX, |base| base.0.saturating_add(1 << 31));
        Ok(Walk {
            blocks: Blocks::open(disk, path).await?,
            index,
            limit: around.next_base.map_or(Offset(addressable), |next| next.min(Offset(addressable))),
            position: 0,
            expected: base.unwrap_or(Offset::ZERO),
            epoch: around.epoch,
            has_gaps: false,
            follows_corruption: false,
            pending: None,
            around,
        })
    }

    /// The next part of the file. Batches that recovery has moved to the next segment are ignored.
    pub async fn next(&mut self) -> Result<Option<Item>, DiskError> {
        if let Some(batch) = self.pending.take() {
            return Ok(Some(Item::Batch(batch)));
        }
        let mut corrupt: Option<CorruptRange> = None;
        while self.position < self.blocks.len && self.expected < self.limit {
            match (self.step().await?, &mut corrupt) {
                (Item::Batch(batch), None) => return Ok(Some(Item::Batch(batch))),
                (Item::Batch(batch), Some(corrupt)) => {
                    corrupt.to = Some(batch.header.base_offset);
                    self.pending = Some(batch);
                    break;
                }
                (Item::Corrupt(range), None) => corrupt = Some(range),
                (Item::Corrupt(range), Some(corrupt)) => {
                    corrupt.bytes.end = range.bytes.end;
                    corrupt.is_incomplete = false;
                }
            }
        }
        Ok(corrupt.map(Item::Corrupt))
    }

    /// The offset after the corrupt batch at `position`, if its header continues the log at `from`.
    pub(super) async fn stated_end(
        &mut self,
        position: u64,
        from: Offset,
    ) -> Result<Option<Offset>, DiskError> {
        let header = self.blocks.header(position).await?.filter(|header| header.base_offset == from);
        // The checksum is wrong, so two fields have to agree.
        let agrees = |header: &BatchHeader| header.record_count - 1 == header.last_offset_delta;
        Ok(header.filter(agrees).map(|header| header.next_offset()))
    }

    async fn step(&mut self) -> Result<Item, DiskError> {
        let start = self.position;
        let stored = self.blocks.read(start, HEADER_LEN).await?;
        let (mut header, error) = match self.verify(start, &stored).await? {
            Ok(header) => (header, None),
            Err(error) => {
                self.position = self.end_of_corrupt(start, &stored).await?;
                match self.restore_header(start..self.position, &stored).await? {
                    Some(header) => (header, Some(error)),
                    None => return self.corrupt(start, error.to_string(), Some(error)).await,
                }
            }
        };
        self.position = start + header.total_len() as u64;
        if header.base_offset != self.expected
            || self.follows_corruption
            || Some(header.leader_epoch) != self.epoch
            || header.next_offset() > self.limit
        {
            let following = self.blocks.header(self.position).await?;
            let Some(base) = self.base_offset(&header, following.as_ref()) else {
                let cause =
                    format!("base offset {} does not fit between the other batches", header.base_offset);
                return self.corrupt(start, cause, error).await;
            };
            self.has_gaps |= base != self.expected;
            header.base_offset = base;
            let mut following_epoch = following.map(|it| it.leader_epoch);
            if let Some(lower) = following.filter(|it| it.leader_epoch < header.leader_epoch) {
                // One of the two epochs is wrong, and the batch after them tells which.
                let third = self.blocks.header(self.position + lower.total_len() as u64).await?;
                following_epoch = third.map(|it| it.leader_epoch).or(following_epoch);
            }
            header.leader_epoch = self.leader_epoch(&header, following_epoch);
        }
        (self.expected, self.epoch) = (header.next_offset(), Some(header.leader_epoch));
        self.follows_corruption = false;
        let mut bytes = self.blocks.read(start, header.total_len()).await?;
        let mut flaw = wrong_fields(&stored, &header.to_bytes());
        if flaw.is_some() {
            bytes = [&header.to_bytes(), bytes.get(HEADER_LEN..).unwrap_or_default()].concat().into();
        } else if self.blocks.has_unreadable(start..self.position) {
            flaw = Some("the device cannot read a block, which had only zeros".to_owned());
        }
        Ok(Item::Batch(Batch { position: start, header, bytes, flaw }))
    }

    async fn verify(
        &mut self,
        start: u64,
        stored: &[u8],
    ) -> Result<Result<BatchHeader, BatchError>, DiskError> {
        let header = match BatchHeader::parse(stored) {
            Ok(header) => header,
            Err(error) => return Ok(Err(error)),
        };
        let (needed, have) = (header.total_len(), (self.blocks.len - start) as usize);
        if needed > have {
            return Ok(Err(BatchError::Truncated { needed, have }));
        }
        let computed = self.blocks.crc(0, start + CRC_COVERS_FROM as u64..start + needed as u64).await?;
        let mismatch = BatchError::CrcMismatch { stored: header.crc, computed };
        Ok(if computed == header.crc { Ok(header) } else { Err(mismatch) })
    }

    /// The position at which the batch after the corrupt one at `start` begins, or the file's length.
    async fn end_of_corrupt(&mut self, start: u64, stored: &[u8]) -> Result<u64, DiskError> {
        let len = self.blocks.len;
        let Ok(mut head) = <[u8; HEADER_LEN]>::try_from(stored) else { return Ok(len) };
        head[MAGIC_AT] = MAGIC as u8;
        let is_plausible =
            |it: &BatchHeader| stored[MAGIC_AT] == MAGIC as u8 || it.base_offset == self.expected;
        let header = BatchHeader::parse(&head).ok().filter(is_plausible);
        let stated = header.map(|it| (len.min(start + it.total_len() as u64), it.next_offset()));
        if let Some((end, offset)) = stated
            && self.blocks.header(end).await?.is_some_and(|next| next.base_offset == offset)
        {
            return Ok(end);
        }
        let corrupt = (start, u32::from_be_bytes([head[17], head[18], head[19], head[20]]));
        let offsets = self.expected..self.limit;
        let mut search = Search { blocks: &mut self.blocks, index: &self.index, offsets };
        let mut run = search.next_run(corrupt, start + HEADER_LEN as u64).await?;
        // A run inside the stated length is the content of a record, unless that length is wrong.
        if let (Some(found), Some((end, offset))) = (run, stated)
            && found.start < end
            && found.evidence != Evidence::Confirmed
            && (found.evidence, found.base) != (Evidence::ReachesEnd, offset)
        {
            run = search.next_run(corrupt, end).await?;
        }
        Ok(run.map_or(len, |run| run.start))
    }

    /// The header of the batch that fills `range`, if the checksum confirms that.
    async fn restore_header(
        &mut self,
        range: Range<u64>,
        stored: &[u8],
    ) -> Result<Option<BatchHeader>, DiskError> {
        let length = i32::try_from((range.end - range.start).saturating_sub(LENGTH_PREFIX_LEN as u64));
        let (Ok(mut head), Ok(length)) = (<[u8; HEADER_LEN]>::try_from(stored), length) else {
            return Ok(None);
        };
        head[8..12].copy_from_slice(&length.to_be_bytes());
        head[MAGIC_AT] = MAGIC as u8;
        if head[0] != 0 {
            head[..8].fill(0);
        }
        let Ok(header) = BatchHeader::parse(&head) else { return Ok(None) };
        let computed = self.blocks.crc(0, range.start + CRC_COVERS_FROM as u64..range.end).await?;
        Ok((computed == header.crc).then_some(header))
    }

    /// The base offset of a batch that ends at the current position. `None` if it is wrong and unknown.
    fn base_offset(&self, header: &BatchHeader, following: Option<&BatchHeader>) -> Option<Offset> {
        let end_without_gap = self.expected.0.saturating_add(i64::from(header.last_offset_delta) + 1);
        let end_without_gap = Some(Offset(end_without_gap)).filter(|end| *end <= self.limit)?;
        let is_last = self.position == self.blocks.len;
        let end_of_file = self.around.next_base.unwrap_or(self.around.recovery_point);
        let next = following.map(|it| it.base_offset).or(is_last.then_some(end_of_file));
        let next = next.filter(|next| *next >= end_without_gap);
        if next == Some(end_without_gap) || (self.around.is_contiguous && !self.has_gaps) {
            return Some(self.expected);
        }
        // Zeros that end inside the field leave a lower offset, which may still be in order.
        if let Some(derived) = next.map(|next| next.0 - 1 - i64::from(header.last_offset_delta))
            && self.follows_corruption
            && (0..8).any(|bytes| header.base_offset.0 == derived % (1 << (8 * bytes)))
        {
            return Some(Offset(derived));
        }
        let limit = next.filter(|_| following.is_some()).map_or(self.limit, |next| next.min(self.limit));
        if header.base_offset >= self.expected && header.next_offset() <= limit {
            return Some(header.base_offset);
        }
        (next.is_none() && !self.has_gaps).then_some(self.expected)
    }

    /// The leader epoch of a batch, given that of the `following` one.
    fn leader_epoch(&self, header: &BatchHeader, following: Option<LeaderEpoch>) -> LeaderEpoch {
        let (stored, before) = (header.leader_epoch, self.epoch.unwrap_or(LeaderEpoch::UNKNOWN));
        let listed = self.around.epochs.at(header.base_offset).filter(|listed| *listed >= before);
        if Some(stored) == self.epoch || Some(stored) == listed || Some(stored) == following {
            return stored;
        }
        let after = following.filter(|after| *after >= before);
        let listed = listed.filter(|listed| {
            header.base_offset < self.around.recovery_point && after.is_none_or(|after| *listed <= after)
        });
        let is_out_of_order = stored < before || after.is_some_and(|after| after < stored);
        match is_out_of_order || listed == Some(after.unwrap_or(before)) {
            true => listed.or(self.epoch).or(after).unwrap_or(LeaderEpoch(0)),
            false => stored,
        }
    }

    async fn corrupt(
        &mut self,
        start: u64,
        cause: String,
        error: Option<BatchError>,
    ) -> Result<Item, DiskError> {
        (self.has_gaps, self.follows_corruption) = (true, true);
        let bytes = start..self.position;
        let head = self.blocks.read(start, HEADER_LEN).await?;
        let is_old_format = matches!(error, Some(BatchError::UnsupportedMagic(0 | 1)))
            && self.is_old_format(start, &head).await?;
        let cause = match error {
            _ if self.blocks.has_unreadable(bytes.clone()) => "the device cannot read a block".to_owned(),
            _ if head.iter().all(|byte| *byte == 0) => "zeros instead of a batch".to_owned(),
            Some(BatchError::UnsupportedMagic(_)) if !is_old_format => "invalid batch header".to_owned(),
            _ => cause,
        };
        let is_incomplete =
            matches!(error, Some(BatchError::Truncated { .. })) && bytes.end == self.blocks.len;
        let from = self.expected;
        Ok(Item::Corrupt(CorruptRange { bytes, from, to: None, cause, is_incomplete, is_old_format }))
    }

    /// Whether the lengths of a version 0 or 1 message, of its key and of its value agree.
    async fn is_old_format(&mut self, start: u64, head: &[u8]) -> Result<bool, DiskError> {
        let Some(value) = ValueLength::of(head) else { return Ok(false) };
        Ok(value.matches(&self.blocks.read(start + value.at, ValueLength::LEN).await?))
    }
}

/// Describes the fields in which a stored header differs from the correct one.
fn wrong_fields(stored: &[u8], correct: &[u8]) -> Option<String> {
    if stored[..=MAGIC_AT] == correct[..=MAGIC_AT] {
        return None;
    }
    let number = |bytes: &[u8]| {
        bytes[1..].iter().fold(i64::from(bytes[0] as i8), |number, byte| number << 8 | i64::from(*byte))
    };
    let fields =
        [("base offset", 0..8), ("length", 8..12), ("leader epoch", 12..16), ("format version", 16..17)];
    let wrong = fields.into_iter().filter_map(|(name, at)| {
        let (stored, correct) = (number(&stored[at.clone()]), number(&correct[at]));
        (stored != correct).then(|| format!("{name} {stored} instead of {correct}"))
    });
    Some(format!("the header has {}", wrong.collect::<Vec<_>>().join(", ")))
}

#[cfg(test)]
#[path = "walk_prop.rs"]
mod properties;

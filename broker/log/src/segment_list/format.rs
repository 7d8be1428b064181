//! The file of the segment list. It has the lines and the checksum of a checkpoint file.
//!
//! ```text
//! segment 0 4711 1048576 9a3c11f0/4711/7d02e6b4 00000000 intact
//! segment 4711 9000 1048102 - 5be0cd19 missing
//! aborted 9000 9350 1f83d9ab
//! ```
//!
//! A segment has its base offset, the next segment's base offset, its size, its [`Digest`] if that is known,
//! the checksum of its aborted transactions, and its known defect. The last line is optional, and has that
//! checksum for later offsets.
//!
//! | field | content |
//! |---|---|
//! | digest, first part | the CRC-32C of each batch's offset, length, leader epoch and CRC |
//! | digest, second part | the number of records |
//! | digest, third part | the first batch's CRC, which release 0.3.0 omits |
//! | checksum | the CRC-32C of the entries of the segment's transaction index |
//!
//! A log computes the digest as it appends. For a segment that another process has begun, it is `-` until the
//! scrub has verified the segment. The `aborted` line reaches from the last listed segment to the latest
//! producer snapshot.

use crate::AbortedTransactions;
use crate::checkpoint::{decode_lines, encode_checked_lines};
use crate::evidence::Defect;
use bytes::Bytes;
use model::Offset;
use records::batch::{BatchHeader, crc32c_append};
use std::ops::Range;

const INTACT: &str = "intact";

/// Identifies the batches of a segment. A batch's own checksum omits its offset, length and leader epoch, so
/// this one covers those fields and that checksum.
#[derive(Clone, Copy, Debug, Default, Eq)]
pub(crate) struct Digest {
    pub(crate) crc: u32,
    records: u32,
    /// The first batch's checksum, by which a read recognizes the file. Release 0.3.0 has not listed it.
    pub(crate) first: Option<u32>,
}

/// `crc` covers `first`.
impl PartialEq for Digest {
    fn eq(&self, other: &Digest) -> bool {
        (self.crc, self.records) == (other.crc, other.records)
    }
}

impl Digest {
    pub(crate) fn add(&mut self, header: &BatchHeader) {
        let mut fields = [0; 20];
        fields[..8].copy_from_slice(&header.base_offset.0.to_be_bytes());
        fields[8..12].copy_from_slice(&header.length.to_be_bytes());
        fields[12..16].copy_from_slice(&header.leader_epoch.0.to_be_bytes());
        fields[16..].copy_from_slice(&header.crc.to_be_bytes());
        self.crc = crc32c_append(self.crc, &fields);
        self.first.get_or_insert(header.crc);
        self.records = self.records.wrapping_add_signed(header.record_count);
    }

    /// Whether the batches have a record at each of these offsets.
    pub(crate) fn is_dense(self, offsets: Range<Offset>) -> bool {
        i64::from(self.records) == offsets.end.0 - offsets.start.0
    }
}

/// The checksum of the transactions that the markers at these offsets abort.
pub(crate) fn aborted_checksum(aborted: &AbortedTransactions, markers: &Range<Offset>) -> u32 {
    aborted.ended_from(markers.start).take_while(|it| it.marker < markers.end).fold(0, |crc, it| {
        let fields = [it.producer.0, it.first.0, it.marker.0, it.last_stable.0];
        crc32c_append(crc, fields.map(i64::to_be_bytes).as_flattened())
    })
}

/// A sealed segment that a log must have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ListEntry {
    pub(crate) base: Offset,
    /// The next segment's base offset.
    pub(crate) end: Offset,
    pub(crate) size: u64,
    pub(crate) digest: Option<Digest>,
    pub(crate) aborted: u32,
    pub(crate) defect: Option<Defect>,
}

/// The content of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SegmentList {
    /// Adjacent segments, in offset order.
    pub(crate) entries: Vec<ListEntry>,
    /// The offsets from the last entry to the latest producer snapshot, with the checksum of their aborted
    /// transactions. A start finds those after the snapshot in the batches.
    pub(crate) tail: Option<(Range<Offset>, u32)>,
}

enum Line {
    Segment(ListEntry),
    Aborted(Range<Offset>, u32),
}

impl SegmentList {
    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.tail.is_none()
    }

    /// The offset below which the log was fsynced, and at which a further segment began.
    pub(crate) fn end(&self) -> Option<Offset> {
        self.entries.last().map(|entry| entry.end)
    }

    /// The entry whose offsets include `offset`.
    pub(crate) fn covering(&self, offset: Offset) -> Option<&ListEntry> {
        self.entries.get(self.entries.partition_point(|it| it.end <= offset)).filter(|it| it.base <= offset)
    }

    /// Whether a segment that was written or verified as a whole is followed by the one at `next`. Any gap
    /// before that is then compaction's.
    pub(crate) fn explains_gap(&self, next: Offset) -> bool {
        self.covering(next.plus(-1)).is_some_and(|it| it.end == next && it.digest.is_some())
    }

    pub(crate) fn encode(&self) -> Bytes {
        let segments = self.entries.iter().map(|ListEntry { base, end, size, digest, aborted, defect }| {
            let digest = digest.map_or("-".to_owned(), |Digest { crc, records, first }| match first {
                Some(first) => format!("{crc:08x}/{records}/{first:08x}"),
                None => format!("{crc:08x}/{records}"),
            });
            let state = defect.map_or(INTACT, Defect::name);
            format!("segment {base} {end} {size} {digest} {aborted:08x} {state}")
        });
        let tail =
            self.tail.iter().map(|(Range { start, end }, crc)| format!("aborted {start} {end} {crc:08x}"));
        encode_checked_lines(Vec::from_iter(segments.chain(tail)).into_iter())
    }

    /// `None` unless `bytes` are exactly what `encode` writes, so the checksum is not optional.
    pub(crate) fn decode(bytes: &[u8]) -> Option<SegmentList> {
        let mut list = SegmentList::default();
        for line in decode_lines(str::from_utf8(bytes).ok()?, parse_line).ok()? {
            match line {
                Line::Segment(entry) => {
                    let is_adjacent =
                        entry.base < entry.end && list.end().is_none_or(|end| end == entry.base);
                    list.entries.push(is_adjacent.then_some(entry)?);
                }
                Line::Aborted(offsets, crc) => list.tail = Some((offsets, crc)),
            }
        }
        (!list.is_empty() && list.encode() == bytes).then_some(list)
    }
}

fn parse_line(words: &[&str]) -> Option<Line> {
    let offset = |word: &str| word.parse().ok().map(Offset);
    let crc = |word: &str| u32::from_str_radix(word, 16).ok();
    match *words {
        ["segment", base, end, size, digest, aborted, state] => Some(Line::Segment(ListEntry {
            base: offset(base)?,
            end: offset(end)?,
            size: size.parse().ok()?,
            digest: match digest.split_once('/') {
                Some((headers, rest)) => {
                    let (records, first) = rest.split_once('/').unwrap_or((rest, ""));
                    Some(Digest { crc: crc(headers)?, records: records.parse().ok()?, first: crc(first) })
                }
                None => None,
            },
            aborted: crc(aborted)?,
            defect: Defect::ALL.into_iter().find(|defect| defect.name() == state),
        })),
        ["aborted", start, end, aborted] => Some(Line::Aborted(offset(start)?..offset(end)?, crc(aborted)?)),
        _ => None,
    }
}

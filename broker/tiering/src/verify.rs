//! Verifies a segment while it is uploaded, so that one replica's damage does not become the only copy.
//!
//! The offset index and the time index are built from the verified batches. The local ones have no checksums.

use crate::indexes::{Abort, encode_aborts, encode_epochs};
use crate::segment::RemoteSegment;
use bytes::{BufMut, Bytes};
use model::limits::limits;
use model::{EpochStart, LeaderEpoch, Offset, Timestamp};
use records::batch::{BatchHeader, CRC_COVERS_FROM, HEADER_LEN, crc32c, crc32c_append};
use records::control::TransactionMarker;

/// A transaction marker has 78 bytes. Of a longer batch, only the header is kept.
const KEPT_BYTES_MAX: usize = 256;

/// What the log knows about a segment beside its batches.
#[derive(Clone, Debug)]
pub struct SegmentFacts {
    /// The transactions whose abort markers are in the segment, in that order.
    pub aborts: Vec<Abort>,
    /// The log's leader epochs up to the segment's end.
    pub epochs: Vec<EpochStart>,
    /// The producer snapshot at the segment's end.
    pub producers: Bytes,
    /// The log start offset in either tier.
    pub log_start: Offset,
}

/// What is stored with a segment's batches.
#[derive(Clone, Debug)]
pub struct VerifiedSegment {
    /// In the order of [`crate::IndexKind::ALL`].
    pub indexes: [Bytes; 5],
    pub(crate) chunk_checksums: Vec<u32>,
    pub(crate) log_start: Offset,
}

/// The local segment is corrupt, or differs from what the log knows about it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{problem} at position {position}")]
pub struct VerifyError {
    pub position: u32,
    pub problem: &'static str,
}

/// Checks a segment's bytes in pieces of any size. It keeps no batch in memory.
pub struct SegmentVerifier {
    segment: RemoteSegment,
    facts: SegmentFacts,
    /// The number of bytes so far.
    fed: usize,
    chunk_checksums: Vec<u32>,
    /// The position of the current batch, and its first bytes.
    position: u32,
    kept: Vec<u8>,
    /// Once the current batch's header is complete: the header, the CRC so far, and the bytes still to come.
    body: Option<(BatchHeader, u32, usize)>,
    next_offset: Offset,
    /// The number of `facts.aborts` whose markers were found.
    found_aborts: usize,
    indexes: Indexes,
}

#[derive(Default)]
struct Indexes {
    offsets: Vec<u8>,
    times: Vec<u8>,
    /// The position of the last entry.
    position: u32,
    /// The latest timestamp with its relative offset, and the latest one that has an entry.
    latest: Option<(Timestamp, u32)>,
    indexed: Option<Timestamp>,
}

impl SegmentVerifier {
    pub fn new(segment: RemoteSegment, facts: SegmentFacts) -> SegmentVerifier {
        let (chunk_checksums, kept, indexes) = Default::default();
        let next_offset = segment.start;
        SegmentVerifier {
            segment,
            facts,
            fed: 0,
            chunk_checksums,
            position: 0,
            kept,
            body: None,
            next_offset,
            found_aborts: 0,
            indexes,
        }
    }

    /// Checks the next bytes. After an error, the verifier must not be used again.
    pub fn feed(&mut self, mut bytes: &[u8]) -> Result<(), VerifyError> {
        self.require(self.fed + bytes.len() <= self.segment.bytes as usize, "the file is too long")?;
        self.add_to_checksums(bytes);
        while !bytes.is_empty() {
            let wanted =
                self.body.as_ref().map_or_else(|| HEADER_LEN - self.kept.len(), |(.., missing)| *missing);
            let piece;
            (piece, bytes) = bytes.split_at(wanted.min(bytes.len()));
            if self
                .body
                .as_ref()
                .is_none_or(|(header, ..)| header.is_control() && header.total_len() <= KEPT_BYTES_MAX)
            {
                self.kept.extend_from_slice(piece);
            }
            match &mut self.body {
                Some((_, crc, missing)) => {
                    (*crc, *missing) = (crc32c_append(*crc, piece), *missing - piece.len())
                }
                None if self.kept.len() < HEADER_LEN => {}
                None => {
                    let header =
                        BatchHeader::parse(&self.kept).map_err(|_| self.error("an invalid batch header"))?;
                    self.body = Some((
                        header,
                        crc32c(&self.kept[CRC_COVERS_FROM..]),
                        header.total_len() - HEADER_LEN,
                    ));
                }
            }
            if let Some((header, crc, _)) = self.body.take_if(|(.., missing)| *missing == 0) {
                self.end_batch(&header, crc)?;
            }
        }
        Ok(())
    }

    /// Checks that nothing is missing.
    pub fn finish(mut self) -> Result<VerifiedSegment, VerifyError> {
        self.require(self.position == self.segment.bytes, "the file ends early, or within a batch")?;
        self.require(self.found_aborts == self.facts.aborts.len(), "an aborted transaction has no marker")?;
        self.require(
            self.segment.may_have_aborts || self.found_aborts == 0,
            "the metadata omits aborted transactions",
        )?;
        self.indexes.add_time_entry();
        let (Indexes { offsets, times, .. }, facts) = (self.indexes, self.facts);
        let (epochs, aborts) = (encode_epochs(&facts.epochs), encode_aborts(&facts.aborts));
        let indexes = [offsets.into(), times.into(), facts.producers, epochs.into(), aborts.into()];
        Ok(VerifiedSegment { indexes, chunk_checksums: self.chunk_checksums, log_start: facts.log_start })
    }

    fn add_to_checksums(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let used = self.fed % limits().remote_chunk_bytes;
            let piece;
            (piece, bytes) = bytes.split_at(bytes.len().min(limits().remote_chunk_bytes - used));
            let before = self.chunk_checksums.pop_if(|_| used > 0).unwrap_or(0);
            self.chunk_checksums.push(crc32c_append(before, piece));
            self.fed += piece.len();
        }
    }

    /// The CRC covers neither the base offset nor the leader epoch, so they are checked against the log.
    fn end_batch(&mut self, header: &BatchHeader, crc: u32) -> Result<(), VerifyError> {
        self.require(crc == header.crc, "a batch with a wrong CRC")?;
        let (base, segment) = (header.base_offset, &self.segment);
        // A topic that was once compacted has gaps. Without any, a wrong offset overlaps a neighbour.
        let is_next = base >= self.next_offset;
        let fits = base < segment.end && i64::from(header.last_offset_delta) < segment.end.0 - base.0;
        self.require(is_next && fits, "a batch with wrong offsets")?;
        let epoch =
            segment.epoch_at(header.last_offset()).filter(|_| header.leader_epoch != LeaderEpoch::UNKNOWN);
        self.require(
            epoch.is_none_or(|epoch| epoch == header.leader_epoch),
            "a batch with a wrong leader epoch",
        )?;
        self.require(
            header.max_timestamp <= segment.max_timestamp,
            "a batch that is later than the segment's metadata",
        )?;
        let relative = i32::try_from(header.last_offset().0 - segment.start.0)
            .map_err(|_| self.error("too many offsets"))?;
        if let Some(abort) =
            self.facts.aborts.get(self.found_aborts).filter(|abort| abort.marker <= header.last_offset())
        {
            let marker = TransactionMarker::read(header, &Bytes::copy_from_slice(&self.kept));
            let is_its_marker = marker.is_some_and(|it| !it.committed && it.producer_id == abort.producer);
            self.require(is_its_marker && abort.marker == base, "an aborted transaction has no marker")?;
            self.found_aborts += 1;
        }
        self.indexes.add_batch(header.max_timestamp, relative.unsigned_abs(), self.position);
        self.next_offset = header.next_offset();
        self.position += header.total_len() as u32;
        self.kept.clear();
        Ok(())
    }

    fn require(&self, holds: bool, problem: &'static str) -> Result<(), VerifyError> {
        if holds { Ok(()) } else { Err(self.error(problem)) }
    }

    fn error(&self, problem: &'static str) -> VerifyError {
        VerifyError { position: self.position, problem }
    }
}

impl Indexes {
    fn add_batch(&mut self, timestamp: Timestamp, relative: u32, position: u32) {
        if timestamp > self.latest.map_or(Timestamp::NONE, |(latest, _)| latest) {
            self.latest = Some((timestamp, relative));
        }
        if position - self.position >= limits().remote_index_interval_bytes {
            self.offsets.put_u32(relative);
            self.offsets.put_u32(position);
            self.add_time_entry();
            self.position = position;
        }
    }

    fn add_time_entry(&mut self) {
        if let Some((timestamp, relative)) = self.latest.filter(|(latest, _)| Some(*latest) > self.indexed) {
            self.times.put_i64(timestamp.0);
            self.times.put_u32(relative);
            self.indexed = Some(timestamp);
        }
    }
}

#[cfg(test)]
#[path = "verify_prop.rs"]
mod properties;

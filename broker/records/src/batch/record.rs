//! Decodes the records of a batch, for clients, tools, compaction and the metadata log. Produce validation,
//! retention and timestamp lookups need no keys or values, and use `scanner`.
//!
//! ```text
//! length varint | attributes i8 | timestamp delta varlong | offset delta varint | key | value
//! | header count varint | { header key | header value }*
//! ```
//!
//! Keys and values are a varint length and that many bytes, -1 for null. A decoded record holds slices of the
//! batch (or of its decompressed form): nothing is copied.

use super::{BatchError, BatchHeader, HEADER_LEN, RecordProblem, TimestampType};
use crate::compression::{self, Framing};
use crate::varint::{self, VarintError};
use bytes::Bytes;
use model::{Offset, Timestamp};

/// The most bytes that a batch may have after decompression. A leader rejects a larger batch.
pub const DECOMPRESSED_BYTES_MAX: usize = 256 * 1024 * 1024;

/// One record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Its offset in the partition.
    pub offset: Offset,
    /// Milliseconds since the epoch, or -1.
    pub timestamp: Timestamp,
    /// Its key; `None` is Kafka's null, unlike the empty key.
    pub key: Option<Bytes>,
    /// Its value; `None` is a tombstone.
    pub value: Option<Bytes>,
    /// Its headers, in order, keys possibly repeated.
    pub headers: Vec<Header>,
}

/// One header of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    /// Its key. The protocol specifies UTF-8, but brokers do not validate it, so it is kept as bytes.
    pub key: Bytes,
    /// Its value.
    pub value: Option<Bytes>,
}

/// The most headers of one record. Decoding turns two bytes into more than sixty, so a leader rejects a
/// record with more.
pub(super) const HEADERS_MAX: usize = 1 << 16;

/// Reads the records of one whole batch, decompressing them to at most [`DECOMPRESSED_BYTES_MAX`] bytes.
///
/// The CRC is not checked here. The first error ends the iteration.
pub fn records(batch: &Bytes) -> Records {
    records_capped(batch, DECOMPRESSED_BYTES_MAX)
}

/// As [`records`], decompressing to at most `cap_bytes`.
pub fn records_capped(batch: &Bytes, cap_bytes: usize) -> Records {
    match open(batch, cap_bytes) {
        Ok((header, body, framing)) => Records { state: State::Reading(Reading::new(header, body)), framing },
        Err(error) => Records { state: State::Failed(error), framing: Framing::Standard },
    }
}

/// The records of a batch, see [`records`]. A clone reads them again without decompressing them again.
#[derive(Clone, Debug)]
pub struct Records {
    state: State,
    framing: Framing,
}

impl Records {
    /// The framing of the compressed payload, if it could be decompressed.
    pub fn framing(&self) -> Framing {
        self.framing
    }
}

#[derive(Clone, Debug)]
enum State {
    Reading(Reading),
    /// An error that the iterator has not returned yet.
    Failed(BatchError),
    Done,
}

#[derive(Clone, Debug)]
struct Reading {
    header: BatchHeader,
    /// The records, decompressed.
    body: Bytes,
    /// Bytes of `body` that have been read.
    at: usize,
    /// Records that have been read.
    index: u32,
    /// Offset delta of the record before, -1 at first.
    last_delta: i32,
}

impl Iterator for Records {
    type Item = Result<Record, BatchError>;

    fn next(&mut self) -> Option<Result<Record, BatchError>> {
        let item = match &mut self.state {
            State::Reading(reading) => reading.next().transpose(),
            State::Failed(error) => Some(Err(*error)),
            State::Done => None,
        };
        if !matches!(item, Some(Ok(_))) {
            self.state = State::Done;
        }
        item
    }
}

impl std::iter::FusedIterator for Records {}

pub(super) fn open(batch: &Bytes, cap_bytes: usize) -> Result<(BatchHeader, Bytes, Framing), BatchError> {
    let header = BatchHeader::parse(batch)?;
    let (needed, have) = (header.total_len(), batch.len());
    if have < needed {
        return Err(BatchError::Truncated { needed, have });
    }
    if have > needed {
        return Err(BatchError::TrailingBytes { extra: have - needed });
    }
    if header.record_count == 0 && have == HEADER_LEN {
        // Compaction leaves such headers, which keep the codec of the removed records.
        return Ok((header, Bytes::new(), Framing::Standard));
    }
    let (body, framing) =
        compression::decompress_framed(header.compression(), &batch.slice(HEADER_LEN..), cap_bytes)
            .map_err(BatchError::Compression)?;
    Ok((header, body, framing))
}

impl Reading {
    fn new(header: BatchHeader, body: Bytes) -> Reading {
        Reading { header, body, at: 0, index: 0, last_delta: -1 }
    }

    fn next(&mut self) -> Result<Option<Record>, BatchError> {
        if i64::from(self.index) == i64::from(self.header.record_count) {
            return match self.body.len() - self.at {
                0 => Ok(None),
                extra => Err(BatchError::BytesAfterRecords { extra }),
            };
        }
        let index = self.index;
        let record = self.read().map_err(|problem| BatchError::Record { index, problem })?;
        self.index += 1;
        Ok(Some(record))
    }

    fn read(&mut self) -> Result<Record, RecordProblem> {
        let mut rest = &self.body[self.at..];
        let raw = RawRecord::read::<LENIENT>(&mut rest)?;
        let delta = raw.offset_delta;
        if delta <= self.last_delta || delta > self.header.last_offset_delta {
            return Err(RecordProblem::Offset);
        }
        let record = Record {
            offset: self.header.base_offset.plus(i64::from(delta)),
            timestamp: raw.timestamp(&self.header)?,
            key: raw.key.map(|key| self.body.slice_ref(key)),
            value: raw.value.map(|value| self.body.slice_ref(value)),
            headers: self.headers(&raw)?,
        };
        self.at = self.body.len() - rest.len();
        self.last_delta = delta;
        Ok(record)
    }

    fn headers(&self, raw: &RawRecord<'_>) -> Result<Vec<Header>, RecordProblem> {
        if raw.header_count > HEADERS_MAX {
            return Err(RecordProblem::Headers);
        }
        // The count was checked against the available bytes, at least two per header.
        let mut headers = Vec::with_capacity(raw.header_count);
        let mut rest = raw.headers;
        for _ in 0..raw.header_count {
            let key = bytes_field::<LENIENT>(&mut rest)?.ok_or(RecordProblem::Headers)?;
            let value = bytes_field::<LENIENT>(&mut rest)?;
            headers.push(Header {
                key: self.body.slice_ref(key),
                value: value.map(|value| self.body.slice_ref(value)),
            });
        }
        if rest.is_empty() { Ok(headers) } else { Err(RecordProblem::Length) }
    }
}

/// A record as slices, before anything is allocated for it.
#[derive(Debug)]
pub(super) struct RawRecord<'a> {
    pub(super) timestamp_delta: i64,
    pub(super) offset_delta: i32,
    pub(super) key: Option<&'a [u8]>,
    pub(super) value: Option<&'a [u8]>,
    /// The number of headers, at most half the length of `headers`.
    pub(super) header_count: usize,
    pub(super) headers: &'a [u8],
}

impl<'a> RawRecord<'a> {
    /// Reads one record and advances `input` past it. The headers are left for later.
    #[inline]
    pub(super) fn read<const NULL_MIN: i32>(input: &mut &'a [u8]) -> Result<RawRecord<'a>, RecordProblem> {
        let length = varint::read_i32(input).map_err(|error| match error {
            VarintError::Truncated => RecordProblem::Truncated,
            VarintError::Overflow => RecordProblem::Varint,
        })?;
        let length = usize::try_from(length).map_err(|_| RecordProblem::Length)?;
        let (mut record, after) = input.split_at_checked(length).ok_or(RecordProblem::Truncated)?;
        let (_attributes, rest) = record.split_first().ok_or(RecordProblem::Length)?;
        record = rest;
        let timestamp_delta = varint::read_i64(&mut record).map_err(varint_problem)?;
        let offset_delta = varint::read_i32(&mut record).map_err(varint_problem)?;
        let key = bytes_field::<NULL_MIN>(&mut record)?;
        let value = bytes_field::<NULL_MIN>(&mut record)?;
        let header_count = varint::read_i32(&mut record).map_err(varint_problem)?;
        let header_count = usize::try_from(header_count).map_err(|_| RecordProblem::Headers)?;
        if header_count > record.len() / 2 {
            return Err(RecordProblem::Headers);
        }
        *input = after;
        Ok(RawRecord { timestamp_delta, offset_delta, key, value, header_count, headers: record })
    }

    /// The record's timestamp within a batch with this header.
    #[inline]
    pub(super) fn timestamp(&self, header: &BatchHeader) -> Result<Timestamp, RecordProblem> {
        RawRecord::timestamp_at(self.timestamp_delta, header)
    }

    /// The timestamp that a record's delta means within a batch with this header.
    #[inline]
    pub(super) fn timestamp_at(delta: i64, header: &BatchHeader) -> Result<Timestamp, RecordProblem> {
        match header.timestamp_type() {
            TimestampType::LogAppendTime => Ok(header.max_timestamp),
            TimestampType::CreateTime => {
                header.base_timestamp.0.checked_add(delta).map(Timestamp).ok_or(RecordProblem::Timestamp)
            }
        }
    }

    /// Validates the headers without storing them.
    #[inline]
    pub(super) fn check_headers(&self) -> Result<(), RecordProblem> {
        if self.header_count > HEADERS_MAX {
            return Err(RecordProblem::Headers);
        }
        let mut rest = self.headers;
        for _ in 0..self.header_count {
            bytes_field::<LENIENT>(&mut rest)?.ok_or(RecordProblem::Headers)?;
            bytes_field::<STRICT>(&mut rest)?;
        }
        if rest.is_empty() { Ok(()) } else { Err(RecordProblem::Length) }
    }
}

/// Any negative length means null, as in the Java client. For reading stored records.
pub(super) const LENIENT: i32 = i32::MIN;
/// Only the length -1 means null: librdkafka cannot read past a lower one. For validation.
pub(super) const STRICT: i32 = -1;

/// A varint length and that many bytes. A length from `NULL_MIN` to -1 means null.
#[inline]
pub(super) fn bytes_field<'a, const NULL_MIN: i32>(
    input: &mut &'a [u8],
) -> Result<Option<&'a [u8]>, RecordProblem> {
    let length = varint::read_i32(input).map_err(varint_problem)?;
    let Ok(length) = usize::try_from(length) else {
        return if length < NULL_MIN { Err(RecordProblem::Length) } else { Ok(None) };
    };
    let (bytes, rest) = input.split_at_checked(length).ok_or(RecordProblem::Length)?;
    *input = rest;
    Ok(Some(bytes))
}

/// Within a record, running out of bytes means that its length is wrong.
pub(super) fn varint_problem(error: VarintError) -> RecordProblem {
    match error {
        VarintError::Truncated => RecordProblem::Length,
        VarintError::Overflow => RecordProblem::Varint,
    }
}

//! Streams over the records of a batch in bounded memory, checks the structure of each, and reports a summary
//! of it.
//!
//! A record that lies within one decompressed chunk is parsed as a slice. One that crosses chunks is read
//! field by field. The scan can pause inside such a record, so that a huge record does not keep a thread from
//! other work.

use super::record::{HEADERS_MAX, RawRecord, STRICT, varint_problem};
use super::{BatchError, BatchHeader, HEADER_LEN, RecordProblem};
use crate::compression::{DecodeLimits, Decoder, Framing};
use crate::varint::{self, VARINT_BYTES_MAX, VARLONG_BYTES_MAX, VarintError};
use model::Timestamp;
use std::ops::ControlFlow;

/// The summary that a [`Scanner`] reports for one record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordSummary {
    /// Its position in the batch, from 0.
    pub index: u32,
    /// Its offset delta as written. The scanner does not check it.
    pub offset_delta: i32,
    /// Its timestamp as a consumer sees it.
    pub timestamp: Timestamp,
    /// Whether its key is not null.
    pub has_key: bool,
}

/// The reason why [`Scanner::scan`] returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// It read the requested number of bytes. Call it again.
    Paused,
    /// The visitor stopped it.
    Stopped,
    /// The payload holds exactly the records that the header declares, and all were visited.
    Finished,
}

/// A scan of one batch. It does not check the CRC.
pub struct Scanner<'a> {
    header: BatchHeader,
    decoder: Decoder<'a>,
    /// Index of the next record to report.
    index: u32,
    partial: Option<Partial>,
    /// The highest length field of the records that the scan has started.
    pub(super) longest_record: usize,
}

/// A record that is being read field by field.
#[derive(Clone, Copy)]
struct Partial {
    summary: RecordSummary,
    /// The decoder's position at the end of the record.
    end: usize,
    /// Bytes of a key or value to skip before the next field.
    skip: usize,
    next: Field,
}

/// The next length or count in a record. The header fields carry the number of headers left.
#[derive(Clone, Copy)]
enum Field {
    Key,
    Value,
    HeaderCount,
    HeaderKey(u32),
    HeaderValue(u32),
}

/// The fields of a record before its key.
pub(super) struct Prefix {
    length: usize,
    pub(super) attributes: u8,
    pub(super) timestamp_delta: i64,
    pub(super) offset_delta: i32,
    /// Bytes of the record after these fields.
    pub(super) rest_len: usize,
}

impl<'a> Scanner<'a> {
    /// Scans the records of the whole `batch`. `header` is used in place of the batch's own.
    pub fn new(
        header: BatchHeader,
        batch: &'a [u8],
        limits: DecodeLimits,
    ) -> Result<Scanner<'a>, BatchError> {
        assert_eq!(batch.len(), header.total_len(), "the header's length does not match the batch");
        let payload = &batch[HEADER_LEN..];
        // Kafka's cleaner may leave a header without a payload, and with the codec of the removed records.
        let codec = if payload.is_empty() { super::Compression::None } else { header.compression() };
        let decoder = Decoder::new(codec, payload, limits).map_err(BatchError::Compression)?;
        Ok(Scanner { header, decoder, index: 0, partial: None, longest_record: 0 })
    }

    /// Decompressed bytes scanned so far.
    pub fn read_bytes(&self) -> usize {
        self.decoder.consumed()
    }

    /// The framing of the payload. It is final once the scan has finished.
    pub fn framing(&self) -> Framing {
        self.decoder.framing()
    }

    /// Calls `visit` for each further record, and pauses after about `bytes` decompressed bytes. An error
    /// ends the scan.
    pub fn scan(
        &mut self,
        bytes: usize,
        mut visit: impl FnMut(RecordSummary) -> ControlFlow<()>,
    ) -> Result<Progress, BatchError> {
        let pause_at = self.decoder.consumed().saturating_add(bytes);
        let count = self.header.record_count as u32;
        while self.index < count {
            if self.decoder.consumed() >= pause_at {
                return Ok(Progress::Paused);
            }
            let flow = match self.partial.take() {
                Some(partial) => self.resume(partial)?.map_or(ControlFlow::Continue(()), &mut visit),
                None => self.scan_chunk(pause_at, &mut visit)?,
            };
            if flow.is_break() {
                return Ok(Progress::Stopped);
            }
        }
        match self.decoder.fill().map_err(BatchError::Compression)? {
            [] => Ok(Progress::Finished),
            extra => Err(BatchError::BytesAfterRecords { extra: extra.len() }),
        }
    }

    /// Visits the records that lie wholly in the current chunk, and starts on the one that does not.
    fn scan_chunk(
        &mut self,
        pause_at: usize,
        visit: &mut impl FnMut(RecordSummary) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>, BatchError> {
        let (header, bytes) = (self.header, pause_at - self.decoder.consumed());
        let chunk = self.decoder.fill().map_err(BatchError::Compression)?;
        let (mut rest, mut index) = (chunk, self.index);
        let (mut flow, mut crosses) = (ControlFlow::Continue(()), false);
        while index < header.record_count as u32 && chunk.len() - rest.len() < bytes && flow.is_continue() {
            let mut after = rest;
            let length = varint::read_i32(&mut { rest }).unwrap_or(0);
            match summarize(&header, &mut after, index) {
                Ok(summary) => flow = visit(summary),
                Err(RecordProblem::Truncated) => {
                    crosses = true;
                    break;
                }
                Err(problem) => return Err(BatchError::Record { index, problem }),
            }
            self.longest_record = self.longest_record.max(length as usize);
            (rest, index) = (after, index + 1);
        }
        let read = chunk.len() - rest.len();
        self.decoder.consume(read);
        self.index = index;
        if crosses {
            self.partial = Some(self.begin()?);
        }
        Ok(flow)
    }

    fn begin(&mut self) -> Result<Partial, BatchError> {
        let index = self.index;
        let prefix = Prefix::read(&mut self.decoder, index)?;
        self.longest_record = self.longest_record.max(prefix.length);
        let timestamp = RawRecord::timestamp_at(prefix.timestamp_delta, &self.header)
            .map_err(|problem| BatchError::Record { index, problem })?;
        let summary = RecordSummary { index, offset_delta: prefix.offset_delta, timestamp, has_key: false };
        Ok(Partial { summary, end: self.decoder.consumed() + prefix.rest_len, skip: 0, next: Field::Key })
    }

    /// Skips up to one chunk, or reads one field. Returns the summary at the end of the record.
    fn resume(&mut self, mut partial: Partial) -> Result<Option<RecordSummary>, BatchError> {
        let index = self.index;
        let malformed = |problem| BatchError::Record { index, problem };
        if partial.skip > 0 {
            let len = next_bytes(&mut self.decoder, index)?.len().min(partial.skip);
            self.decoder.consume(len);
            self.partial = Some(Partial { skip: partial.skip - len, ..partial });
            return Ok(None);
        }
        let is_at_end = self.decoder.consumed() == partial.end;
        match partial.next {
            Field::HeaderKey(0) if is_at_end => {
                self.index += 1;
                return Ok(Some(partial.summary));
            }
            Field::HeaderKey(0) => return Err(malformed(RecordProblem::Length)),
            _ => {}
        }
        let number = read_varint(&mut self.decoder, index, VARINT_BYTES_MAX, varint::read_i32)?;
        (partial.next, partial.skip) = match (partial.next, usize::try_from(number)) {
            (Field::HeaderCount | Field::HeaderKey(_), Err(_)) => {
                return Err(malformed(RecordProblem::Headers));
            }
            (_, Err(_)) if number < STRICT => return Err(malformed(RecordProblem::Length)),
            (Field::Key, len) => {
                partial.summary.has_key = len.is_ok();
                (Field::Value, len.unwrap_or(0))
            }
            (Field::Value, len) => (Field::HeaderCount, len.unwrap_or(0)),
            (Field::HeaderCount, Ok(count)) if count > HEADERS_MAX => {
                return Err(malformed(RecordProblem::Headers));
            }
            (Field::HeaderCount, Ok(_)) => (Field::HeaderKey(number as u32), 0),
            (Field::HeaderKey(left), Ok(len)) => (Field::HeaderValue(left), len),
            (Field::HeaderValue(left), len) => (Field::HeaderKey(left - 1), len.unwrap_or(0)),
        };
        if self.decoder.consumed() + partial.skip > partial.end {
            return Err(malformed(RecordProblem::Length));
        }
        self.partial = Some(partial);
        Ok(None)
    }
}

/// Parses the record at the start of `input`. Nearly every produced record passes through here.
#[inline(always)]
fn summarize(header: &BatchHeader, input: &mut &[u8], index: u32) -> Result<RecordSummary, RecordProblem> {
    let record = RawRecord::read::<STRICT>(input)?;
    record.check_headers()?;
    let timestamp = record.timestamp(header)?;
    Ok(RecordSummary { index, offset_delta: record.offset_delta, timestamp, has_key: record.key.is_some() })
}

impl Prefix {
    /// Reads the start of the record at `index`.
    pub(super) fn read(decoder: &mut Decoder<'_>, index: u32) -> Result<Prefix, BatchError> {
        let wrong_length = BatchError::Record { index, problem: RecordProblem::Length };
        let length = read_varint(decoder, index, VARINT_BYTES_MAX, varint::read_i32)?;
        let length = usize::try_from(length).map_err(|_| wrong_length)?;
        decoder.check_limit(length).map_err(BatchError::Compression)?;
        let end = decoder.consumed() + length;
        let attributes = read_byte(decoder, index)?;
        let timestamp_delta = read_varint(decoder, index, VARLONG_BYTES_MAX, varint::read_i64)?;
        let offset_delta = read_varint(decoder, index, VARINT_BYTES_MAX, varint::read_i32)?;
        let rest_len = end.checked_sub(decoder.consumed()).ok_or(wrong_length)?;
        Ok(Prefix { length, attributes, timestamp_delta, offset_delta, rest_len })
    }
}

/// At least one further byte of the record at `index`.
pub(super) fn next_bytes<'d>(decoder: &'d mut Decoder<'_>, index: u32) -> Result<&'d [u8], BatchError> {
    match decoder.fill().map_err(BatchError::Compression)? {
        [] => Err(BatchError::Record { index, problem: RecordProblem::Truncated }),
        bytes => Ok(bytes),
    }
}

fn read_byte(decoder: &mut Decoder<'_>, index: u32) -> Result<u8, BatchError> {
    let byte = next_bytes(decoder, index)?[0];
    decoder.consume(1);
    Ok(byte)
}

/// Reads a varint of at most `len_max` bytes, which may cross chunks.
fn read_varint<T>(
    decoder: &mut Decoder<'_>,
    index: u32,
    len_max: usize,
    parse: impl Fn(&mut &[u8]) -> Result<T, VarintError>,
) -> Result<T, BatchError> {
    let mut bytes = [0; VARLONG_BYTES_MAX];
    let mut len = 0;
    while len == 0 || (len < len_max && bytes[len - 1] >= 0x80) {
        bytes[len] = read_byte(decoder, index)?;
        len += 1;
    }
    parse(&mut &bytes[..len]).map_err(|error| BatchError::Record { index, problem: varint_problem(error) })
}

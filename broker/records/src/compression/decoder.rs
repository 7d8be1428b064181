//! Streaming decompression of one batch's payload, chunk by chunk, within [`DecodeLimits`].

use super::{CompressionError, DecodeLimits, Framing, gzip, lz4, snappy, zstd};
use crate::batch::Compression;
use std::cell::Cell;

/// Bytes of a chunk where the format does not dictate a size. A chunk stays in the CPU cache until it is
/// parsed.
pub(super) const CHUNK_LEN: usize = 64 << 10;

/// The most memory of a buffer or of a zstd context that a thread keeps for its next batch.
pub(super) const SPARE_BYTES_MAX: usize = 4 << 20;

thread_local! {
    /// The output buffer of this thread's last decoder. Allocating and zeroing a new one costs more than
    /// decompressing a small batch. Its old contents are never read.
    static SPARE: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// The input violates the codec's format.
#[derive(Debug)]
pub(super) struct Malformed;

/// Returns the first `len` bytes of `buffer`, and grows it first if needed.
pub(super) fn reserve(buffer: &mut Vec<u8>, len: usize) -> &mut [u8] {
    if buffer.len() < len {
        *buffer = vec![0; len];
    }
    &mut buffer[..len]
}

/// A buffered reader over the decompressed payload.
pub(crate) struct Decoder<'a> {
    codec: Compression,
    reader: Reader<'a>,
    limit: usize,
    /// Holds the current chunk of a compressed payload.
    buffer: Vec<u8>,
    /// The unconsumed part of the current chunk.
    start: usize,
    end: usize,
    /// Bytes of all chunks so far, including the current one.
    decompressed: usize,
}

enum Reader<'a> {
    /// The input is the only chunk.
    None(&'a [u8]),
    Gzip(gzip::Reader<'a>),
    Snappy(snappy::Reader<'a>),
    Lz4(lz4::Reader<'a>),
    Zstd(zstd::Reader<'a>),
}

impl<'a> Decoder<'a> {
    /// Reads the framing, and fails before it allocates if the payload needs more memory than `limits`
    /// allows. The limits do not apply to an uncompressed payload.
    pub(crate) fn new(
        codec: Compression,
        input: &'a [u8],
        limits: DecodeLimits,
    ) -> Result<Decoder<'a>, CompressionError> {
        let malformed = |Malformed| CompressionError::Malformed(codec);
        let reader = match codec {
            Compression::None => {
                let (reader, end) = (Reader::None(input), input.len());
                let buffer = Vec::new();
                return Ok(Decoder {
                    codec,
                    reader,
                    limit: usize::MAX,
                    buffer,
                    start: 0,
                    end,
                    decompressed: end,
                });
            }
            Compression::Gzip => Reader::Gzip(gzip::Reader::new(input)),
            Compression::Snappy => Reader::Snappy(snappy::Reader::new(input).map_err(malformed)?),
            Compression::Lz4 => Reader::Lz4(lz4::Reader::new(input).map_err(malformed)?),
            Compression::Zstd => Reader::Zstd(zstd::Reader::new(input).map_err(malformed)?),
        };
        let limit = limits.decompressed_bytes;
        let memory = match &reader {
            Reader::None(_) => 0,
            Reader::Gzip(_) => gzip::MEMORY_BYTES,
            Reader::Snappy(reader) => reader.memory_bytes(),
            Reader::Lz4(reader) => reader.memory_bytes(),
            Reader::Zstd(reader) => reader.memory_bytes(limit),
        };
        if memory > limits.memory_bytes {
            return Err(CompressionError::TooLarge { cap_bytes: limit });
        }
        Ok(Decoder { codec, reader, limit, buffer: SPARE.take(), start: 0, end: 0, decompressed: 0 })
    }

    /// The unconsumed bytes of the current chunk, or the next chunk if there are none. Empty at the end of
    /// the payload.
    #[inline]
    pub(crate) fn fill(&mut self) -> Result<&[u8], CompressionError> {
        if self.start == self.end {
            self.next_chunk()?;
        }
        let chunk = match self.reader {
            Reader::None(input) => input,
            _ => &self.buffer,
        };
        Ok(&chunk[self.start..self.end])
    }

    /// Marks `len` bytes that [`Decoder::fill`] returned as read.
    #[inline]
    pub(crate) fn consume(&mut self, len: usize) {
        assert!(len <= self.end - self.start, "consumed more than the chunk holds");
        self.start += len;
    }

    /// Decompressed bytes consumed so far.
    pub(crate) fn consumed(&self) -> usize {
        self.decompressed - (self.end - self.start)
    }

    /// Fails if `len` more bytes would exceed the limit, which saves decompressing them.
    pub(crate) fn check_limit(&self, len: usize) -> Result<(), CompressionError> {
        if self.consumed().saturating_add(len) > self.limit {
            return Err(CompressionError::TooLarge { cap_bytes: self.limit });
        }
        Ok(())
    }

    /// The framing. It is final once [`Decoder::fill`] has reached the end.
    pub(crate) fn framing(&self) -> Framing {
        match &self.reader {
            Reader::None(_) | Reader::Zstd(_) => Framing::Standard,
            Reader::Gzip(reader) => reader.framing(),
            Reader::Snappy(reader) => reader.framing(),
            Reader::Lz4(reader) => reader.framing(),
        }
    }

    fn next_chunk(&mut self) -> Result<(), CompressionError> {
        loop {
            let read = match &mut self.reader {
                Reader::None(_) => Ok(None),
                Reader::Gzip(reader) => reader.read(&mut self.buffer),
                Reader::Snappy(reader) => reader.read(&mut self.buffer),
                Reader::Lz4(reader) => reader.read(&mut self.buffer),
                Reader::Zstd(reader) => reader.read(&mut self.buffer),
            };
            match read.map_err(|Malformed| CompressionError::Malformed(self.codec))? {
                None => return Ok(()),
                Some(0) => {}
                Some(len) => {
                    self.check_limit(len)?;
                    (self.start, self.end) = (0, len);
                    self.decompressed += len;
                    return Ok(());
                }
            }
        }
    }
}

impl Drop for Decoder<'_> {
    fn drop(&mut self) {
        if (1..=SPARE_BYTES_MAX).contains(&self.buffer.len()) {
            SPARE.set(std::mem::take(&mut self.buffer));
        }
    }
}

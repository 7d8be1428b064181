//! Kafka's four compression codecs.
//!
//! A few bytes may decompress to gigabytes, so every decoder works within [`DecodeLimits`]. It also reports
//! the [`Framing`] that it found, because the Java client and librdkafka accept different variants of each
//! format.

mod decoder;
mod encoder;
mod gzip;
mod lz4;
mod snappy;
mod zstd;

use crate::batch::Compression;
use bytes::Bytes;
pub(crate) use decoder::Decoder;
pub(crate) use encoder::Encoder;

/// Limits for decompressing one batch. Exceeding either is [`CompressionError::TooLarge`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DecodeLimits {
    /// Bytes that the decoder may hold: an LZ4 or snappy block, or the used part of a zstd window.
    pub memory_bytes: usize,
    /// Bytes that the records may have after decompression.
    pub decompressed_bytes: usize,
}

impl DecodeLimits {
    /// Limits under which every payload of at most `bytes` decompressed bytes can be read.
    pub const fn up_to(bytes: usize) -> DecodeLimits {
        // The decoders' own buffers, of which LZ4's largest block is the longest.
        DecodeLimits { memory_bytes: bytes.saturating_add(5 << 20), decompressed_bytes: bytes }
    }
}

/// Which stock consumers can read a compressed payload. A later variant is worse than an earlier one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Framing {
    /// Every consumer reads it.
    Standard,
    /// One gzip member with trailing bytes, which the Java client and librdkafka both ignore.
    Padded,
    /// Java reads it, so Apache Kafka accepts it, but librdkafka fails or misses records: several gzip
    /// members, for example.
    JavaOnly,
    /// Java cannot read it, so Apache Kafka rejects it: linked LZ4 blocks, for example.
    NotJava,
}

/// A decompression error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CompressionError {
    /// The data violates the codec's format.
    #[error("malformed {} data", .0.name())]
    Malformed(Compression),
    /// The decompressed data exceeds `cap_bytes`.
    #[error("more than {cap_bytes} bytes decompressed")]
    TooLarge {
        /// The limit in bytes.
        cap_bytes: usize,
    },
}

/// Decompresses `input`, to at most `cap_bytes` bytes. Without compression the input itself is returned,
/// uncapped.
pub fn decompress(codec: Compression, input: &Bytes, cap_bytes: usize) -> Result<Bytes, CompressionError> {
    decompress_framed(codec, input, cap_bytes).map(|(output, _)| output)
}

/// As [`decompress`], and also returns the framing.
pub(crate) fn decompress_framed(
    codec: Compression,
    input: &Bytes,
    cap_bytes: usize,
) -> Result<(Bytes, Framing), CompressionError> {
    if codec == Compression::None {
        return Ok((input.clone(), Framing::Standard));
    }
    let mut decoder = Decoder::new(codec, input, DecodeLimits::up_to(cap_bytes))?;
    let mut output = Vec::new();
    loop {
        let chunk = decoder.fill()?;
        if chunk.is_empty() {
            return Ok((output.into(), decoder.framing()));
        }
        output.extend_from_slice(chunk);
        let len = chunk.len();
        decoder.consume(len);
    }
}

/// Compresses `input` at the level that Kafka's producer uses by default.
pub fn compress(codec: Compression, input: &[u8]) -> Vec<u8> {
    let mut encoder = Encoder::new(codec, None, input.len(), Vec::new());
    encoder.write(input);
    encoder.finish()
}

#[cfg(test)]
#[path = "compression_test.rs"]
mod tests;

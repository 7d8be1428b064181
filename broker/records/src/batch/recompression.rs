//! Rewrites a batch with another codec, with standard framing, or with correct offset deltas.
//!
//! The records stream from the decoder to the encoder, so only the result takes memory. The caller can check
//! its size between steps.

use super::scanner::{Prefix, next_bytes};
use super::{
    BatchError, BatchHeader, Compression, DECOMPRESSED_BYTES_MAX, HEADER_LEN, LENGTH_PREFIX_LEN,
    ProduceValidationError, Produced,
};
use crate::compression::{DecodeLimits, Decoder, Encoder};
use crate::varint;
use bytes::Bytes;

/// The options for rewriting a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rewrite {
    /// The new codec.
    pub to: Compression,
    /// Its level, or `None` for Kafka's default.
    pub level: Option<i32>,
    /// Whether to set each record's offset delta to its index.
    pub renumber: bool,
    /// The size of the records, to size the encoder.
    pub decompressed_bytes: usize,
}

/// A rewrite in progress.
pub struct Recompression<'a> {
    header: BatchHeader,
    source: Decoder<'a>,
    to: Compression,
    renumbering: Option<Renumbering>,
    /// The new batch. Its header is written last.
    batch: Encoder,
}

#[derive(Default)]
struct Renumbering {
    /// Index of the next record.
    index: u32,
    /// Bytes of the current record that are left to copy.
    left: usize,
}

impl<'a> Recompression<'a> {
    /// Changes the codec of the whole `batch`, at the default level. `header` is used in place of the batch's
    /// own.
    pub fn new(
        header: BatchHeader,
        batch: &'a [u8],
        to: Compression,
    ) -> Result<Recompression<'a>, BatchError> {
        let rewrite = Rewrite { to, level: None, renumber: false, decompressed_bytes: batch.len() };
        let limits =
            DecodeLimits { decompressed_bytes: usize::MAX, ..DecodeLimits::up_to(DECOMPRESSED_BYTES_MAX) };
        Recompression::with(header, batch, rewrite, limits)
    }

    /// As [`Recompression::new`], with every option.
    pub fn with(
        header: BatchHeader,
        batch: &'a [u8],
        rewrite: Rewrite,
        limits: DecodeLimits,
    ) -> Result<Recompression<'a>, BatchError> {
        assert_eq!(batch.len(), header.total_len(), "the header's length does not match the batch");
        let Rewrite { to, level, renumber, decompressed_bytes } = rewrite;
        let source = Decoder::new(header.compression(), &batch[HEADER_LEN..], limits);
        Ok(Recompression {
            header,
            source: source.map_err(BatchError::Compression)?,
            to,
            renumbering: renumber.then(Renumbering::default),
            batch: Encoder::new(to, level, decompressed_bytes, vec![0; HEADER_LEN]),
        })
    }

    /// Rewrites about `bytes` more decompressed bytes, and returns whether it reached the end. An error ends
    /// the rewrite.
    pub fn step(&mut self, bytes: usize) -> Result<bool, BatchError> {
        let pause_at = self.source.consumed().saturating_add(bytes);
        while self.source.consumed() < pause_at {
            let mut len = pause_at - self.source.consumed();
            let chunk = match &mut self.renumbering {
                None => self.source.fill().map_err(BatchError::Compression)?,
                Some(Renumbering { index, left: 0 }) if *index == self.header.record_count as u32 => &[],
                Some(Renumbering { index, left: left @ 0 }) => {
                    let prefix = Prefix::read(&mut self.source, *index)?;
                    self.batch.write(&renumbered(&prefix, *index));
                    (*index, *left) = (*index + 1, prefix.rest_len);
                    continue;
                }
                Some(Renumbering { index, left }) => {
                    let chunk = next_bytes(&mut self.source, *index - 1)?;
                    len = len.min(chunk.len()).min(*left);
                    *left -= len;
                    chunk
                }
            };
            if chunk.is_empty() {
                return Ok(true);
            }
            let len = len.min(chunk.len());
            self.batch.write(&chunk[..len]);
            self.source.consume(len);
        }
        Ok(false)
    }

    /// Decompressed bytes rewritten so far.
    pub fn read_bytes(&self) -> u64 {
        self.source.consumed() as u64
    }

    /// Bytes of the new batch so far. The encoder may hold more.
    pub fn batch_len(&self) -> usize {
        self.batch.output_len()
    }

    /// The new batch, once everything is rewritten. Panics beyond 2 GiB.
    pub fn finish(self) -> Bytes {
        self.finish_within(usize::MAX).expect("no batch exceeds this limit").batch
    }

    /// As [`Recompression::finish`], but rejects a batch of more than `max` bytes.
    pub fn finish_within(self, max: usize) -> Result<Produced, ProduceValidationError> {
        let mut batch = self.batch.finish();
        if batch.len() > max {
            return Err(ProduceValidationError::TooLarge { bytes: batch.len(), max });
        }
        let length = i32::try_from(batch.len() - LENGTH_PREFIX_LEN).expect("a batch is below 2 GiB");
        let attributes = self.header.attributes.with_compression(self.to);
        let mut header = BatchHeader { length, attributes, ..self.header };
        header.crc = header.computed_crc(&batch[HEADER_LEN..]);
        batch[..HEADER_LEN].copy_from_slice(&header.to_bytes());
        Ok(Produced { header, batch: batch.into_boxed_slice().into() })
    }
}

/// Encodes a record's length and prefix, with `index` as its offset delta.
fn renumbered(prefix: &Prefix, index: u32) -> Vec<u8> {
    let fields_len = 1 + varint::size_of_i64(prefix.timestamp_delta) + varint::size_of_i32(index as i32);
    let mut bytes = Vec::with_capacity(varint::VARINT_BYTES_MAX + fields_len);
    varint::write_i64(&mut bytes, (fields_len + prefix.rest_len) as i64);
    bytes.push(prefix.attributes);
    varint::write_i64(&mut bytes, prefix.timestamp_delta);
    varint::write_i32(&mut bytes, index as i32);
    bytes
}

#[cfg(test)]
#[path = "recompression_test.rs"]
mod tests;

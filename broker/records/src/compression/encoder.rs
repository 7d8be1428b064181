//! Streaming compression into memory, at a given level or at the default of Kafka's producer.

use super::{gzip, lz4, snappy, zstd};
use crate::batch::Compression;
use std::io::Write;

const INFALLIBLE: &str = "compression into memory does no I/O";

/// A compression in progress. The large variants are boxed to keep the enum small.
pub(crate) enum Encoder {
    None(Vec<u8>),
    Gzip(gzip::Writer),
    Snappy(Box<snappy::Writer>),
    Lz4(Box<lz4::Writer>),
    Zstd(zstd::Writer),
}

impl Encoder {
    /// Appends to `output`. `level` is the value of `compression.<codec>.level`. `input_len` is the
    /// approximate length of the input, which sizes zstd's tables.
    pub(crate) fn new(codec: Compression, level: Option<i32>, input_len: usize, output: Vec<u8>) -> Encoder {
        match codec {
            Compression::None => Encoder::None(output),
            Compression::Gzip => Encoder::Gzip(gzip::Writer::new(output, level)),
            Compression::Snappy => Encoder::Snappy(Box::new(snappy::Writer::new(output))),
            Compression::Lz4 => Encoder::Lz4(Box::new(lz4::Writer::new(output, level).expect(INFALLIBLE))),
            Compression::Zstd => {
                Encoder::Zstd(zstd::Writer::new(output, level, input_len).expect(INFALLIBLE))
            }
        }
    }

    /// Takes more input.
    pub(crate) fn write(&mut self, input: &[u8]) {
        let written = match self {
            Encoder::None(output) => output.write_all(input),
            Encoder::Gzip(encoder) => encoder.write_all(input),
            Encoder::Snappy(encoder) => encoder.write_all(input),
            Encoder::Lz4(encoder) => encoder.write(input),
            Encoder::Zstd(encoder) => encoder.write(input),
        };
        written.expect(INFALLIBLE);
    }

    /// Bytes of output so far. The encoder may still buffer more.
    pub(crate) fn output_len(&self) -> usize {
        let output = match self {
            Encoder::None(output) => output,
            Encoder::Gzip(encoder) => encoder.get_ref(),
            Encoder::Snappy(encoder) => encoder.get_ref(),
            Encoder::Lz4(encoder) => encoder.get_ref(),
            Encoder::Zstd(encoder) => encoder.get_ref(),
        };
        output.len()
    }

    /// The output, once there is no more input.
    pub(crate) fn finish(self) -> Vec<u8> {
        match self {
            Encoder::None(output) => output,
            Encoder::Gzip(encoder) => encoder.finish().expect(INFALLIBLE),
            Encoder::Snappy(encoder) => encoder.finish(),
            Encoder::Lz4(encoder) => encoder.finish().expect(INFALLIBLE),
            Encoder::Zstd(encoder) => encoder.finish().expect(INFALLIBLE),
        }
    }
}

//! The LZ4 frame format. The reader parses the frame itself, to learn which consumers can read it.
//!
//! ```text
//! magic | flags | block size | [content size u64] | header checksum
//! | { length u32 | block | [checksum u32] }* | 0 u32 | [content checksum u32]
//! ```
//!
//! The Java client rejects linked blocks. It ignores the content size, the content checksum and any bytes
//! after the first frame, and librdkafka checks all three.

use super::Framing;
use super::decoder::{Malformed, reserve};
use lz4_flex::frame::{BlockMode, BlockSize, FrameEncoder, FrameInfo};
use std::hash::Hasher;
use std::io::{self, Write};
use twox_hash::XxHash32;

const MAGIC: u32 = 0x184d_2204;

/// The flag bits that hold the version and the reserved and dictionary bits, and the only value they may
/// have.
const FIXED_MASK: u8 = 0b1100_0011;
const FIXED_BITS: u8 = 0b0100_0000;
const INDEPENDENT_BLOCKS: u8 = 1 << 5;
const BLOCK_CHECKSUMS: u8 = 1 << 4;
const CONTENT_SIZE: u8 = 1 << 3;
const CONTENT_CHECKSUM: u8 = 1 << 2;

/// Set in the length of a block that is stored uncompressed.
const STORED: u32 = 1 << 31;

/// How far back a linked block may refer.
const WINDOW_LEN: usize = 64 << 10;

/// One compressed byte yields at most this many bytes.
const RATIO_MAX: usize = 255;

/// Kafka's default for `compression.lz4.level`, at which it uses the fast compressor. liblz4 handles the
/// other levels.
const DEFAULT_LEVEL: i32 = 9;

/// Decompresses one block at a time.
pub(super) struct Reader<'a> {
    /// `None` after the end mark.
    rest: Option<&'a [u8]>,
    block_len_max: usize,
    has_block_checksums: bool,
    /// The part of the declared content size that has not been read yet.
    content_left: Option<u64>,
    content_hash: Option<XxHash32>,
    /// The most recent output, if blocks are linked.
    window: Option<Vec<u8>>,
    framing: Framing,
}

impl<'a> Reader<'a> {
    pub(super) fn new(input: &'a [u8]) -> Result<Reader<'a>, Malformed> {
        let mut rest = input;
        let magic = u32::from_le_bytes(take(&mut rest)?);
        let [flags, block_size] = take(&mut rest)?;
        if magic != MAGIC || flags & FIXED_MASK != FIXED_BITS || block_size & 0b1100_1111 != 0b0100_0000 {
            return Err(Malformed);
        }
        let content_size = if flags & CONTENT_SIZE != 0 { u64::from_le_bytes(take(&mut rest)?) } else { 0 };
        let descriptor = &input[4..input.len() - rest.len()];
        if take(&mut rest)? != [(XxHash32::oneshot(0, descriptor) >> 8) as u8] {
            return Err(Malformed);
        }
        let is_linked = flags & INDEPENDENT_BLOCKS == 0;
        Ok(Reader {
            rest: Some(rest),
            block_len_max: 1 << (8 + 2 * (block_size >> 4)),
            has_block_checksums: flags & BLOCK_CHECKSUMS != 0,
            // Zero means unknown.
            content_left: Some(content_size).filter(|size| *size > 0),
            content_hash: (flags & CONTENT_CHECKSUM != 0).then(|| XxHash32::with_seed(0)),
            window: is_linked.then(Vec::new),
            framing: if is_linked { Framing::NotJava } else { Framing::Standard },
        })
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.block_len_max + 2 * WINDOW_LEN
    }

    pub(super) fn framing(&self) -> Framing {
        self.framing
    }

    /// Decompresses the next block to the start of `buffer` and returns its length, or `None` at the end.
    pub(super) fn read(&mut self, buffer: &mut Vec<u8>) -> Result<Option<usize>, Malformed> {
        let Some(mut rest) = self.rest.take() else { return Ok(None) };
        let word = u32::from_le_bytes(take(&mut rest)?);
        let len = (word & !STORED) as usize;
        if len == 0 {
            // For librdkafka an empty stored block is not the end mark.
            if !self.trailer_matches(rest)? || word != 0 {
                self.framing = self.framing.max(Framing::JavaOnly);
            }
            return Ok(None);
        }
        let (block, mut rest) =
            rest.split_at_checked(len).filter(|_| len <= self.block_len_max).ok_or(Malformed)?;
        if self.has_block_checksums && u32::from_le_bytes(take(&mut rest)?) != XxHash32::oneshot(0, block) {
            return Err(Malformed);
        }
        self.rest = Some(rest);
        let written = if word & STORED != 0 {
            reserve(buffer, len).copy_from_slice(block);
            len
        } else {
            self.decompress(block, buffer)?
        };
        self.track_output(&buffer[..written]);
        Ok(Some(written))
    }

    fn decompress(&self, block: &[u8], buffer: &mut Vec<u8>) -> Result<usize, Malformed> {
        // A short block in a frame of 4 MiB blocks needs no 4 MiB buffer.
        let output = reserve(buffer, self.block_len_max.min(block.len() * RATIO_MAX + WINDOW_LEN));
        match &self.window {
            None => lz4::block::decompress_to_buffer(block, Some(output.len() as i32), output).ok(),
            Some(window) => lz4_flex::block::decompress_into_with_dict(block, output, window).ok(),
        }
        .ok_or(Malformed)
    }

    fn track_output(&mut self, output: &[u8]) {
        self.content_left = self.content_left.map(|left| left.wrapping_sub(output.len() as u64));
        if let Some(hash) = &mut self.content_hash {
            hash.write(output);
        }
        if let Some(window) = &mut self.window {
            window.extend_from_slice(&output[output.len().saturating_sub(WINDOW_LEN)..]);
            window.drain(..window.len().saturating_sub(WINDOW_LEN));
        }
    }

    /// Whether the content size and checksum are right, and the frame ends with the payload.
    fn trailer_matches(&self, mut rest: &[u8]) -> Result<bool, Malformed> {
        let hash_matches = match &self.content_hash {
            Some(hash) => u32::from_le_bytes(take(&mut rest)?) == hash.finish_32(),
            None => true,
        };
        Ok(hash_matches && self.content_left.is_none_or(|left| left == 0) && rest.is_empty())
    }
}

fn take<const N: usize>(input: &mut &[u8]) -> Result<[u8; N], Malformed> {
    let (bytes, rest) = input.split_first_chunk().ok_or(Malformed)?;
    *input = rest;
    Ok(*bytes)
}

/// Writes one frame of independent 64 KiB blocks without checksums, as Kafka's clients do.
pub(crate) enum Writer {
    Fast(Box<FrameEncoder<Vec<u8>>>),
    High(lz4::Encoder<Vec<u8>>),
}

impl Writer {
    /// Appends to `output`.
    pub(super) fn new(output: Vec<u8>, level: Option<i32>) -> io::Result<Writer> {
        let Some(level) = level.filter(|level| *level != DEFAULT_LEVEL) else {
            let info = FrameInfo::new().block_size(BlockSize::Max64KB).block_mode(BlockMode::Independent);
            return Ok(Writer::Fast(Box::new(FrameEncoder::with_frame_info(info, output))));
        };
        lz4::EncoderBuilder::new()
            .level(level.max(1) as u32)
            .block_size(lz4::BlockSize::Max64KB)
            .block_mode(lz4::BlockMode::Independent)
            .block_checksum(lz4::liblz4::BlockChecksum::NoBlockChecksum)
            .checksum(lz4::ContentChecksum::NoChecksum)
            .build(output)
            .map(Writer::High)
    }

    pub(super) fn write(&mut self, input: &[u8]) -> io::Result<()> {
        match self {
            Writer::Fast(encoder) => encoder.write_all(input),
            Writer::High(encoder) => encoder.write_all(input),
        }
    }

    /// The output so far.
    pub(super) fn get_ref(&self) -> &Vec<u8> {
        match self {
            Writer::Fast(encoder) => encoder.get_ref(),
            Writer::High(encoder) => encoder.writer(),
        }
    }

    pub(super) fn finish(self) -> io::Result<Vec<u8>> {
        match self {
            Writer::Fast(encoder) => Ok(encoder.finish()?),
            Writer::High(encoder) => {
                let (output, finished) = encoder.finish();
                finished.map(|()| output)
            }
        }
    }
}

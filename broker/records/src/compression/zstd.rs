//! Zstandard (RFC 8878).
//!
//! A frame declares a window of up to 128 MiB however short it is: the Java producer does so at level 22. The
//! reader therefore walks the block headers first. They bound the output, and with it the part of the window
//! that is used.

use super::decoder::{CHUNK_LEN, Malformed, SPARE_BYTES_MAX, reserve};
use std::cell::Cell;
use std::io::{self, Write};
use zstd::stream::{raw, zio};
use zstd::zstd_safe::{CParameter, DCtx, InBuffer, OutBuffer, ResetDirective};

const MAGIC: u64 = 0xfd2f_b528;
/// The magic number of a skippable frame, without its last four bits.
const SKIPPABLE: u64 = 0x0184_d2a5;

/// The largest window that the Java client's decoder accepts.
const WINDOW_MAX: u64 = 1 << 27;
/// The most that one block decompresses to.
const BLOCK_MAX: u64 = 128 << 10;
/// Memory that libzstd needs besides the window: its tables and three blocks.
const CONTEXT_BYTES: usize = 640 << 10;

/// A payload up to this size is decompressed in one call, which saves libzstd a copy through its window.
const ONE_CALL_MAX: u64 = 2 << 20;

/// Kafka's default for `compression.zstd.level`.
const DEFAULT_LEVEL: i32 = 3;
/// Above the default level, the window and the tables are limited to about 30 MiB. Level 22 would take 700
/// MiB.
const ENCODER_WINDOW_LOG_MAX: u32 = 22;
/// From this level on, a full block takes tens of milliseconds to compress, so the writer ends blocks early.
const SLOW_LEVEL_MIN: i32 = 13;
const SLOW_BLOCK_LEN: usize = 32 << 10;

thread_local! {
    /// This thread's last contexts. Creating one costs more than processing a small batch. They keep nothing
    /// that affects the next result.
    static SPARE_DECODER: Cell<Option<DCtx<'static>>> = const { Cell::new(None) };
    static SPARE_ENCODER: Cell<Option<raw::Encoder<'static>>> = const { Cell::new(None) };
}

/// Decompresses one chunk at a time.
pub(super) struct Reader<'a> {
    /// `None` after the last frame.
    rest: Option<&'a [u8]>,
    /// Created by the first read.
    context: Option<DCtx<'static>>,
    /// The most that all frames decompress to.
    output_max: u64,
    /// The most window that one frame uses.
    window_used: u64,
    /// Whether each frame's output fits its window. If not, only the streaming decoder rejects a match that
    /// reaches beyond the window, as the Java client's does.
    fits_window: bool,
}

impl<'a> Reader<'a> {
    pub(super) fn new(input: &'a [u8]) -> Result<Reader<'a>, Malformed> {
        let mut reader =
            Reader { rest: Some(input), context: None, output_max: 0, window_used: 0, fits_window: true };
        let mut rest = input;
        loop {
            let Frame { window, output_max } = Frame::skip(&mut rest)?;
            reader.output_max += output_max;
            reader.window_used = reader.window_used.max(window.min(output_max));
            reader.fits_window &= output_max <= window;
            if rest.is_empty() {
                return Ok(reader);
            }
        }
    }

    /// Memory that is touched if reading stops after `limit` decompressed bytes.
    pub(super) fn memory_bytes(&self, limit: usize) -> usize {
        let output =
            if self.is_one_call() { self.output_max as usize } else { limit.min(self.window_used as usize) };
        output + CONTEXT_BYTES
    }

    fn is_one_call(&self) -> bool {
        self.fits_window && self.output_max <= ONE_CALL_MAX
    }

    /// Decompresses the next chunk to the start of `buffer` and returns its length, or `None` at the end.
    pub(super) fn read(&mut self, buffer: &mut Vec<u8>) -> Result<Option<usize>, Malformed> {
        let Some(rest) = self.rest.take() else { return Ok(None) };
        let is_one_call = self.is_one_call();
        let context = self.context.get_or_insert_with(|| SPARE_DECODER.take().unwrap_or_default());
        if is_one_call {
            let output = reserve(buffer, self.output_max as usize);
            return context.decompress(output, rest).map(Some).map_err(|_| Malformed);
        }
        let mut input = InBuffer::around(rest);
        let mut output = OutBuffer::around(reserve(buffer, CHUNK_LEN));
        let is_frame_done = context.decompress_stream(&mut output, &mut input).map_err(|_| Malformed)? == 0;
        if !is_frame_done && input.pos() == 0 && output.pos() == 0 {
            return Err(Malformed);
        }
        self.rest = Some(&rest[input.pos()..]).filter(|rest| !is_frame_done || !rest.is_empty());
        Ok(Some(output.pos()))
    }
}

impl Drop for Reader<'_> {
    fn drop(&mut self) {
        if let Some(mut context) = self.context.take()
            && context.sizeof() <= SPARE_BYTES_MAX
            && context.reset(ResetDirective::SessionOnly).is_ok()
        {
            SPARE_DECODER.set(Some(context));
        }
    }
}

/// The sizes that a frame's headers declare, in bytes.
struct Frame {
    window: u64,
    output_max: u64,
}

impl Frame {
    /// Advances `input` past one frame.
    fn skip(input: &mut &[u8]) -> Result<Frame, Malformed> {
        let magic = number(input, 4)?;
        if magic >> 4 == SKIPPABLE {
            let len = number(input, 4)?;
            take(input, len)?;
            return Ok(Frame { window: 0, output_max: 0 });
        }
        if magic != MAGIC {
            return Err(Malformed);
        }
        let flags = number(input, 1)?;
        let is_single_segment = flags & 0x20 != 0;
        let descriptor = if is_single_segment { None } else { Some(number(input, 1)?) };
        let dictionary_id_len = [0, 1, 2, 4][flags as usize & 3];
        take(input, dictionary_id_len)?;
        let content_size = match flags >> 6 {
            0 if is_single_segment => Some(number(input, 1)?),
            0 => None,
            1 => Some(number(input, 2)? + 256),
            2 => Some(number(input, 4)?),
            _ => Some(number(input, 8)?),
        };
        let window = descriptor.map(|byte| (8 + (byte & 7)) << (7 + (byte >> 3)));
        let window = window.or(content_size).filter(|window| *window <= WINDOW_MAX).ok_or(Malformed)?;
        let output_max = skip_blocks(input, window.min(BLOCK_MAX))?.min(content_size.unwrap_or(u64::MAX));
        let checksum_len = flags & 4;
        take(input, checksum_len)?;
        Ok(Frame { window, output_max })
    }
}

/// Advances `input` past the blocks of a frame, and returns the most that they decompress to.
fn skip_blocks(input: &mut &[u8], block_max: u64) -> Result<u64, Malformed> {
    let mut output_max = 0;
    loop {
        let header = number(input, 3)?;
        let len = header >> 3;
        // A raw block, a run of one byte, or a compressed block.
        let (stored, output) = match (header >> 1) & 3 {
            0 => (len, len),
            1 => (1, len),
            2 => (len, block_max),
            _ => return Err(Malformed),
        };
        // The streaming decoder enforces this limit and the one-call decoder does not.
        if stored.max(output) > block_max {
            return Err(Malformed);
        }
        take(input, stored)?;
        output_max += output;
        if header & 1 != 0 {
            return Ok(output_max);
        }
    }
}

fn take<'a>(input: &mut &'a [u8], len: u64) -> Result<&'a [u8], Malformed> {
    input.split_off(..usize::try_from(len).map_err(|_| Malformed)?).ok_or(Malformed)
}

/// Reads a little-endian number of `len` bytes.
fn number(input: &mut &[u8], len: u64) -> Result<u64, Malformed> {
    Ok(take(input, len)?.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte)))
}

/// Writes one frame.
pub(crate) struct Writer {
    encoder: zio::Writer<Vec<u8>, raw::Encoder<'static>>,
    level: i32,
    /// Input bytes since the last flush.
    pending: usize,
}

impl Writer {
    /// Appends to `output`. `input_len` is the approximate length of the input.
    pub(super) fn new(output: Vec<u8>, level: Option<i32>, input_len: usize) -> io::Result<Writer> {
        let level = level.unwrap_or(DEFAULT_LEVEL);
        let spare = if level == DEFAULT_LEVEL { SPARE_ENCODER.take() } else { None };
        let mut encoder = spare.map_or_else(|| raw::Encoder::new(level), Ok)?;
        if level > DEFAULT_LEVEL {
            let window_log = (input_len.max(1).ilog2() + 1).clamp(10, ENCODER_WINDOW_LOG_MAX);
            encoder.set_parameter(CParameter::WindowLog(window_log))?;
            encoder.set_parameter(CParameter::ChainLog((window_log + 1).min(ENCODER_WINDOW_LOG_MAX)))?;
            encoder.set_parameter(CParameter::HashLog(window_log - 1))?;
        }
        Ok(Writer { encoder: zio::Writer::new(output, encoder), level, pending: 0 })
    }

    pub(super) fn write(&mut self, input: &[u8]) -> io::Result<()> {
        self.encoder.write_all(input)?;
        self.pending += input.len();
        if self.level >= SLOW_LEVEL_MIN && self.pending >= SLOW_BLOCK_LEN {
            self.pending = 0;
            self.encoder.flush()?;
        }
        Ok(())
    }

    /// The output so far.
    pub(super) fn get_ref(&self) -> &Vec<u8> {
        self.encoder.writer()
    }

    pub(super) fn finish(mut self) -> io::Result<Vec<u8>> {
        self.encoder.finish()?;
        let (output, encoder) = self.encoder.into_inner();
        if self.level == DEFAULT_LEVEL {
            SPARE_ENCODER.set(Some(encoder));
        }
        Ok(output)
    }
}

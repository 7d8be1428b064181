//! Snappy as Kafka uses it: blocks in the framing of xerial's snappy-java, or one bare block (librdkafka and
//! others have sent both).
//!
//! ```text
//! 0x82 "SNAPPY" 0x00 | version i32 | oldest compatible version i32 | { length i32 | snappy block }*
//! ```

use super::Framing;
use super::decoder::{Malformed, reserve};
use std::io::{self, Write};

const MAGIC: [u8; 8] = [0x82, b'S', b'N', b'A', b'P', b'P', b'Y', 0];
/// Magic and the two versions.
const PREAMBLE_LEN: usize = 16;
/// Uncompressed bytes per block, as in snappy-java.
const BLOCK_LEN: usize = 32 * 1024;
/// Snappy's best case encodes 64 bytes in 3. A block that declares more than 22 times its size is rejected
/// before allocation.
const RATIO_MAX: usize = 22;
/// Extra bytes that this limit allows, for very short inputs.
const RATIO_SLACK: usize = 64;

/// Decompresses one block at a time.
pub(super) struct Reader<'a> {
    blocks: Blocks<'a>,
}

/// The compressed blocks of a payload.
#[derive(Clone)]
struct Blocks<'a> {
    rest: &'a [u8],
    is_xerial: bool,
    framing: Framing,
}

impl<'a> Reader<'a> {
    pub(super) fn new(input: &'a [u8]) -> Result<Reader<'a>, Malformed> {
        let mut blocks =
            Blocks { rest: input, is_xerial: input.starts_with(&MAGIC), framing: Framing::Standard };
        if blocks.is_xerial {
            blocks.skip_preamble()?;
        } else if input.is_empty() {
            return Err(Malformed);
        }
        Ok(Reader { blocks })
    }

    /// Bytes of the longest decompressed block. Reading stops at a malformed block, so later ones do not
    /// count.
    pub(super) fn memory_bytes(&self) -> usize {
        let mut blocks = self.blocks.clone();
        std::iter::from_fn(|| decompressed_len(blocks.next().ok()??).ok()).max().unwrap_or(0)
    }

    pub(super) fn framing(&self) -> Framing {
        self.blocks.framing
    }

    /// Decompresses the next block to the start of `buffer` and returns its length, or `None` at the end.
    pub(super) fn read(&mut self, buffer: &mut Vec<u8>) -> Result<Option<usize>, Malformed> {
        let Some(block) = self.blocks.next()? else { return Ok(None) };
        let output = reserve(buffer, decompressed_len(block)?);
        snap::raw::Decoder::new().decompress(block, output).map(Some).map_err(|_| Malformed)
    }
}

impl<'a> Blocks<'a> {
    fn next(&mut self) -> Result<Option<&'a [u8]>, Malformed> {
        if !self.is_xerial {
            return Ok(Some(std::mem::take(&mut self.rest)).filter(|block| !block.is_empty()));
        }
        // snappy-java reads concatenated streams, and ignores up to three trailing bytes. librdkafka does
        // neither.
        while self.rest.starts_with(&MAGIC) {
            self.framing = self.framing.max(Framing::JavaOnly);
            self.skip_preamble()?;
        }
        let Some((length, after)) = self.rest.split_first_chunk::<4>() else {
            if !self.rest.is_empty() {
                self.framing = self.framing.max(Framing::JavaOnly);
            }
            return Ok(None);
        };
        let length = usize::try_from(i32::from_be_bytes(*length)).map_err(|_| Malformed)?;
        let (block, after) = after.split_at_checked(length).ok_or(Malformed)?;
        self.rest = after;
        Ok(Some(block))
    }

    fn skip_preamble(&mut self) -> Result<(), Malformed> {
        let (preamble, after) = self.rest.split_first_chunk::<PREAMBLE_LEN>().ok_or(Malformed)?;
        let version = i32::from_be_bytes([preamble[8], preamble[9], preamble[10], preamble[11]]);
        if version < 1 {
            self.framing = Framing::NotJava;
        }
        self.rest = after;
        Ok(())
    }
}

fn decompressed_len(block: &[u8]) -> Result<usize, Malformed> {
    let length = snap::raw::decompress_len(block).map_err(|_| Malformed)?;
    if length > block.len() * RATIO_MAX + RATIO_SLACK { Err(Malformed) } else { Ok(length) }
}

/// A streaming snappy compressor with xerial framing.
pub(crate) struct Writer {
    output: Vec<u8>,
    /// The buffered input of the next block.
    block: Vec<u8>,
    encoder: snap::raw::Encoder,
}

impl Writer {
    /// Appends to `output`.
    pub(super) fn new(mut output: Vec<u8>) -> Writer {
        output.extend_from_slice(&MAGIC);
        output.extend_from_slice(&1i32.to_be_bytes());
        output.extend_from_slice(&1i32.to_be_bytes());
        Writer { output, block: Vec::new(), encoder: snap::raw::Encoder::new() }
    }

    /// The output so far.
    pub(super) fn get_ref(&self) -> &Vec<u8> {
        &self.output
    }

    pub(super) fn finish(mut self) -> Vec<u8> {
        self.end_block();
        self.output
    }

    fn end_block(&mut self) {
        if self.block.is_empty() {
            return;
        }
        let compressed = self.encoder.compress_vec(&self.block);
        let compressed = compressed.expect("a block of 32 KiB is within snappy's limit");
        self.output.extend_from_slice(&(compressed.len() as i32).to_be_bytes());
        self.output.extend_from_slice(&compressed);
        self.block.clear();
    }
}

impl Write for Writer {
    fn write(&mut self, input: &[u8]) -> io::Result<usize> {
        let taken = input.len().min(BLOCK_LEN - self.block.len());
        self.block.extend_from_slice(&input[..taken]);
        if self.block.len() == BLOCK_LEN {
            self.end_block();
        }
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

//! gzip (RFC 1952), read member by member and written as one member.
//!
//! Each thread reuses its deflate state: allocating and clearing those 300 KB takes longer than compressing a
//! small batch.

use super::Framing;
use super::decoder::{CHUNK_LEN, Malformed, reserve};
use flate2::write::DeflateEncoder;
use flate2::{Compression, Crc, Decompress, FlushDecompress, Status};
use std::cell::Cell;
use std::io::{self, Write};

/// A gzip header: deflate, no modification time, unknown operating system.
const HEADER: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255];

const WINDOW_LOG: u8 = 15;

/// The most members of one payload. Each costs a new inflater, even if it is empty.
const MEMBERS_MAX: usize = 4096;

thread_local! {
    /// The deflate state of this thread's last compression. It is reset, so it does not affect the next
    /// output.
    static SPARE: Cell<Option<DeflateEncoder<Vec<u8>>>> = const { Cell::new(None) };
}

/// Memory that a [`Reader`] needs: its output chunk, the window of 32 KiB and zlib's tables.
pub(super) const MEMORY_BYTES: usize = 2 * CHUNK_LEN;

/// Decompresses one chunk at a time.
pub(super) struct Reader<'a> {
    rest: &'a [u8],
    /// The current member; `None` after the last one.
    member: Option<Decompress>,
    /// Members begun so far.
    members: usize,
    framing: Framing,
}

impl<'a> Reader<'a> {
    pub(super) fn new(input: &'a [u8]) -> Reader<'a> {
        Reader {
            rest: input,
            member: Some(Decompress::new_gzip(WINDOW_LOG)),
            members: 1,
            framing: Framing::Standard,
        }
    }

    pub(super) fn framing(&self) -> Framing {
        self.framing
    }

    /// Decompresses the next chunk to the start of `buffer` and returns its length, or `None` at the end.
    pub(super) fn read(&mut self, buffer: &mut Vec<u8>) -> Result<Option<usize>, Malformed> {
        let Some(member) = &mut self.member else { return Ok(None) };
        let before = (member.total_in(), member.total_out());
        let status = member.decompress(self.rest, reserve(buffer, CHUNK_LEN), FlushDecompress::None);
        let (read, written) = (member.total_in() - before.0, member.total_out() - before.1);
        self.rest = &self.rest[read as usize..];
        match status.map_err(|_| Malformed)? {
            Status::StreamEnd => self.next_member(),
            // The input ends inside the member.
            _ if read == 0 && written == 0 => return Err(Malformed),
            _ => {}
        }
        if self.members > MEMBERS_MAX { Err(Malformed) } else { Ok(Some(written as usize)) }
    }

    /// Java reads further members and ignores trailing bytes that are not one. librdkafka stops after the
    /// first.
    fn next_member(&mut self) {
        self.member = None;
        if self.rest.len() >= HEADER.len() && self.rest.starts_with(&HEADER[..3]) {
            self.member = Some(Decompress::new_gzip(WINDOW_LOG));
            self.members += 1;
            self.framing = Framing::JavaOnly;
        } else if !self.rest.is_empty() {
            self.framing = self.framing.max(Framing::Padded);
        }
    }
}

/// A streaming gzip compressor.
pub(crate) struct Writer {
    deflate: DeflateEncoder<Vec<u8>>,
    crc: Crc,
    /// Only the state of the default level is reused.
    is_default: bool,
}

impl Writer {
    /// Appends to `output`. A `level` outside 1 to 9 selects the default.
    pub(super) fn new(mut output: Vec<u8>, level: Option<i32>) -> Writer {
        output.extend_from_slice(&HEADER);
        let level = level.filter(|level| (1..=9).contains(level));
        let level = level.map_or_else(Compression::default, |level| Compression::new(level as u32));
        let is_default = level == Compression::default();
        let spare = if is_default { SPARE.take() } else { None };
        let mut deflate = spare.unwrap_or_else(|| DeflateEncoder::new(Vec::new(), level));
        *deflate.get_mut() = output;
        Writer { deflate, crc: Crc::new(), is_default }
    }

    /// The output so far.
    pub(super) fn get_ref(&self) -> &Vec<u8> {
        self.deflate.get_ref()
    }

    pub(super) fn finish(mut self) -> io::Result<Vec<u8>> {
        let mut output = self.deflate.reset(Vec::new())?;
        output.extend_from_slice(&self.crc.sum().to_le_bytes());
        output.extend_from_slice(&self.crc.amount().to_le_bytes());
        if self.is_default {
            SPARE.set(Some(self.deflate));
        }
        Ok(output)
    }
}

impl Write for Writer {
    fn write(&mut self, input: &[u8]) -> io::Result<usize> {
        let taken = self.deflate.write(input)?;
        self.crc.update(&input[..taken]);
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.deflate.flush()
    }
}

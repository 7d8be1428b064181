//! The journal's file names and frames. All integers are big-endian.
//!
//! ```text
//! tidemark-NUMBER-SALT.journal     in the log directory: frames, each at a multiple of 4,096 bytes
//! tidemark-NUMBER.journal-buffered empty: a kill may have left records in the journal alone
//! topic-0/TOKEN.journal-token      empty
//!
//! frame    "TMJ1"  checksum: u32  entries: u32  entry...  the data of each entry...  zeros
//! entry    key: u64  from: i64  to: i64  length: u32  CRC-32C of its data: u32
//! copy     file number: u64  salt: u64  position: u64  entry...
//! ```
//!
//! A frame's checksum is the CRC-32C of the file's salt, the frame's position, and the bytes from `entries`
//! to the last entry. A reused file gets a new salt, which invalidates its old frames. Clients do not know
//! the salt, so they cannot send records that look like a frame.
//!
//! An entry also states that its log was durable up to `from`. If the log was not, an entry without batches
//! precedes it, whose `from` and `to` are the durable end.
//!
//! An entry's data is batches of a log, unless its `from` is -1. Such entries come last:
//!
//! * One without data says that the frame was written beside earlier ones. Its `to` is the position up to
//!   which the file was durable then. Any other frame began when all before it were durable.
//! * Each of the others has a copy of the entries of an earlier, durable frame. One corrupt block therefore
//!   never hides which logs a frame belongs to.

use bytes::{Buf, BufMut, Bytes};
use model::Offset;
use records::batch::{crc32c, crc32c_append};
use std::path::{Path, PathBuf};

/// Frames are aligned to this size, so a write never touches a block that an earlier fsync made durable.
pub(super) const BLOCK: u64 = 4096;
/// Bytes of a frame before its first entry.
pub(super) const HEADER_LEN: usize = 12;
pub(super) const ENTRY_LEN: usize = 32;
const COPY_HEADER_LEN: usize = 24;
/// The `from` of an entry that belongs to no log.
const NO_OFFSET: Offset = Offset(-1);
const MAGIC: &[u8; 4] = b"TMJ1";
const TOKEN_SUFFIX: &str = ".journal-token";
const BUFFERED_SUFFIX: &str = ".journal-buffered";
static PADDING: [u8; BLOCK as usize] = [0; BLOCK as usize];

/// Identifies a journal file. Files are written in the order of their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FileId {
    pub(super) number: u64,
    pub(super) salt: u64,
}

impl FileId {
    pub(super) fn path(self) -> PathBuf {
        PathBuf::from(format!("tidemark-{:020}-{:016x}.journal", self.number, self.salt))
    }

    /// Returns `None` for the name of any other file.
    pub(super) fn parse(name: &str) -> Option<FileId> {
        let (number, salt) = name.strip_prefix("tidemark-")?.strip_suffix(".journal")?.split_once('-')?;
        let id = FileId { number: number.parse().ok()?, salt: u64::from_str_radix(salt, 16).ok()? };
        (id.path() == Path::new(name)).then_some(id)
    }
}

/// The name of the file that says that a process has buffered appends. `number` is that of its first journal
/// file.
pub(super) fn buffered_name(number: u64) -> String {
    format!("tidemark-{number:020}{BUFFERED_SUFFIX}")
}

/// The inverse of [`buffered_name`].
pub(super) fn parse_buffered_name(name: &str) -> Option<u64> {
    name.strip_prefix("tidemark-")?.strip_suffix(BUFFERED_SUFFIX)?.parse().ok()
}

pub(super) fn token_path(dir: &Path, token: u64) -> PathBuf {
    dir.join(format!("{token:016x}{TOKEN_SUFFIX}"))
}

/// The token that a file in a log's directory stands for, if it is one.
pub(crate) fn parse_token(name: &str) -> Option<u64> {
    let digits = name.strip_suffix(TOKEN_SUFFIX).filter(|digits| digits.len() == 16)?;
    u64::from_str_radix(digits, 16).ok()
}

/// The key of a log's entries. It includes the directory's name, so a copy of the directory has other keys.
pub(super) fn key(dir: &Path, token: u64) -> u64 {
    token ^ u64::from(crc32c(dir.as_os_str().as_encoded_bytes()))
}

/// Describes consecutive batches of one log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) key: u64,
    /// The log end offset before the batches. The first batch starts later if compaction left a gap.
    pub(super) from: Offset,
    /// The log end offset after the batches.
    pub(super) to: Offset,
    pub(super) len: u32,
    pub(super) crc: u32,
}

impl Entry {
    /// The entry for an encoded [`FrameCopy`].
    pub(super) fn of_copy(data: &[u8]) -> Entry {
        Entry { key: 0, from: NO_OFFSET, to: NO_OFFSET, len: data.len() as u32, crc: crc32c(data) }
    }

    /// The entry of a frame that is written while its file is durable only up to `position`.
    pub(super) fn of_overlap(position: u64) -> Entry {
        Entry { key: 0, from: NO_OFFSET, to: Offset(position as i64), len: 0, crc: 0 }
    }

    pub(super) fn is_of_log(&self) -> bool {
        self.from != NO_OFFSET
    }

    pub(super) fn is_copy(&self) -> bool {
        !self.is_of_log() && self.len > 0
    }
}

/// The position up to which a file was durable before the write of its frame at `position`.
pub(super) fn durable_before(position: u64, entries: &[Entry]) -> u64 {
    let overlap = entries.iter().rev().take_while(|it| !it.is_of_log()).find(|it| it.len == 0);
    overlap.map_or(position, |entry| entry.to.0 as u64)
}

/// The location and the entries of a frame. It is stored only once that frame is durable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct FrameCopy {
    pub(super) file: FileId,
    pub(super) position: u64,
    pub(super) entries: Vec<Entry>,
}

impl FrameCopy {
    pub(super) fn encoded_len(&self) -> usize {
        COPY_HEADER_LEN + self.entries.len() * ENTRY_LEN
    }

    /// The position after the frame.
    pub(super) fn end(&self) -> u64 {
        self.position + frame_len(&self.entries)
    }

    pub(super) fn encode(&self) -> Bytes {
        let mut bytes = Vec::with_capacity(self.encoded_len());
        [self.file.number, self.file.salt, self.position].into_iter().for_each(|it| bytes.put_u64(it));
        put_entries(&mut bytes, &self.entries);
        Bytes::from(bytes)
    }

    /// The caller has verified the checksum of `bytes`.
    pub(super) fn decode(bytes: &[u8]) -> Option<FrameCopy> {
        let (mut header, entries) = bytes.split_at_checked(COPY_HEADER_LEN)?;
        let file = FileId { number: header.get_u64(), salt: header.get_u64() };
        Some(FrameCopy { file, position: header.get_u64(), entries: get_entries(entries) })
    }
}

fn put_entries(bytes: &mut Vec<u8>, entries: &[Entry]) {
    for entry in entries {
        bytes.put_u64(entry.key);
        bytes.put_i64(entry.from.0);
        bytes.put_i64(entry.to.0);
        bytes.put_u32(entry.len);
        bytes.put_u32(entry.crc);
    }
}

fn get_entries(bytes: &[u8]) -> Vec<Entry> {
    let entry = |mut bytes: &[u8]| Entry {
        key: bytes.get_u64(),
        from: Offset(bytes.get_i64()),
        to: Offset(bytes.get_i64()),
        len: bytes.get_u32(),
        crc: bytes.get_u32(),
    };
    bytes.chunks_exact(ENTRY_LEN).map(entry).collect()
}

/// The entries of the frame at `position`, each with the position of its data.
pub(super) fn positions(position: u64, entries: &[Entry]) -> impl Iterator<Item = (u64, &Entry)> {
    let first = position + (HEADER_LEN + entries.len() * ENTRY_LEN) as u64;
    entries.iter().scan(first, |next, entry| {
        let end = *next + u64::from(entry.len);
        Some((std::mem::replace(next, end), entry))
    })
}

/// Encodes a frame. `data` is that of all entries, in order.
pub(super) fn encode(
    (salt, position): (u64, u64),
    entries: &[Entry],
    data: impl Iterator<Item = Bytes>,
) -> Vec<Bytes> {
    let mut table = Vec::with_capacity(HEADER_LEN + entries.len() * ENTRY_LEN);
    table.put_slice(MAGIC);
    table.put_u32(0);
    table.put_u32(entries.len() as u32);
    put_entries(&mut table, entries);
    let checksum = checksum((salt, position), &table);
    table[4..8].copy_from_slice(&checksum.to_be_bytes());
    let padding = Bytes::from_static(&PADDING[..(frame_len(entries) - unpadded_len(entries)) as usize]);
    [Bytes::from(table)].into_iter().chain(data).chain([padding]).collect()
}

/// The length of a frame's header and entries, if `bytes` can be the start of a frame.
pub(super) fn table_len(bytes: &[u8]) -> Option<u64> {
    let mut rest = bytes.get(..HEADER_LEN)?.strip_prefix(MAGIC)?;
    rest.advance(4);
    Some(HEADER_LEN as u64 + u64::from(rest.get_u32()) * ENTRY_LEN as u64)
}

/// Decodes the [`table_len`] bytes of a frame. Returns `None` if they are torn, corrupt or from an earlier
/// use of the file.
pub(super) fn decode((salt, position): (u64, u64), table: &[u8]) -> Option<Vec<Entry>> {
    if table_len(table)? != table.len() as u64
        || table[4..8] != checksum((salt, position), table).to_be_bytes()
    {
        return None;
    }
    Some(get_entries(&table[HEADER_LEN..]))
}

/// The distance from a frame with these entries to the next frame.
pub(super) fn frame_len(entries: &[Entry]) -> u64 {
    unpadded_len(entries).next_multiple_of(BLOCK)
}

fn unpadded_len(entries: &[Entry]) -> u64 {
    entries.iter().fold(HEADER_LEN as u64, |sum, entry| sum + ENTRY_LEN as u64 + u64::from(entry.len))
}

fn checksum((salt, position): (u64, u64), table: &[u8]) -> u32 {
    let place = crc32c_append(crc32c(&salt.to_be_bytes()), &position.to_be_bytes());
    crc32c_append(place, &table[8..])
}

//! The simulator's independent parser for the write-ahead journal, written from docs/internals/journal.md.

use super::data_dir::Files;
use bytes::{Buf, Bytes};
use records::batch::crc32c;
use std::ops::Range;

const BLOCK: usize = 4096;

/// Consecutive batches of one log.
pub(super) struct Entry {
    key: u64,
    /// The log end offset before the batches.
    pub(super) from: i64,
    /// The log end offset after them.
    pub(super) to: i64,
    pub(super) batches: Bytes,
    /// The salt of its file.
    pub(super) salt: u64,
    /// The positions of its frame's header and entries in the file.
    pub(super) table: Range<usize>,
    /// The position of its batches.
    pub(super) position: usize,
}

/// The intact entries of a data directory's journal, oldest first.
pub(super) struct Journal(Vec<Entry>);

impl Journal {
    pub(super) fn read(files: &Files) -> Journal {
        let mut entries = Vec::new();
        // A clean shutdown leaves no journal, so such files are from an earlier run.
        for (path, bytes) in files.iter().filter(|_| !files.contains_key(".kafka_cleanshutdown")) {
            let Some(salt) = salt(path) else { continue };
            let mut position = 0;
            while position < bytes.len() {
                let len = read_frame(bytes, position, salt, &mut entries).unwrap_or(BLOCK);
                position += len.next_multiple_of(BLOCK);
            }
        }
        Journal(entries)
    }

    /// Whether a later frame in the same file proves that the entry was fsynced.
    pub(super) fn is_followed(&self, entry: &Entry) -> bool {
        self.0.iter().rfind(|last| last.salt == entry.salt).is_some_and(|last| last.table != entry.table)
    }

    /// The entries for which the log in `dir` has a token.
    pub(super) fn entries_of(&self, files: &Files, dir: &str) -> impl Iterator<Item = &Entry> {
        let prefix = format!("{dir}/");
        let inside = files.range(prefix.clone()..).map_while(|(path, _)| path.strip_prefix(&prefix));
        let tokens =
            inside.filter_map(|name| u64::from_str_radix(name.strip_suffix(".journal-token")?, 16).ok());
        let keys: Vec<u64> = tokens.map(|token| token ^ u64::from(crc32c(dir.as_bytes()))).collect();
        self.0.iter().filter(move |entry| keys.contains(&entry.key))
    }
}

/// The salt in the name of a journal file; `None` for any other file.
pub(super) fn salt(path: &str) -> Option<u64> {
    let (_, salt) = path.strip_prefix("tidemark-")?.strip_suffix(".journal")?.split_once('-')?;
    u64::from_str_radix(salt, 16).ok()
}

/// Adds the entries of the frame at `position` whose batches are intact, and returns the frame's length.
fn read_frame(file: &Bytes, position: usize, salt: u64, entries: &mut Vec<Entry>) -> Option<usize> {
    let mut header = file.get(position..position + 12)?.strip_prefix(b"TMJ1")?;
    let (checksum, count) = (header.get_u32(), header.get_u32() as usize);
    let table = file.get(position + 8..position + 12 + 32 * count)?;
    if crc32c(&[&salt.to_be_bytes(), &(position as u64).to_be_bytes(), table].concat()) != checksum {
        return None;
    }
    let mut at = position + 8 + table.len();
    for mut row in table[4..].chunks(32) {
        let (key, from, to, len, crc) =
            (row.get_u64(), row.get_i64(), row.get_i64(), row.get_u32() as usize, row.get_u32());
        if file.get(at..at + len).is_some_and(|batches| crc32c(batches) == crc) {
            let (batches, table) = (file.slice(at..at + len), position..position + 8 + table.len());
            entries.push(Entry { key, from, to, batches, salt, table, position: at });
        }
        at += len;
    }
    Some(at - position)
}

//! The simulator's independent parser for the write-ahead journal, written from docs/internals/storage.md.

use super::data_dir::Files;
use bytes::{Buf, Bytes};
use records::batch::crc32c;
use std::collections::BTreeMap;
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
    /// The bytes of the file that were fsynced before its frame was written.
    fsynced_before: usize,
}

/// The intact entries of a data directory's journal, oldest first.
pub(super) struct Journal(Vec<Entry>);

impl Journal {
    pub(super) fn read(files: &Files) -> Journal {
        let manifests: Vec<Manifest> =
            files.iter().filter_map(|(path, bytes)| manifest(path, bytes)).collect();
        let is_needed =
            |path: &str| !manifests.iter().any(|it| number(path).is_some_and(|n| it.spare.contains(&n)));
        let needed = files.iter().filter(|(path, _)| is_needed(path));
        let contents: BTreeMap<_, _> =
            needed.filter_map(|(path, bytes)| Some(((number(path)?, salt(path)?), bytes))).collect();
        let mut tables: BTreeMap<(FileId, usize), &[u8]> = BTreeMap::new();
        for (id, bytes) in &contents {
            let mut position = 0;
            while position < bytes.len() {
                let table = table_at(bytes, position, id.1);
                tables.extend(table.map(|table| ((*id, position), table)));
                let end = table
                    .and_then(|table| rows(position, table).last())
                    .map_or(position + 1, |row| row.data.end);
                position = end.next_multiple_of(BLOCK);
            }
        }
        let copies_in = |file: FileId, position, table| {
            let bytes: &[u8] = contents[&file];
            rows(position, table).filter(|row| row.from == -1).filter_map(move |row| row.intact(bytes))
        };
        let mut copies: Vec<&[u8]> = manifests.iter().flat_map(|it| it.copies.clone()).collect();
        copies.extend(tables.iter().flat_map(|((file, position), table)| copies_in(*file, *position, table)));
        while let Some(mut copy) = copies.pop() {
            let (Ok(number), Ok(salt), Ok(at)) = (copy.try_get_u64(), copy.try_get_u64(), copy.try_get_u64())
            else {
                continue;
            };
            if contents.contains_key(&(number, salt))
                && tables.insert(((number, salt), at as usize), copy).is_none()
            {
                copies.extend(copies_in((number, salt), at as usize, copy));
            }
        }
        let mut entries = Vec::new();
        for ((file, start), table) in tables {
            let overlap = rows(start, table).find(|row| row.from == -1 && row.data.is_empty());
            let fsynced_before = overlap.map_or(start, |row| row.to as usize);
            for row in rows(start, table).filter(|row| row.from >= 0 && row.intact(contents[&file]).is_some())
            {
                let (Row { key, from, to, data, .. }, table) = (row, start..start + 12 + table.len());
                let (position, batches) = (data.start, contents[&file].slice(data));
                entries.push(Entry { key, from, to, batches, salt: file.1, table, position, fsynced_before });
            }
        }
        Journal(entries)
    }

    /// Whether a later frame in the same file proves that the entry was fsynced.
    pub(super) fn is_followed(&self, entry: &Entry) -> bool {
        self.0
            .iter()
            .rfind(|last| last.salt == entry.salt)
            .is_some_and(|last| last.fsynced_before > entry.position)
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

/// Whether the file is one that [`Journal::read`] uses.
pub(super) fn is_part(path: &str) -> bool {
    salt(path).is_some() || path.ends_with(".journal-manifest")
}

/// The salt in the name of a journal file; `None` for any other file.
pub(super) fn salt(path: &str) -> Option<u64> {
    let (_, salt) = path.strip_prefix("tidemark-")?.strip_suffix(".journal")?.split_once('-')?;
    u64::from_str_radix(salt, 16).ok()
}

/// The number in the name of a journal file or a manifest.
fn number(path: &str) -> Option<u64> {
    path.strip_prefix("tidemark-")?.get(..20)?.parse().ok()
}

/// The number and the salt of a journal file.
type FileId = (u64, u64);

struct Manifest<'a> {
    /// The numbers of its process's files that no log needs.
    spare: Range<u64>,
    /// The copies of the last frames' entries.
    copies: Vec<&'a [u8]>,
}

fn manifest<'a>(path: &str, bytes: &'a [u8]) -> Option<Manifest<'a>> {
    let own = number(path.strip_suffix(".journal-manifest")?)?;
    let (body, _) = bytes.split_last_chunk().filter(|(body, crc)| crc32c(body).to_be_bytes() == **crc)?;
    let mut rest = body.strip_prefix(b"TMM3")?;
    let (first, files) = (rest.get_u64(), rest.get_u32() as usize);
    rest.advance(8 * files);
    let copies = std::iter::from_fn(|| {
        let len = rest.try_get_u32().ok()? as usize;
        rest.split_off(..len)
    });
    Some(Manifest { spare: own..first, copies: copies.collect() })
}

/// The entries of the frame at `position`, if they are intact.
fn table_at(file: &[u8], position: usize, salt: u64) -> Option<&[u8]> {
    let mut header = file.get(position..position + 12)?.strip_prefix(b"TMJ1")?;
    let (checksum, count) = (header.get_u32(), header.get_u32() as usize);
    let table = file.get(position + 8..position + 12 + 32 * count)?;
    let covered = [&salt.to_be_bytes(), &(position as u64).to_be_bytes(), table].concat();
    (crc32c(&covered) == checksum).then(|| &table[4..])
}

/// An entry in a frame's table.
struct Row {
    key: u64,
    from: i64,
    to: i64,
    /// The position of its data in the file.
    data: Range<usize>,
    crc: u32,
}

impl Row {
    fn intact<'a>(&self, file: &'a [u8]) -> Option<&'a [u8]> {
        file.get(self.data.clone()).filter(|data| crc32c(data) == self.crc)
    }
}

fn rows(position: usize, table: &[u8]) -> impl Iterator<Item = Row> {
    table.chunks(32).scan(position + 12 + table.len(), |at, mut row| {
        let (key, from, to, len) = (row.get_u64(), row.get_i64(), row.get_i64(), row.get_u32() as usize);
        *at += len;
        Some(Row { key, from, to, data: *at - len..*at, crc: row.get_u32() })
    })
}

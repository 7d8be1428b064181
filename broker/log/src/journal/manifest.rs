//! The manifest of a process's journal files: which of them the logs need, and how much of each is fsynced.
//!
//! ```text
//! tidemark-NUMBER.journal-manifest     NUMBER is that of the process's first journal file
//!
//! "TMM3"  first: u64  files: u32  length: u64...  (bytes: u32  copy)...  CRC-32C: u32
//! "TMM2"  first: u64  files: u32  length: u64...  copy  CRC-32C: u32     from earlier releases
//! "TMM1"  first: u64  length: u64...  CRC-32C: u32                       from earlier releases
//! ```
//!
//! The frames alone cannot show that a file, or the end of one, is missing. A manifest may understate: the
//! writer lists bytes only after their fsync, and stops listing a file before it reuses or removes it. A
//! replay needs no manifest, so an absent or invalid one is not an error.

use super::format::FrameCopy;
use crate::checkpoint::{CheckpointError, read_whole};
use bytes::{Buf, BufMut, Bytes};
use records::batch::crc32c;
use runtime::{Disk, DiskError};
use std::collections::BTreeMap;
use std::path::Path;

const MAGIC: &[u8; 4] = b"TMM3";
const MAGIC_V2: &[u8; 4] = b"TMM2";
const MAGIC_V1: &[u8; 4] = b"TMM1";

/// The content of a manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Manifest {
    /// The number of the first file that a log may need.
    pub(super) first: u64,
    /// The fsynced bytes of that file and of each later one.
    pub(super) lengths: Vec<u64>,
    /// The last listed frames, of which no listed frame has a copy.
    pub(super) last_frames: Vec<FrameCopy>,
}

/// The name of the manifest of the process whose first journal file has this number.
pub(super) fn name(number: u64) -> String {
    format!("tidemark-{number:020}.journal-manifest")
}

/// The inverse of [`name`].
pub(super) fn parse_name(name: &str) -> Option<u64> {
    name.strip_prefix("tidemark-")?.strip_suffix(".journal-manifest")?.parse().ok()
}

impl Manifest {
    /// The number after that of the last listed file.
    pub(super) fn end(&self) -> u64 {
        self.first + self.lengths.len() as u64
    }

    pub(super) fn encode(&self) -> Bytes {
        let mut bytes = MAGIC.to_vec();
        bytes.put_u64(self.first);
        bytes.put_u32(self.lengths.len() as u32);
        self.lengths.iter().for_each(|length| bytes.put_u64(*length));
        for copy in &self.last_frames {
            bytes.put_u32(copy.encoded_len() as u32);
            bytes.put_slice(&copy.encode());
        }
        bytes.put_u32(crc32c(&bytes));
        Bytes::from(bytes)
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Manifest> {
        let (body, _) = bytes.split_last_chunk().filter(|(body, crc)| crc32c(body).to_be_bytes() == **crc)?;
        let (magic, mut body) = body.split_first_chunk()?;
        let first = body.try_get_u64().ok()?;
        let files = match magic {
            MAGIC | MAGIC_V2 => body.try_get_u32().ok()? as usize,
            MAGIC_V1 => body.len() / 8,
            _ => return None,
        };
        let (lengths, mut copies) = body.split_at_checked(files * 8)?;
        let lengths = lengths.chunks_exact(8).map(|mut length| length.get_u64()).collect();
        let mut last_frames = Vec::new();
        while !copies.is_empty() {
            let len = if magic == MAGIC { copies.try_get_u32().ok()? as usize } else { copies.len() };
            last_frames.push(FrameCopy::decode(copies.split_off(..len)?)?);
        }
        Some(Manifest { first, lengths, last_frames })
    }
}

/// The valid manifests among the files with these names, by the number in their name.
pub(super) async fn read_all<D: Disk>(
    disk: &D,
    names: impl IntoIterator<Item = &String>,
) -> Result<BTreeMap<u64, Manifest>, DiskError> {
    let mut manifests = BTreeMap::new();
    for name in names {
        let Some(number) = parse_name(name) else { continue };
        match read_whole(disk, Path::new(name)).await {
            Ok(bytes) => manifests.extend(bytes.and_then(|it| Manifest::decode(&it)).map(|it| (number, it))),
            Err(CheckpointError::Disk(error)) => return Err(error),
            Err(CheckpointError::Malformed { .. }) => {}
        }
    }
    Ok(manifests)
}

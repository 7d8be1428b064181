//! The manifest of a process's journal files: which of them the logs need, and how much of each is fsynced.
//!
//! ```text
//! tidemark-NUMBER.journal-manifest     NUMBER is that of the process's first journal file
//!
//! "TMM1"  first: u64  length: u64...  CRC-32C of the preceding bytes: u32
//! ```
//!
//! The frames alone cannot show that a file, or the end of one, is missing. A manifest may understate: the
//! writer lists bytes only after their fsync, and stops listing a file before it reuses or removes it. A
//! replay needs no manifest, so an absent or invalid one is not an error.

use crate::checkpoint::{CheckpointError, read_whole};
use bytes::{Buf, BufMut, Bytes};
use records::batch::crc32c;
use runtime::{Disk, DiskError};
use std::path::Path;

const MAGIC: &[u8; 4] = b"TMM1";

/// The content of a manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Manifest {
    /// The number of the first file that a log may need.
    pub(super) first: u64,
    /// The fsynced bytes of that file and of each later one.
    pub(super) lengths: Vec<u64>,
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
        self.lengths.iter().for_each(|length| bytes.put_u64(*length));
        bytes.put_u32(crc32c(&bytes));
        Bytes::from(bytes)
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Manifest> {
        let (body, _) = bytes.split_last_chunk().filter(|(body, crc)| crc32c(body).to_be_bytes() == **crc)?;
        let mut numbers = body.strip_prefix(MAGIC)?.chunks_exact(8).map(|mut number| number.get_u64());
        Some(Manifest { first: numbers.next()?, lengths: numbers.collect() })
    }

    /// Returns `None` if the file is absent or invalid.
    pub(super) async fn read<D: Disk>(disk: &D, name: &str) -> Result<Option<Manifest>, DiskError> {
        match read_whole(disk, Path::new(name)).await {
            Ok(bytes) => Ok(bytes.and_then(|bytes| Manifest::decode(&bytes))),
            Err(CheckpointError::Disk(error)) => Err(error),
            Err(CheckpointError::Malformed { .. }) => Ok(None),
        }
    }
}

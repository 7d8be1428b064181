//! Reads a file in large pieces. A block that the device cannot read yields zeros, and is remembered.

use bytes::Bytes;
use model::limits::limits;
use records::batch::{BatchHeader, HEADER_LEN, crc32c_append};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

/// The unit in which a device fails.
const BLOCK_LEN: u64 = 4096;

pub(super) struct Blocks<F> {
    file: F,
    /// The file's length when it was opened.
    pub(super) len: u64,
    /// The bytes of the last read, which started at `chunk_at`.
    chunk: Bytes,
    chunk_at: u64,
    /// The numbers of the unreadable blocks. They are not read again, because each attempt can take seconds.
    unreadable: BTreeSet<u64>,
}

impl<F: File> Blocks<F> {
    pub(super) async fn open<D: Disk<File = F>>(disk: &D, path: &Path) -> Result<Blocks<F>, DiskError> {
        let file = disk.open(path, OpenMode::Read).await?;
        let len = file.len().await?;
        Ok(Blocks { file, len, chunk: Bytes::new(), chunk_at: 0, unreadable: BTreeSet::new() })
    }

    /// Whether a read has found an unreadable block in `range`.
    pub(super) fn has_unreadable(&self, range: Range<u64>) -> bool {
        self.unreadable.range(range.start / BLOCK_LEN..range.end.div_ceil(BLOCK_LEN)).next().is_some()
    }

    /// Up to `len` bytes from `position`; fewer where the file ends.
    pub(super) async fn read(&mut self, position: u64, len: usize) -> Result<Bytes, DiskError> {
        let end = position.saturating_add(len as u64).min(self.len);
        if end <= position {
            return Ok(Bytes::new());
        }
        if position < self.chunk_at || end > self.chunk_at + self.chunk.len() as u64 {
            self.chunk = self
                .load(position..end.max(position + limits().offline_read_bytes as u64).min(self.len))
                .await?;
            self.chunk_at = position;
        }
        let (from, to) = ((position - self.chunk_at) as usize, (end - self.chunk_at) as usize);
        Ok(self.chunk.slice(from..to.min(self.chunk.len())))
    }

    /// The batch header at `position`, if there is one.
    pub(super) async fn header(&mut self, position: u64) -> Result<Option<BatchHeader>, DiskError> {
        Ok(BatchHeader::parse(&self.read(position, HEADER_LEN).await?).ok())
    }

    /// Continues the checksum `crc` over `range`. A corrupt length can make that range very large.
    pub(super) async fn crc(&mut self, mut crc: u32, range: Range<u64>) -> Result<u32, DiskError> {
        for position in range.clone().step_by(limits().offline_read_bytes) {
            let len = (range.end - position).min(limits().offline_read_bytes as u64) as usize;
            crc = crc32c_append(crc, &self.read(position, len).await?);
        }
        Ok(crc)
    }

    async fn load(&mut self, range: Range<u64>) -> Result<Bytes, DiskError> {
        if !self.has_unreadable(range.clone())
            && let Some(bytes) = self.try_read(range.clone()).await?
        {
            return Ok(bytes);
        }
        let mut bytes = Vec::new();
        for block in range.start / BLOCK_LEN..range.end.div_ceil(BLOCK_LEN) {
            let part = range.start.max(block * BLOCK_LEN)..range.end.min((block + 1) * BLOCK_LEN);
            if !self.unreadable.contains(&block) {
                match self.try_read(part.clone()).await? {
                    Some(read) => bytes.extend_from_slice(&read),
                    None => drop(self.unreadable.insert(block)),
                }
            }
            bytes.resize((part.end - range.start) as usize, 0);
        }
        Ok(bytes.into())
    }

    async fn try_read(&self, range: Range<u64>) -> Result<Option<Bytes>, DiskError> {
        match self.file.read_at(range.start, (range.end - range.start) as usize).await {
            Err(error) if error.kind == DiskErrorKind::Unreadable => Ok(None),
            read => read.map(Some),
        }
    }
}

//! A segment's sparse index: a file of fixed-size entries in ascending order.
//!
//! The index of the active segment grows in memory, and is written in large pieces and when the segment is
//! sealed. Indexes of sealed segments are not cached, and a lookup reads only what it needs. Indexes are
//! hints: a reader validates the batch that an entry points to, and recovery rebuilds them from the batches.

use bytes::Bytes;
use model::Offset;
use model::limits::limits;
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::path::Path;

/// An index entry. Keys strictly increase within a file.
pub(crate) trait IndexEntry: Copy + Send + Sync + 'static {
    /// Size of an entry in bytes.
    const LEN: usize;
    /// The suffix of the index's file name.
    const SUFFIX: &'static str;

    /// Appends the stored form to `out`. `base` is the segment's base offset.
    fn encode(&self, base: Offset, out: &mut Vec<u8>);

    /// Decodes exactly `LEN` bytes. Every byte pattern is a valid entry.
    fn decode(base: Offset, bytes: &[u8]) -> Self;
}

/// The index of a segment that is being written.
#[derive(Clone, Debug)]
pub(crate) struct Index<E> {
    base: Offset,
    /// Number of entries in the file.
    persisted: u32,
    /// Later entries, which are only in memory.
    tail: Vec<E>,
    /// The last entry, in the file or in memory.
    last: Option<E>,
}

impl<E: IndexEntry> Index<E> {
    /// The index of a new segment.
    pub(crate) fn new(base: Offset) -> Index<E> {
        Index { base, persisted: 0, tail: Vec::new(), last: None }
    }

    /// An index whose file starts with `persisted` entries, of which `last` is the last.
    pub(crate) fn on_file(base: Offset, persisted: u32, last: Option<E>) -> Index<E> {
        assert_eq!(
            persisted == 0,
            last.is_none(),
            "the last entry does not match the entry count {persisted}"
        );
        Index { base, persisted, tail: Vec::new(), last }
    }

    /// The total number of entries.
    pub(crate) fn entries(&self) -> u32 {
        self.persisted + self.tail.len() as u32
    }

    /// The number of entries in the file.
    pub(crate) fn persisted(&self) -> u32 {
        self.persisted
    }

    /// The last entry.
    pub(crate) fn last(&self) -> Option<E> {
        self.last
    }

    /// Entries that are not in the file.
    pub(crate) fn tail(&self) -> &[E] {
        &self.tail
    }

    /// Appends an entry. The caller guarantees the order.
    pub(crate) fn push(&mut self, entry: E) {
        self.tail.push(entry);
        self.last = Some(entry);
    }

    /// Moves the in-memory entries to the file. With `exact`, also truncates the file after the last entry.
    /// On an error the entries stay in memory, and the next call repeats the write. Returns the file, for an
    /// fsync.
    pub(crate) async fn write_out<D: Disk>(
        &mut self,
        disk: &D,
        dir: &Path,
        exact: bool,
    ) -> Result<D::File, DiskError> {
        let path = crate::names::segment_file(dir, self.base, E::SUFFIX);
        // A stale file is emptied and not replaced, because a crash could restore it after the fsync.
        let mode = if self.persisted == 0 { OpenMode::Truncate } else { OpenMode::Write };
        let file = disk.open(&path, mode).await?;
        let end = u64::from(self.persisted) * E::LEN as u64;
        if !self.tail.is_empty() {
            file.write_at(end, vec![encode_all(self.base, &self.tail)]).await?;
        }
        if exact {
            file.set_len(end + (self.tail.len() * E::LEN) as u64).await?;
        }
        self.persisted += self.tail.len() as u32;
        self.tail.clear();
        Ok(file)
    }
}

/// The content of an index file.
pub(crate) fn encode_all<E: IndexEntry>(base: Offset, entries: &[E]) -> Bytes {
    let mut out = Vec::with_capacity(entries.len() * E::LEN);
    for entry in entries {
        entry.encode(base, &mut out);
    }
    Bytes::from(out)
}

/// Opens an index. Returns `None` if it is missing.
pub(crate) async fn open<D: Disk, E: IndexEntry>(
    disk: &D,
    dir: &Path,
    base: Offset,
) -> Result<Option<D::File>, DiskError> {
    match disk.open(&crate::names::segment_file(dir, base, E::SUFFIX), OpenMode::Read).await {
        Err(error) if error.kind == DiskErrorKind::NotFound => Ok(None),
        file => file.map(Some),
    }
}

/// Binary search over the first `entries` entries of a file. `below` must hold for a prefix of them. Returns
/// the length of that prefix and its last entry. A missing or shorter file counts as empty.
pub(crate) async fn partition<D: Disk, E: IndexEntry>(
    disk: &D,
    dir: &Path,
    base: Offset,
    entries: u32,
    below: impl Fn(&E) -> bool + Send,
) -> Result<(u32, Option<E>), DiskError> {
    match entries {
        0 => Ok((0, None)),
        _ => partition_of(open::<D, E>(disk, dir, base).await?, base, entries, below).await,
    }
}

/// As [`partition`], for an open file.
pub(crate) async fn partition_of<F: File, E: IndexEntry>(
    file: Option<F>,
    base: Offset,
    entries: u32,
    below: impl Fn(&E) -> bool + Send,
) -> Result<(u32, Option<E>), DiskError> {
    let Some(file) = file.filter(|_| entries > 0) else { return Ok((0, None)) };
    // `below` holds for the entries before `low`, and not for those from `high` on.
    let (mut low, mut high) = (0, entries);
    while high - low > limits().index_block_entries {
        let middle = low + (high - low) / 2;
        let bytes = file.read_at(u64::from(middle) * E::LEN as u64, E::LEN).await?;
        if bytes.len() < E::LEN {
            return Ok((0, None));
        }
        if below(&E::decode(base, &bytes)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    let first = low.saturating_sub(1);
    let len = (high - first) as usize * E::LEN;
    let bytes = file.read_at(u64::from(first) * E::LEN as u64, len).await?;
    if bytes.len() < len {
        return Ok((0, None));
    }
    let block: Vec<E> = bytes.chunks_exact(E::LEN).map(|entry| E::decode(base, entry)).collect();
    let within = block.partition_point(below);
    let last = within.checked_sub(1).map(|index| block[index]);
    Ok((first + within as u32, last))
}

/// The last of the first `entries` entries of a file; `None` when the file is missing or shorter.
pub(crate) async fn last_on_file<D: Disk, E: IndexEntry>(
    disk: &D,
    dir: &Path,
    base: Offset,
    entries: u32,
) -> Result<Option<E>, DiskError> {
    match entries {
        0 => Ok(None),
        _ => last_of(open::<D, E>(disk, dir, base).await?, base, entries).await,
    }
}

/// As [`last_on_file`], for an open file.
pub(crate) async fn last_of<F: File, E: IndexEntry>(
    file: Option<F>,
    base: Offset,
    entries: u32,
) -> Result<Option<E>, DiskError> {
    let (Some(file), Some(last)) = (file, entries.checked_sub(1)) else { return Ok(None) };
    let bytes = file.read_at(u64::from(last) * E::LEN as u64, E::LEN).await?;
    Ok((bytes.len() == E::LEN).then(|| E::decode(base, &bytes)))
}

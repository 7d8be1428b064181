//! One of the writes that [`Disk::write_many`] performs together.

use crate::{Disk, DiskError, DiskErrorKind, File};
use bytes::Bytes;
use std::ops::Range;

/// The arguments of [`File::write_at`], and what follows if it succeeds.
#[derive(Clone, Debug)]
pub struct FileWrite<F> {
    /// The file.
    pub file: F,
    /// The position of the first part.
    pub offset: u64,
    /// The data. Without parts, nothing is written.
    pub parts: Vec<Bytes>,
    /// The next step.
    pub then: AfterWrite,
}

/// What follows a successful write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AfterWrite {
    /// The data stays in the page cache.
    Nothing,
    /// [`File::start_writeback`] of this range.
    StartWriteback(Range<u64>),
    /// [`File::sync`].
    Sync,
}

/// [`Disk::write_many`] in terms of the other operations.
pub(crate) async fn write_in_turn<D: Disk>(
    disk: &D,
    writes: Vec<FileWrite<D::File>>,
) -> Vec<Result<(), DiskError>> {
    let (mut results, mut to_sync) = (Vec::with_capacity(writes.len()), Vec::new());
    for FileWrite { file, offset, parts, then } in writes {
        let written = if parts.is_empty() { Ok(()) } else { file.write_at(offset, parts).await };
        match then {
            AfterWrite::StartWriteback(range) if written.is_ok() => file.start_writeback(range).await,
            AfterWrite::Sync if written.is_ok() => to_sync.push((results.len(), file)),
            _ => {}
        }
        results.push(written);
    }
    let (indexes, files): (Vec<usize>, Vec<D::File>) = to_sync.into_iter().unzip();
    if !files.is_empty()
        && let Err(error) = disk.sync_many(files).await.map_err(failed_sync)
    {
        indexes.into_iter().for_each(|index| results[index] = Err(error.clone()));
    }
    results
}

/// Keeps a caller from taking a failed sync for a write that it may retry.
pub fn failed_sync(error: DiskError) -> DiskError {
    if error.is_shortage() { DiskError { kind: DiskErrorKind::Io, ..error } } else { error }
}

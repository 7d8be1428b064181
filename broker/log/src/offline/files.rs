//! Classifies the files of a data directory by name, and decodes those that have no batches.

use crate::aborted::AbortedTransaction;
use crate::checkpoint::read_optional;
use crate::index::IndexEntry;
use crate::names;
use crate::offset_index::OffsetEntry;
use crate::producers::{self, Producers};
use crate::time_index::TimeEntry;
use model::{Offset, Timestamp};
use runtime::{Disk, DiskError};
use std::path::Path;

/// The suffix of a corrupt file that is kept for the operator.
pub(super) const KEPT: &str = ".corrupt";

/// The format of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// A segment.
    Segment,
    /// A segment's `.index`.
    OffsetIndex,
    /// A segment's `.timeindex`.
    TimeIndex,
    /// A segment's `.txnindex`.
    TransactionIndex,
    /// A producer snapshot.
    ProducerSnapshot,
    /// A snapshot of the metadata.
    MetadataSnapshot,
    /// A file of the journal.
    Journal,
}

impl FileKind {
    /// The format that a file's name indicates. Further suffixes, such as `.corrupt`, are ignored.
    pub fn of(path: &Path) -> Option<FileKind> {
        name(path).split('.').skip(1).find_map(|suffix| match suffix {
            "log" => Some(FileKind::Segment),
            "index" => Some(FileKind::OffsetIndex),
            "timeindex" => Some(FileKind::TimeIndex),
            "txnindex" => Some(FileKind::TransactionIndex),
            "snapshot" => Some(FileKind::ProducerSnapshot),
            "checkpoint" => Some(FileKind::MetadataSnapshot),
            "journal" => Some(FileKind::Journal),
            _ => None,
        })
    }
}

pub(super) fn name(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

pub(super) fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new(""))
}

/// The offset in a file's name. The offsets in a metadata snapshot are unrelated to its name.
pub(super) fn segment_base(path: &Path) -> Option<Offset> {
    names::first_offset(name(path)).filter(|_| FileKind::of(path) != Some(FileKind::MetadataSnapshot))
}

/// The entries of an index, and whether the file ends with a whole entry.
pub(super) async fn index_entries<D: Disk, E: IndexEntry>(
    disk: &D,
    path: &Path,
) -> Result<Option<(Vec<E>, bool)>, DiskError> {
    let base = segment_base(path).unwrap_or(Offset::ZERO);
    Ok(read_optional(disk, path).await?.map(|bytes| {
        (bytes.chunks_exact(E::LEN).map(|entry| E::decode(base, entry)).collect(), bytes.len() % E::LEN == 0)
    }))
}

/// The offsets and positions in an offset index. `None` if it is unreadable.
pub async fn offset_index<D: Disk>(disk: &D, path: &Path) -> Result<Option<Vec<(Offset, u32)>>, DiskError> {
    let read = index_entries::<D, OffsetEntry>(disk, path).await?;
    Ok(read.map(|(entries, _)| entries.iter().map(|entry| (entry.offset, entry.position)).collect()))
}

/// The timestamps and offsets in a time index. `None` if it is unreadable.
pub async fn time_index<D: Disk>(
    disk: &D,
    path: &Path,
) -> Result<Option<Vec<(Timestamp, Offset)>>, DiskError> {
    let read = index_entries::<D, TimeEntry>(disk, path).await?;
    Ok(read.map(|(entries, _)| entries.iter().map(|entry| (entry.timestamp, entry.offset)).collect()))
}

/// The entries of a transaction index. `None` if it is malformed or unreadable.
pub async fn transaction_index<D: Disk>(
    disk: &D,
    path: &Path,
) -> Result<Option<Vec<AbortedTransaction>>, DiskError> {
    Ok(read_optional(disk, path).await?.and_then(|bytes| crate::transaction_index::decode(&bytes)))
}

/// The producers in a snapshot. `None` if it is corrupt or unreadable.
pub async fn producer_snapshot<D: Disk>(disk: &D, path: &Path) -> Result<Option<Producers>, DiskError> {
    let end = segment_base(path).unwrap_or(Offset::ZERO);
    Ok(read_optional(disk, path).await?.and_then(|bytes| producers::decode_snapshot(&bytes, end)))
}

//! Reads the batches of a log that is not open. Nothing is recovered or written.

use crate::batch_scanner::{BatchScanner, ScanStep};
use crate::names::{self, FileName, segment_file};
use bytes::Bytes;
use model::Offset;
use records::batch::BatchHeader;
use runtime::{Disk, DiskError, EntryKind, OpenMode};
use std::path::Path;

/// Passes each batch in the segment files of `dir` to `visit`, in the order of the files, also those below
/// the log start offset. A batch with a wrong checksum ends its segment: whether that is a torn write or
/// corruption is for recovery to decide.
pub async fn inspect<D: Disk>(
    disk: &D,
    dir: &Path,
    mut visit: impl FnMut(&BatchHeader, &Bytes),
) -> Result<(), DiskError> {
    let entries = disk.list(dir).await?;
    let segment = |entry: &runtime::Entry| match (FileName::parse(&entry.name), &entry.kind) {
        (FileName::Log(base), EntryKind::File { len }) if *len > 0 => Some((base, *len)),
        _ => None,
    };
    let segments: Vec<(Offset, u64)> = entries.iter().filter_map(segment).collect();
    for (base, len) in segments {
        let file = disk.open(&segment_file(dir, base, names::LOG), OpenMode::Read).await?;
        let mut walk = BatchScanner::new(file, 0, len);
        while let ScanStep::Batch(at) = walk.next().await?
            && let Ok(batch) = walk.read_verified(&at).await?
        {
            visit(&at.header, &batch);
        }
    }
    Ok(())
}

//! Detection of a compacted log that has missed tombstones or transaction markers.
//!
//! ```text
//! opened after a possible rollback ─▶ marked ─┬─ it catches up, leads or is emptied ─▶ the mark is removed
//!                                             └─ the leader's next batches have a gap ─▶ replicated again
//! ```
//!
//! A cleaner removes those records once every replica has had them, so only a replica that was restored from
//! an older copy can miss one. A gap proves that the leader has committed more than this log has. So the log
//! is never the only or the best copy, and `replicas::corrupt_logs` can set it aside.

use model::Offset;
use model::time::Duration;
use records::batch::BatchHeader;
use runtime::{Disk, DiskError, DiskErrorKind, Entry, OpenMode};
use std::path::Path;
use storage::checkpoints::DirectoryAge;

/// An empty file in the log's directory. It keeps the suspicion through restarts.
pub(super) const MARK: &str = "may-be-outdated";

/// The longest downtime that is never taken for a rollback.
const OUTAGE_MAX: Duration = Duration::from_secs(3_600);

/// Whether a directory may be a copy from before a tombstone that has expired since.
///
/// A copy from the broker's last run looks like a kill, so only its age can show that. The other half of
/// `delete.retention.ms` allows for the replica's lag at the time of the copy, and for clocks that differ.
pub(super) fn is_suspect(age: DirectoryAge, is_clean: bool, delete_retention_ms: u64) -> bool {
    let limit = Duration::from_millis(delete_retention_ms / 2).max(OUTAGE_MAX);
    age.is_rolled_back || (!is_clean && age.downtime > limit)
}

/// Whether the log in `dir` is marked. Durably marks a suspect one, unless the disk is full. `entries` is the
/// directory's listing, which is read here if it is not known.
pub(super) async fn find_or_mark<D: Disk>(
    disk: &D,
    dir: &Path,
    entries: &mut Option<Vec<Entry>>,
    is_suspect: bool,
) -> Result<bool, DiskError> {
    if entries.is_none() {
        *entries = Some(disk.list(dir).await?);
    }
    let is_marked = entries.iter().flatten().any(|entry| entry.name == MARK);
    if is_suspect && !is_marked {
        match disk.open(&dir.join(MARK), OpenMode::Truncate).await {
            // A failed fsync must not count as a full disk, after which the caller would try again.
            Ok(_) => disk.sync_dir(dir).await.map_err(|it| DiskError { kind: DiskErrorKind::Io, ..it })?,
            Err(error) if error.is_shortage() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(is_marked || is_suspect)
}

/// Whether the batches have a record at every offset from `from` to their end.
pub fn has_every_offset(from: Offset, mut headers: impl Iterator<Item = BatchHeader>) -> bool {
    let end = headers.try_fold(from, |end, header| {
        Some(header.next_offset()).filter(|next| next.0 - end.0 == i64::from(header.record_count))
    });
    end.is_some()
}

#[cfg(test)]
#[path = "outdated_logs_test.rs"]
mod tests;

//! Removes the journal of earlier processes, or quarantines it if a log could not be restored from it.

use super::format::FileId;
use crate::checkpoint::non_retriable;
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::path::Path;

/// An empty file that records that the journal may have acknowledged records which no log has.
pub(super) const QUARANTINE_FILE: &str = ".tidemark-quarantine-journal";
/// The file with which an operator allows logs to open without the records that cannot be restored. It is
/// removed with the journal, so it does not apply to a later loss.
pub(super) const ACCEPT_LOSS_FILE: &str = "accept-journal-loss";

/// Durably makes [`remove`] keep the journal files.
pub(crate) async fn request_quarantine<D: Disk>(disk: &D) -> Result<(), DiskError> {
    let file = disk.open(Path::new(QUARANTINE_FILE), OpenMode::Truncate).await?;
    file.sync().await.map_err(non_retriable)?;
    sync_names(disk).await
}

/// Durably removes a journal. After [`request_quarantine`], renames its files to `*.journal-corrupt` instead.
/// It can be interrupted and repeated.
pub(super) async fn remove<D: Disk>(
    disk: &D,
    files: &[FileId],
    manifests: &[String],
) -> Result<(), DiskError> {
    // A manifest that outlasted its files would report them as lost.
    remove_durably(disk, manifests).await?;
    let quarantines = existed(disk.open(Path::new(QUARANTINE_FILE), OpenMode::Read).await)?;
    for path in files.iter().map(|id| id.path()) {
        existed(match quarantines {
            true => disk.rename(&path, &path.with_extension("journal-corrupt")).await,
            false => disk.remove_file(&path).await,
        })?;
    }
    sync_names(disk).await?;
    remove_durably(disk, &[ACCEPT_LOSS_FILE, QUARANTINE_FILE]).await
}

/// Durably removes those of the log directory's files that exist.
pub(super) async fn remove_durably<D: Disk>(disk: &D, names: &[impl AsRef<Path>]) -> Result<(), DiskError> {
    let mut has_changed = false;
    for name in names {
        has_changed |= existed(disk.remove_file(name.as_ref()).await.map_err(non_retriable))?;
    }
    if has_changed { sync_names(disk).await } else { Ok(()) }
}

async fn sync_names<D: Disk>(disk: &D) -> Result<(), DiskError> {
    disk.sync_dir(Path::new("")).await.map_err(non_retriable)
}

/// Whether an operation has found its file.
fn existed<T>(result: Result<T, DiskError>) -> Result<bool, DiskError> {
    match result {
        Err(error) if error.kind == DiskErrorKind::NotFound => Ok(false),
        result => result.map(|_| true),
    }
}

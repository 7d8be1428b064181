//! Keeps a log's start offset in its directory while no checkpoint has it, so that an operator who puts the
//! files back does not get deleted records too.
//!
//! The offset is in the name of an empty file. Every broker that opens a log removes the `.deleted` files, so
//! the file never outlives a later change of the offset.

use super::checkpoints::{Checkpoints, ClosedLog};
use log::set_aside::RemovedLog;
use log::{PartitionName, Recovery};
use model::Offset;
use runtime::{Disk, DiskError, DiskErrorKind, Entry, OpenMode};
use std::path::Path;

const PREFIX: &str = "log-start-offset-";
const SUFFIX: &str = ".deleted";

/// Durably records `start` in the closed log `dir`, if a segment has earlier offsets. A directory that takes
/// no file is left as it is, because a full disk must not delay a deletion.
pub async fn save<D: Disk>(disk: &D, dir: &Path, start: Offset) -> Result<(), DiskError> {
    use DiskErrorKind::{Full, NotFound, TooManyFiles, Unreadable};
    let create = async {
        if start == Offset::ZERO || start <= RemovedLog::list(disk, dir).await?.start() {
            return Ok(None);
        }
        disk.open(&dir.join(format!("{PREFIX}{start}{SUFFIX}")), OpenMode::Truncate).await.map(Some)
    };
    match create.await.map(|file| file.is_some()) {
        Ok(true) => disk.sync_dir(dir).await,
        Ok(false) | Err(DiskError { kind: Full | TooManyFiles | NotFound | Unreadable, .. }) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Checkpoints a higher start offset that the directory of the log `name` has, before the log is opened.
/// Lists the directory unless `entries` has its listing. Returns how to recover the log.
pub async fn adopt<D: Disk>(
    disk: &D,
    checkpoints: &Checkpoints,
    name: &PartitionName,
    entries: &mut Option<Vec<Entry>>,
    mut log: ClosedLog,
) -> Result<Recovery, DiskError> {
    if entries.is_none() {
        *entries = Some(disk.list(&name.dir()).await?);
    }
    let offset = |entry: &Entry| entry.name.strip_prefix(PREFIX)?.strip_suffix(SUFFIX)?.parse().ok();
    let saved = entries.iter().flatten().filter_map(offset).max().map(Offset);
    if let Some(start) = saved.filter(|start| *start > log.recovery.log_start) {
        log.recovery.log_start = start;
        checkpoints.adopt(name.clone(), log).await?;
    }
    Ok(log.recovery)
}

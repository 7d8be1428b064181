//! Finds the partitions that an operator has moved to another log directory while the node was stopped.
//!
//! Such a partition has left its checkpoint entries behind and, after a kill, the records that only the
//! journal has. Both are carried over before any log is opened, because a directory removes its old journal
//! after its last log.
//!
//! This also removes the entries that an interrupted move has left in a directory without the partition.
//! They would make a later replica there look as if it had lost its records.

use super::checkpoints::{CheckpointedState, ClosedLog};
use super::dir_rename;
use super::log_dir::LogDir;
use log::{Log, LogConfig, OnLoss, PartitionName, Recovery};
use runtime::{Disk, DiskError, EntryKind, File, OfflineReason, OpenMode};
use std::collections::BTreeSet;
use std::path::Path;
use tracing::{error, warn};

/// One directory, as the start has found it.
struct Listed<'a, D: Disk> {
    path: &'a str,
    dir: &'a LogDir<D>,
    logs: BTreeSet<PartitionName>,
    futures: BTreeSet<PartitionName>,
    /// The logs with checkpoint entries.
    entries: BTreeSet<PartitionName>,
}

/// Completes the moves between `dirs`, each with its path. The error is a reason not to start.
pub async fn complete<D: Disk>(dirs: &[(&str, &LogDir<D>)]) -> Result<(), String> {
    let mut all = Vec::new();
    for (path, dir) in dirs {
        let Some(names) = fail_on_error(dir, dir_rename::dirs(&dir.disk).await) else { continue };
        let logs = names.iter().filter_map(|name| PartitionName::from_dir(name)).collect();
        let futures = names.iter().filter_map(|name| PartitionName::from_future_dir(name)).collect();
        all.push(Listed { path, dir, logs, futures, entries: dir.checkpoints.names().await });
    }
    for to in &all {
        for name in &to.logs {
            let Some(from) = origin(&all, to, name).await else { continue };
            warn!(dir = %name, from = from.path, to = to.path, "found a partition that was moved by hand");
            carry_over(from.dir, to.dir, name).await.map_err(|why| {
                format!(
                    "{name} was moved by hand from {0} to {1}, and cannot be restored there: {why}. Move it \
                     back to {0}, and start the node again",
                    from.path, to.path
                )
            })?;
        }
    }
    for Listed { dir, logs, futures, entries, .. } in &all {
        let is_elsewhere = |name: &&PartitionName| all.iter().any(|other| other.logs.contains(name));
        let stale = entries.difference(logs).filter(|name| futures.contains(name) || is_elsewhere(name));
        let stale = Vec::from_iter(stale.cloned());
        if !stale.is_empty() {
            fail_on_error(dir, dir.checkpoints.remove(stale).await);
        }
        if logs.is_empty() {
            // No log will be opened here, which would remove the old journal.
            dir.checkpoints.skip_recovery(vec![PartitionName::metadata()]).await;
        }
    }
    Ok(())
}

fn fail_on_error<D: Disk, T>(dir: &LogDir<D>, result: Result<T, DiskError>) -> Option<T> {
    let failed = |error: &DiskError| {
        if !error.is_shortage() {
            error!(%error, "cannot use a log directory");
            dir.failure.fail(OfflineReason::WriteFailed);
        }
    };
    result.inspect_err(failed).ok()
}

/// The directory from which the log `name` in `to` was moved, if it was.
async fn origin<'a, D: Disk>(
    all: &'a [Listed<'a, D>],
    to: &Listed<'_, D>,
    name: &PartitionName,
) -> Option<&'a Listed<'a, D>> {
    let others = || all.iter().filter(|other| !other.logs.contains(name));
    let with_entry = others().find(|other| other.entries.contains(name) && !other.futures.contains(name));
    let has_entry = to.entries.contains(name);
    if *name == PartitionName::metadata() || (has_entry && with_entry.is_none()) {
        return None;
    }
    // A new log has no entry yet.
    for other in others() {
        let journal = other.dir.checkpoints.checkpointed_state(name.clone()).await.journal;
        if journal.has_entries_for(&to.dir.disk, &name.dir()).await == Ok(true) {
            return Some(other);
        }
    }
    with_entry.filter(|_| !has_entry)
}

/// Makes the log durable in its new directory, with the records of the old journal. It can be repeated.
async fn carry_over<D: Disk>(from: &LogDir<D>, to: &LogDir<D>, name: &PartitionName) -> Result<(), String> {
    let text = |error: DiskError| error.to_string();
    let CheckpointedState { recovery, high_watermark, journal, .. } =
        from.checkpoints.checkpointed_state(name.clone()).await;
    let recovery = Recovery { settled: false, ..recovery };
    sync_files(&to.disk, &name.dir()).await.map_err(text)?;
    if !journal.is_empty() && log::has_journal_token(&to.disk, &name.dir()).await.map_err(text)? {
        let config = LogConfig { producers: true, ..LogConfig::default() };
        let opened = Log::open(to.disk.clone(), name.dir(), config, recovery).await;
        let (mut log, _) = opened.map_err(|error| error.to_string())?;
        let on_loss = OnLoss::Fail { was_killed: recovery.killed };
        log.replay_journal(&from.disk, &journal, on_loss).await.map_err(|error| error.to_string())?;
    }
    to.checkpoints.adopt(name.clone(), ClosedLog { recovery, high_watermark }).await.map_err(text)
}

/// `mv` does not fsync what it has copied.
async fn sync_files<D: Disk>(disk: &D, dir: &Path) -> Result<(), DiskError> {
    for entry in disk.list(dir).await?.iter().filter(|entry| entry.kind != EntryKind::Dir) {
        disk.open(&dir.join(&entry.name), OpenMode::Read).await?.sync().await?;
    }
    disk.sync_dir(dir).await?;
    disk.sync_dir(Path::new("")).await
}

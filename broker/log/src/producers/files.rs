//! Producer snapshot files, stored next to a log's segments under Kafka's names.
//!
//! ```text
//! topic-0/
//!   00000000000000000000.log
//!   00000000000000004711.log  00000000000000004711.snapshot      the producer state below offset 4711
//!   00000000000000005000.snapshot                                written at the log end on close
//! ```
//!
//! A snapshot is written at each roll, when the log is closed, and now and then within the active segment
//! (see `recovery::snapshot`). It gets its final name only after an fsync. If the disk corrupts it later, it
//! is removed and the previous one is used. Opening or truncating a log loads the latest snapshot within the
//! log and replays the batches after it (see `replay`).
//!
//! A snapshot beyond the log end describes lost or truncated records, and is durably removed before the next
//! append. A snapshot below the log start is removed once a later one exists at or below the first segment's
//! base offset, so the table can always be rebuilt from files.

use super::encoding::{decode, encode};
use super::{Marker, Producer, Producers};
use crate::CheckpointError;
use crate::aborted::AbortedTransaction;
use crate::names::{self, TEMPORARY, segment_file};
use crate::stable::UnstableHistory;
use crate::transaction_index::TransactionIndex;
use model::Offset;
use records::batch::BatchHeader;
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// A log's producer table, its snapshot files and the history of its transactions.
#[derive(Clone, Default)]
pub(crate) struct ProducerState {
    pub(crate) table: Producers,
    /// The offsets of the snapshots in the directory.
    pub(crate) snapshots: BTreeSet<Offset>,
    pub(crate) transactions: TransactionIndex,
    pub(crate) unstable: UnstableHistory,
}

impl ProducerState {
    /// Applies a batch that is in the log. `bytes` returns the whole batch, and is called only for a marker.
    pub(crate) fn apply(&mut self, header: &BatchHeader, bytes: impl FnOnce() -> bytes::Bytes) {
        let marker = Marker::is_in(header).then(bytes).as_ref().and_then(Marker::read);
        let Some(Marker { aborts, .. }) = marker else { return self.table.apply(header, None) };
        let (producer, offset) = (header.producer_id, header.last_offset());
        let (open, oldest) =
            (self.table.get(producer).and_then(Producer::transaction), self.table.first_open_offset());
        self.table.apply(header, marker);
        let Some(first) = open else { return };
        if open == oldest {
            self.unstable.record(first, offset);
        }
        if aborts {
            let last_stable = self.table.first_open_offset().unwrap_or(header.next_offset());
            self.transactions.aborted.insert(AbortedTransaction {
                producer,
                first,
                marker: offset,
                last_stable,
            });
        }
    }

    /// The content of a snapshot file.
    pub(crate) fn encode(&self) -> bytes::Bytes {
        encode(&self.table)
    }

    /// Writes a snapshot under a temporary name, for the caller to fsync and publish. Returns `None` if it
    /// already exists or the disk is full. A snapshot only shortens the replay at the next start.
    pub(crate) async fn write<D: Disk>(
        &self,
        disk: &D,
        dir: &Path,
        at: Offset,
    ) -> Result<Option<D::File>, DiskError> {
        if self.snapshots.contains(&at) {
            return Ok(None);
        }
        let path = temp_path(dir, at);
        let written = async {
            let file = disk.open(&path, OpenMode::Truncate).await?;
            file.write_at(0, vec![encode(&self.table)]).await?;
            Ok::<_, DiskError>(Some(file))
        };
        match written.await {
            Err(error) if error.is_shortage() => {
                // Free the space of the partial file. The next start would also remove it.
                let _ = disk.remove_file(&path).await;
                Ok(None)
            }
            written => written,
        }
    }

    /// Renames an fsynced snapshot to its final name, which is durable after an fsync of the directory.
    pub(crate) async fn publish<D: Disk>(
        &mut self,
        disk: &D,
        dir: &Path,
        at: Offset,
    ) -> Result<(), DiskError> {
        disk.rename(&temp_path(dir, at), &segment_file(dir, at, names::PRODUCERS)).await?;
        self.snapshots.insert(at);
        Ok(())
    }

    /// Removes the snapshots beyond `end`, and returns whether there were any. The removal is durable after
    /// an fsync of the directory.
    pub(crate) async fn remove_beyond<D: Disk>(
        &mut self,
        disk: &D,
        dir: &Path,
        end: Offset,
    ) -> Result<bool, DiskError> {
        self.retain(disk, dir, |at| at <= end).await
    }

    /// The snapshots that are obsolete once the first segment starts at `first`.
    pub(crate) fn obsolete_snapshots(&self, first: Offset) -> Vec<Offset> {
        let Some(kept) = self.snapshots.range(..=first).next_back() else { return Vec::new() };
        self.snapshots.range(..kept).copied().collect()
    }

    pub(super) async fn retain<D: Disk>(
        &mut self,
        disk: &D,
        dir: &Path,
        keep: impl Fn(Offset) -> bool,
    ) -> Result<bool, DiskError> {
        let obsolete: Vec<Offset> = self.snapshots.iter().copied().filter(|at| !keep(*at)).collect();
        // Remove the latest first, because recovery after a crash uses the latest snapshot within the log.
        for at in obsolete.iter().rev() {
            remove(disk, dir, *at).await?;
            self.snapshots.remove(at);
        }
        Ok(!obsolete.is_empty())
    }

    /// Loads the latest valid snapshot, and removes later corrupt ones. Returns its offset.
    pub(super) async fn load<D: Disk>(&mut self, disk: &D, dir: &Path) -> Result<Option<Offset>, DiskError> {
        self.table = Producers::default();
        while let Some(at) = self.snapshots.last().copied() {
            if let Some(table) = read(disk, dir, at).await? {
                self.table = table;
                return Ok(Some(at));
            }
            remove(disk, dir, at).await?;
            self.snapshots.remove(&at);
        }
        Ok(None)
    }
}

/// Removes a snapshot if it exists.
pub(crate) async fn remove<D: Disk>(disk: &D, dir: &Path, at: Offset) -> Result<(), DiskError> {
    match disk.remove_file(&segment_file(dir, at, names::PRODUCERS)).await {
        Err(error) if error.kind != DiskErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Reads a snapshot. Returns `None` if it is corrupt, unreadable or missing.
pub(crate) async fn read<D: Disk>(disk: &D, dir: &Path, at: Offset) -> Result<Option<Producers>, DiskError> {
    let path = segment_file(dir, at, names::PRODUCERS);
    match crate::checkpoint::read_whole(disk, &path).await {
        Ok(bytes) => Ok(bytes.and_then(|bytes| decode(&bytes, at))),
        Err(CheckpointError::Disk(error)) if error.kind != DiskErrorKind::Unreadable => Err(error),
        Err(_) => Ok(None),
    }
}

fn temp_path(dir: &Path, at: Offset) -> PathBuf {
    segment_file(dir, at, &format!("{}{TEMPORARY}", names::PRODUCERS))
}

#[cfg(test)]
#[path = "files_test.rs"]
mod tests;

//! Producer snapshot files, stored next to a log's segments under Kafka's names.
//!
//! ```text
//! topic-0/
//!   00000000000000000000.log
//!   00000000000000004711.log  00000000000000004711.snapshot      the producer state below offset 4711
//!   00000000000000005000.snapshot                                written at the log end on close
//! ```
//!
//! A snapshot is written at each roll and when the log is closed. It gets its final name only after an fsync.
//! If the disk corrupts it later, it is removed and the previous one is used. Opening or truncating a log
//! loads the latest snapshot within the log and replays the batches after it.
//!
//! A snapshot beyond the log end describes lost or truncated records, and is durably removed before the next
//! append. A snapshot below the log start is removed once a later one exists at or below the first segment's
//! base offset, so the table can always be rebuilt from files.

use super::encoding::{decode, encode};
use super::{Marker, Producers};
use crate::aborted::TransactionIndex;
use crate::batch_scanner::{BatchScanner, ScanStep};
use crate::names::{self, TEMPORARY, segment_file};
use crate::{CheckpointError, Log};
use model::Offset;
use records::batch::BatchHeader;
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// A log's producer table, its snapshot files and its aborted transactions.
#[derive(Default)]
pub(crate) struct ProducerState {
    pub(crate) table: Producers,
    /// The offsets of the snapshots in the directory.
    pub(crate) snapshots: BTreeSet<Offset>,
    pub(crate) transactions: TransactionIndex,
}

impl ProducerState {
    /// Applies a batch that is in the log. `bytes` returns the whole batch, and is called only for a marker.
    pub(crate) fn apply(&mut self, header: &BatchHeader, bytes: impl FnOnce() -> bytes::Bytes) {
        let control = Marker::is_in(header).then(bytes);
        if let Some(control) = &control {
            self.transactions.apply(header, control, &self.table);
        }
        self.table.apply(header, control.as_ref().and_then(Marker::read));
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
            Ok(Some(file))
        };
        match written.await {
            Err(DiskError { kind: DiskErrorKind::NoSpace, .. }) => {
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

    async fn retain<D: Disk>(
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
    async fn load<D: Disk>(&mut self, disk: &D, dir: &Path) -> Result<Option<Offset>, DiskError> {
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

impl<D: Disk> Log<D> {
    /// Rebuilds the producer state of a newly opened log. `found` holds the snapshots in its directory.
    pub(crate) async fn load_producers(
        &mut self,
        found: BTreeSet<Offset>,
        transaction_indexes: &[Offset],
    ) -> Result<(), DiskError> {
        if !self.config.producers {
            return Ok(());
        }
        let transactions = TransactionIndex::load(&self.disk, &self.dir, transaction_indexes).await?;
        self.producer_state = ProducerState { table: Producers::default(), snapshots: found, transactions };
        self.truncate_aborted().await?;
        if self.producer_state.remove_beyond(&self.disk, &self.dir, self.end.0).await? {
            self.disk.sync_dir(&self.dir).await?;
        }
        let from = self.producer_state.load(&self.disk, &self.dir).await?;
        let mut wanted: BTreeSet<Offset> = self.segment_bases().collect();
        wanted.extend(from);
        let first = wanted.first().copied().expect("a segment at least");
        wanted.extend(self.producer_state.snapshots.range(..=first).next_back());
        self.producer_state.retain(&self.disk, &self.dir, |at| wanted.contains(&at)).await?;
        self.replay_producers(from).await
    }

    /// Rebuilds the producer state after a truncation, if the removed batches affected it.
    pub(crate) async fn reload_producers(&mut self) -> Result<(), DiskError> {
        if self.producer_state.remove_beyond(&self.disk, &self.dir, self.end.0).await? {
            self.disk.sync_dir(&self.dir).await?;
        }
        self.truncate_aborted().await?;
        if self.producer_state.table.is_valid_at(self.end.0) {
            return Ok(());
        }
        let from = self.producer_state.load(&self.disk, &self.dir).await?;
        self.replay_producers(from).await
    }

    /// Replays the batches from a snapshot's offset on, or all batches if there is no snapshot.
    async fn replay_producers(&mut self, from: Option<Offset>) -> Result<(), DiskError> {
        let from = from.unwrap_or(Offset::ZERO);
        let sealed = self.sealed.iter().map(|segment| (segment.base, segment.size));
        let segments: Vec<(Offset, u64)> = sealed.chain([(self.active.base, self.active.size)]).collect();
        let ends = segments.iter().skip(1).map(|(base, _)| *base).chain([self.end.0]);
        for ((base, size), end) in segments.iter().zip(ends).filter(|(_, end)| *end > from) {
            self.replay_segment(*base, *size, from, end).await?;
        }
        Ok(())
    }

    /// Replays a segment's batches between two offsets. Corrupt data is skipped here, and reported when a
    /// reader reaches it.
    async fn replay_segment(
        &mut self,
        base: Offset,
        size: u64,
        from: Offset,
        end: Offset,
    ) -> Result<(), DiskError> {
        let file = match self.active.file.clone().filter(|_| base == self.active.base) {
            Some(file) => file,
            None => self.disk.open(&segment_file(&self.dir, base, names::LOG), OpenMode::Read).await?,
        };
        let mut scanner = BatchScanner::new(file, 0, size);
        while let ScanStep::Batch(at) = scanner.next().await? {
            if at.header.base_offset >= end {
                break;
            }
            if at.header.base_offset < from || !at.header.has_producer_id() {
                continue;
            }
            let bytes = match Marker::is_in(&at.header) {
                true => scanner.read_verified(&at).await?.ok(),
                false => None,
            };
            self.producer_state.apply(&at.header, || bytes.unwrap_or_default());
        }
        Ok(())
    }

    fn segment_bases(&self) -> impl Iterator<Item = Offset> {
        self.sealed.iter().map(|segment| segment.base).chain([self.active.base])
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
async fn read<D: Disk>(disk: &D, dir: &Path, at: Offset) -> Result<Option<Producers>, DiskError> {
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

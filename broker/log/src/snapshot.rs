//! Metadata snapshot files (KIP-630), stored next to the log under Kafka's names.
//!
//! ```text
//! __cluster_metadata-0/
//!   00000000000000004711-0000000003.checkpoint        complete, durable, immutable: the state below 4711
//!   00000000000000005000-0000000003.checkpoint.part   being written; removed at the next start
//! ```
//!
//! A file gets its final name only after it is validated and fsynced, so it can be loaded unless the disk
//! corrupted it later. After [`Writer::finish`] returns, the snapshot may replace a prefix of the log: call
//! `Log::advance_start` or `Log::reset_to`, then [`Snapshots::remove_before`].

use crate::batch_scanner::{BatchScanner, InvalidBatch, ScanStep};
use crate::names::{DELETED, snapshot_id};
use bytes::Bytes;
use model::SnapshotId;
use records::snapshot::{BATCH_BYTES_MAX, Part, ReadError, Reader, WriteError};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The suffix of a complete snapshot.
const COMPLETE_SUFFIX: &str = ".checkpoint";
/// The suffix of a snapshot that is being written.
const PARTIAL_SUFFIX: &str = ".checkpoint.part";
/// Maximum number of bytes that one read returns.
pub const PIECE_BYTES_MAX: usize = BATCH_BYTES_MAX;

/// A snapshot could not be written or read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SnapshotError {
    /// The disk failed, or is full.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// A chunk does not start where the previous one ended.
    #[error("snapshot chunk starts at byte {found}, expected {expected}")]
    Position {
        /// The chunk's byte position.
        found: u64,
        /// The expected byte position.
        expected: u64,
    },
    /// The records could not be encoded.
    #[error(transparent)]
    Write(WriteError),
    /// The bytes are not a complete, valid snapshot.
    #[error("snapshot at byte {position}: {why}")]
    Corrupt {
        /// The byte position of the invalid batch.
        position: u64,
        /// The defect.
        why: ReadError,
    },
}

/// The snapshots in a partition's directory. It holds only the disk and the path, and is cheap to clone.
#[derive(Clone)]
pub struct Snapshots<D: Disk> {
    disk: D,
    /// The directory, relative to the data directory.
    dir: Arc<Path>,
}

impl<D: Disk> Snapshots<D> {
    /// Lists the snapshots in `dir`, which must exist, and removes incomplete ones. The returned snapshots
    /// are durable and sorted oldest first.
    pub async fn open(disk: D, dir: PathBuf) -> Result<(Snapshots<D>, Vec<SnapshotId>), DiskError> {
        for entry in disk.list(&dir).await? {
            if entry.name.ends_with(PARTIAL_SUFFIX)
                || entry.name.ends_with(&format!("{COMPLETE_SUFFIX}{DELETED}"))
            {
                disk.remove_file(&dir.join(entry.name)).await?;
            }
        }
        // After a kill, the directory entries may be only in the page cache. The content was fsynced before
        // the rename.
        disk.sync_dir(&dir).await?;
        let snapshots = Snapshots { disk, dir: dir.into() };
        let found = snapshots.list().await?;
        Ok((snapshots, found))
    }

    /// The snapshots in `dir`, for reading. Unlike [`Snapshots::open`] it changes nothing.
    pub fn existing(disk: D, dir: PathBuf) -> Snapshots<D> {
        Snapshots { disk, dir: dir.into() }
    }

    /// The complete snapshots, oldest first.
    pub async fn list(&self) -> Result<Vec<SnapshotId>, DiskError> {
        let entries = self.disk.list(&self.dir).await?;
        let mut ids: Vec<SnapshotId> = entries
            .iter()
            .filter_map(|entry| snapshot_id(entry.name.strip_suffix(COMPLETE_SUFFIX)?))
            .collect();
        ids.sort();
        Ok(ids)
    }

    /// Opens a snapshot for reading. Returns `None` if it does not exist.
    pub async fn read(&self, id: SnapshotId) -> Result<Option<Snapshot<D>>, DiskError> {
        let file = match self.disk.open(&self.path(id, COMPLETE_SUFFIX), OpenMode::Read).await {
            Ok(file) => file,
            Err(error) if error.kind == DiskErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };
        let len = file.len().await?;
        Ok(Some(Snapshot { file, len }))
    }

    /// Starts writing a snapshot, and discards any earlier attempt. Only one writer per ID may exist at a
    /// time.
    pub async fn begin(&self, id: SnapshotId) -> Result<Writer<D>, DiskError> {
        // Use a new file, because an fsync of the old one may have failed.
        self.discard(id).await?;
        let file = self.disk.open(&self.path(id, PARTIAL_SUFFIX), OpenMode::CreateNew).await?;
        Ok(Writer { snapshots: self.clone(), id, file, position: 0 })
    }

    /// Durably writes a snapshot from its batches (see `records::snapshot::write`). An error may leave a
    /// partial file, which the next start or attempt removes.
    pub async fn write(
        &self,
        id: SnapshotId,
        batches: impl IntoIterator<Item = Result<Bytes, WriteError>, IntoIter: Send>,
    ) -> Result<(), SnapshotError> {
        let mut batches = batches.into_iter();
        let mut writer = self.begin(id).await?;
        while let Some(batch) = batches.next().transpose().map_err(SnapshotError::Write)? {
            writer.write(writer.position, batch).await?;
        }
        drop(batches);
        writer.finish().await
    }

    /// Removes the snapshots older than `id`, which must exist. Open readers are not affected.
    pub async fn remove_before(&self, id: SnapshotId) -> Result<(), DiskError> {
        let ids = self.list().await?;
        assert!(ids.contains(&id), "cannot remove snapshots before {id}, which does not exist");
        for older in ids.into_iter().filter(|older| *older < id) {
            self.disk.remove_file(&self.path(older, COMPLETE_SUFFIX)).await?;
        }
        self.disk.sync_dir(&self.dir).await
    }

    /// Durably removes a snapshot that is corrupt, or was superseded before it was used.
    pub async fn remove(&self, id: SnapshotId) -> Result<(), DiskError> {
        self.remove_file(id, COMPLETE_SUFFIX).await?;
        self.disk.sync_dir(&self.dir).await
    }

    /// Removes the partial file of an abandoned snapshot, if there is one. The next start would also remove
    /// it.
    pub async fn discard(&self, id: SnapshotId) -> Result<(), DiskError> {
        self.remove_file(id, PARTIAL_SUFFIX).await
    }

    async fn remove_file(&self, id: SnapshotId, suffix: &str) -> Result<(), DiskError> {
        match self.disk.remove_file(&self.path(id, suffix)).await {
            Err(error) if error.kind != DiskErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    fn path(&self, id: SnapshotId, suffix: &str) -> PathBuf {
        crate::names::snapshot_file(&self.dir, id, suffix)
    }
}

/// Writes a snapshot that this node generates, or fetches from the leader in chunks.
pub struct Writer<D: Disk> {
    snapshots: Snapshots<D>,
    id: SnapshotId,
    file: D::File,
    /// Bytes written so far.
    position: u64,
}

impl<D: Disk> Writer<D> {
    /// The snapshot's ID.
    pub fn id(&self) -> SnapshotId {
        self.id
    }

    /// The number of bytes written, which is the position of the next chunk.
    pub fn position(&self) -> u64 {
        self.position
    }

    /// Writes the next chunk, which need not be aligned with batches. After a `Position` error nothing has
    /// changed. After a disk error, start the snapshot again.
    pub async fn write(&mut self, position: u64, piece: Bytes) -> Result<(), SnapshotError> {
        if position != self.position {
            return Err(SnapshotError::Position { found: position, expected: self.position });
        }
        if !piece.is_empty() {
            let len = piece.len() as u64;
            self.file.write_at(position, vec![piece]).await?;
            self.position += len;
        }
        Ok(())
    }

    /// Validates the snapshot, fsyncs it, and durably gives it its final name.
    pub async fn finish(self) -> Result<(), SnapshotError> {
        let Writer { snapshots: Snapshots { disk, dir }, id, file, position } = self;
        let mut parts = Parts::new(file.clone(), position);
        while parts.next().await?.is_some() {}
        file.sync().await?;
        let path = |suffix| crate::names::snapshot_file(&dir, id, suffix);
        disk.rename(&path(PARTIAL_SUFFIX), &path(COMPLETE_SUFFIX)).await?;
        disk.sync_dir(&dir).await?;
        Ok(())
    }
}

/// An open snapshot. It stays readable after its file is removed.
#[derive(Clone)]
pub struct Snapshot<D: Disk> {
    file: D::File,
    len: u64,
}

#[allow(clippy::len_without_is_empty, reason = "no snapshot is empty")]
impl<D: Disk> Snapshot<D> {
    /// The file's size in bytes.
    pub fn len(&self) -> u64 {
        self.len
    }

    /// Reads up to `max_bytes` bytes from `position`, limited by [`PIECE_BYTES_MAX`] and the end of the file.
    pub async fn piece(&self, position: u64, max_bytes: usize) -> Result<Bytes, DiskError> {
        let available = self.len.saturating_sub(position).min(PIECE_BYTES_MAX as u64) as usize;
        match max_bytes.min(available) {
            0 => Ok(Bytes::new()),
            len => self.file.read_at(position, len).await,
        }
    }

    /// Reads it batch by batch.
    pub fn parts(&self) -> Parts<D::File> {
        Parts::new(self.file.clone(), self.len)
    }
}

/// Reads the batches of a snapshot in order. The caller must not rely on them before it has reached the end.
pub struct Parts<F> {
    scanner: BatchScanner<F>,
    /// `None` after the end was reached.
    reader: Option<Reader>,
}

impl<F: File> Parts<F> {
    fn new(file: F, len: u64) -> Parts<F> {
        Parts { scanner: BatchScanner::new(file, 0, len), reader: Some(Reader::new()) }
    }

    /// The next batch. Returns `None` at the end of a complete snapshot.
    pub async fn next(&mut self) -> Result<Option<Part>, SnapshotError> {
        let Some(reader) = &mut self.reader else { return Ok(None) };
        let position = self.scanner.position();
        let corrupt = |why| SnapshotError::Corrupt { position, why };
        let at = match self.scanner.next().await? {
            ScanStep::Batch(at) if at.header.total_len() > BATCH_BYTES_MAX => {
                return Err(corrupt(ReadError::TooLarge(at.header.total_len())));
            }
            ScanStep::Batch(at) => at,
            ScanStep::InvalidBatch(InvalidBatch::Batch(error)) => {
                return Err(corrupt(ReadError::Batch(error)));
            }
            ScanStep::InvalidBatch(flaw) => unreachable!("the batch scanner does not check order: {flaw}"),
            ScanStep::End => {
                let reader = self.reader.take().expect("not at the end before");
                return reader.finish().map(|()| None).map_err(corrupt);
            }
        };
        let batch =
            self.scanner.read_verified(&at).await?.map_err(|error| corrupt(ReadError::Batch(error)))?;
        reader.read(&batch).map(Some).map_err(corrupt)
    }
}

#[cfg(test)]
#[path = "snapshot_test.rs"]
mod tests;

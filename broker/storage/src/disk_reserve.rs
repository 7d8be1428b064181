//! The reserve files: disk space and inodes that the broker holds, so that another program cannot take them.
//!
//! The reserve has several files, because a program that has filled the disk may also take what the broker
//! releases. Each removal frees blocks and an inode, and needs neither. The files have no content. They are
//! not in a directory, because Kafka rejects a log directory with an unknown one.

use super::dir_failure::LogDirFailure;
use bytes::Bytes;
use runtime::{Disk, DiskError, Event, File, OfflineReason, OpenMode, Runtime};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use tracing::error;

/// The number of files in a complete reserve.
pub(super) const FILES: u64 = 16;
/// The number of the file that tests whether the disk has space again.
const PROBE: u64 = FILES;

/// The reserve files of a log directory.
pub(super) struct ReserveFiles<R: Runtime> {
    rt: R,
    disk: R::Disk,
    dir_failure: LogDirFailure,
    file_bytes: u64,
    /// The numbers of the files that exist.
    held: BTreeSet<u64>,
}

impl<R: Runtime> ReserveFiles<R> {
    /// A reserve without files.
    pub fn new(rt: R, disk: R::Disk, dir_failure: LogDirFailure, file_bytes: u64) -> ReserveFiles<R> {
        ReserveFiles { rt, disk, dir_failure, file_bytes, held: BTreeSet::new() }
    }

    /// Takes over the files of an earlier process, and removes those that have another size.
    pub async fn find(&mut self) {
        for number in 0..=PROBE {
            let Ok(file) = self.disk.open(&path(number), OpenMode::Write).await else { continue };
            if number != PROBE && self.file_bytes > 0 && file.len().await == Ok(self.file_bytes) {
                // A copy of the directory may have sparse files.
                file.allocate(self.file_bytes).await;
                self.held.insert(number);
            } else {
                drop(file);
                self.remove(number).await;
            }
        }
    }

    /// The number of files that exist.
    pub fn count(&self) -> u64 {
        self.held.len() as u64
    }

    /// Creates one of the missing files.
    pub async fn grow(&mut self) -> Result<(), DiskError> {
        let Some(number) = (0..FILES).find(|number| !self.held.contains(number)) else { return Ok(()) };
        self.create(number, self.file_bytes).await?;
        self.held.insert(number);
        Ok(())
    }

    /// Removes one file, if more than `keep` exist.
    pub async fn release(&mut self, keep: u64) {
        if self.count() > keep
            && let Some(number) = self.held.pop_last()
        {
            self.remove(number).await;
        }
    }

    /// Tests whether a new file can take `bytes`. The free space that a file system reports may ignore a
    /// quota.
    pub async fn probe(&self, bytes: u64) -> Result<(), DiskError> {
        self.create(PROBE, bytes).await?;
        self.remove(PROBE).await;
        Ok(())
    }

    /// Creates a file that occupies `bytes`. After an error it does not exist.
    async fn create(&self, number: u64, bytes: u64) -> Result<(), DiskError> {
        let created = async {
            let file = self.disk.open(&path(number), OpenMode::Truncate).await?;
            file.allocate(bytes).await;
            if file.len().await? < bytes {
                // The file system cannot allocate, or it is full.
                file.write_at(0, vec![Bytes::from(vec![0; bytes as usize])]).await?;
            }
            Ok::<(), DiskError>(())
        };
        let created = created.await;
        if created.is_err() {
            self.remove(number).await;
        }
        created
    }

    /// Removes a file durably, because a file system may reuse its blocks only then. If the file cannot be
    /// removed, the write that needs its space reports the state of the disk.
    async fn remove(&self, number: u64) {
        let disk = &self.disk;
        if !self.dir_failure.has_failed()
            && disk.remove_file(&path(number)).await.is_ok()
            && let Err(error) = disk.sync_dir(Path::new("")).await
        {
            error!(%error, "cannot fsync the data directory");
            if self.dir_failure.fail(OfflineReason::SyncFailed) {
                self.rt.report(Event::Fenced(OfflineReason::SyncFailed));
            }
        }
    }
}

fn path(number: u64) -> PathBuf {
    format!(".tidemark-reserve-{number:02}").into()
}

//! The reserve files: disk space and inodes that the broker holds, so that another program cannot take them.
//!
//! The reserve has several files, because a program that has filled the disk may also take what the broker
//! releases. Each removal frees blocks and an inode, and needs neither. The files have no content and are
//! never fsynced. They are not in a directory, because Kafka rejects a log directory with an unknown one.

use bytes::Bytes;
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::collections::BTreeSet;
use std::path::PathBuf;

/// The number of files in a complete reserve.
pub(super) const FILES: u64 = 16;
/// The number of the file that tests whether the disk has space again.
const PROBE: u64 = FILES;

/// The reserve files of a log directory.
pub(super) struct ReserveFiles<D> {
    disk: D,
    file_bytes: u64,
    /// The numbers of the files that exist.
    held: BTreeSet<u64>,
}

impl<D: Disk> ReserveFiles<D> {
    /// A reserve without files.
    pub fn new(disk: D, file_bytes: u64) -> ReserveFiles<D> {
        ReserveFiles { disk, file_bytes, held: BTreeSet::new() }
    }

    /// Takes over the files of an earlier process, and removes those that have another size.
    pub async fn find(&mut self) {
        let ReserveFiles { disk, file_bytes, held } = self;
        for number in 0..=PROBE {
            let Ok(file) = disk.open(&path(number), OpenMode::Write).await else { continue };
            if number != PROBE && *file_bytes > 0 && file.len().await == Ok(*file_bytes) {
                // A copy of the directory may have sparse files.
                file.allocate(*file_bytes).await;
                held.insert(number);
            } else {
                drop(file);
                let _ = disk.remove_file(&path(number)).await;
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

    /// Removes one file, if more than `keep` exist. Returns whether it has tried to.
    pub async fn release(&mut self, keep: u64) -> bool {
        let Some(number) = (self.count() > keep).then(|| self.held.pop_last()).flatten() else {
            return false;
        };
        // After an error, the write that needs the space reports the state of the disk.
        let _ = self.disk.remove_file(&path(number)).await;
        true
    }

    /// Tests whether a new file can take `bytes`. The free space that a file system reports may ignore a
    /// quota.
    pub async fn probe(&self, bytes: u64) -> Result<(), DiskError> {
        self.create(PROBE, bytes).await?;
        self.disk.remove_file(&path(PROBE)).await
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
        let Err(error) = created.await else { return Ok(()) };
        match self.disk.remove_file(&path(number)).await {
            Err(other) if other.kind != DiskErrorKind::NotFound => Err(other),
            _ => Err(error),
        }
    }
}

fn path(number: u64) -> PathBuf {
    format!(".tidemark-reserve-{number:02}").into()
}

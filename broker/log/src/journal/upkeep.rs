//! The journal's work apart from frames: writing the manifest, and preparing the next file. It takes three
//! fsyncs, so it can run while the writer adds frames to the active file.

use super::format::FileId;
use super::kafka_guard;
use super::manifest::Manifest;
use super::removal::remove_durably;
use crate::checkpoint::{non_retriable, replace_or_remove};
use model::limits::limits;
use runtime::{Disk, DiskError, File, OpenMode};
use std::path::Path;
use sync::Generation;

/// Work that [`JournalWriter::begin_upkeep`](super::JournalWriter::begin_upkeep) has planned.
#[must_use = "the writer can do no other upkeep until this one is finished"]
pub struct JournalUpkeep<D: Disk> {
    pub(super) disk: D,
    pub(super) manifest_name: String,
    /// The change of the manifest, if it needs one.
    pub(super) manifest: Option<ManifestChange>,
    pub(super) next_file: Option<NextFile>,
}

pub(super) enum ManifestChange {
    Replace(Manifest),
    Remove,
}

/// A file to prepare.
pub(super) struct NextFile {
    pub(super) id: FileId,
    /// The file to reuse. The changed manifest does not list it.
    pub(super) spare: Option<FileId>,
    /// The bytes to allocate for a new file.
    pub(super) allocate: Option<u64>,
    /// The bytes at its start whose blocks have been written.
    pub(super) written: u64,
    /// The length up to which the other blocks get zeros.
    pub(super) zeros_to: u64,
    /// Current while the file should get zeros, which ends when a frame waits for it.
    pub(super) zeroing: Generation,
}

/// The result of an upkeep.
#[must_use = "pass it to JournalWriter::finish_upkeep"]
pub struct UpkeepDone<D: Disk> {
    /// The change that the manifest got. A full disk turns a replacement into a removal.
    pub(super) manifest: Option<ManifestChange>,
    /// The prepared file, whose name is durable.
    pub(super) next_file: Option<(NextFile, D::File)>,
    /// Whether the disk had space for everything.
    pub(super) has_space: bool,
}

impl<D: Disk> JournalUpkeep<D> {
    /// Does the work. After an error the caller must take the log directory offline.
    pub async fn run(self) -> Result<UpkeepDone<D>, DiskError> {
        let JournalUpkeep { disk, manifest_name, manifest, next_file } = self;
        let mut done = UpkeepDone { manifest, next_file: None, has_space: true };
        match &done.manifest {
            Some(ManifestChange::Replace(new)) => {
                done.has_space =
                    replace_or_remove(&disk, Path::new(""), &manifest_name, new.encode()).await?;
            }
            Some(ManifestChange::Remove) => remove_durably(&disk, &[&manifest_name]).await?,
            None => {}
        }
        if !done.has_space {
            done.manifest = Some(ManifestChange::Remove);
        }
        if let Some(mut next) = next_file {
            match next.prepare(&disk).await {
                Err(error) if error.is_shortage() => done.has_space = false,
                file => done.next_file = Some((next, file?)),
            }
        }
        Ok(done)
    }
}

impl NextFile {
    /// Reuses the spare file or creates one, and makes its name durable.
    async fn prepare<D: Disk>(&mut self, disk: &D) -> Result<D::File, DiskError> {
        let file = if let Some(spare) = self.spare {
            assert!(spare.number < self.id.number, "{spare:?} is reused as {:?}", self.id);
            let file = disk.open(&spare.path(), OpenMode::Write).await?;
            disk.rename(&spare.path(), &self.id.path()).await?;
            file
        } else {
            kafka_guard::create(disk).await?;
            disk.open(&self.id.path(), OpenMode::CreateNew).await?
        };
        if let (None, Some(bytes)) = (self.spare, self.allocate) {
            file.allocate(bytes).await;
        }
        disk.sync_dir(Path::new("")).await.map_err(non_retriable)?;
        self.write_zeros(&file).await?;
        Ok(file)
    }

    /// Writes the file's blocks, so that the fsync of a frame changes no metadata. A full disk ends that.
    async fn write_zeros(&mut self, file: &impl File) -> Result<(), DiskError> {
        let before = self.written;
        while self.written < self.zeros_to && self.zeroing.is_current() {
            let end = self.zeros_to.min(self.written + limits().journal_zeros_bytes);
            match file.write_zeros(self.written..end).await {
                Err(error) if error.is_shortage() => break,
                written => written?,
            }
            self.written = end;
        }
        if self.written > before { file.sync().await.map_err(non_retriable) } else { Ok(()) }
    }
}

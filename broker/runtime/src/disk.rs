//! The traits for the data directory, and the crash contract that `log` is written against.
//!
//! # The crash contract
//!
//! * A write is visible to all readers immediately, but is durable only after a successful `sync` of that
//!   file. Until then, a crash may keep it, drop it, tear it at a 512-byte sector, reorder it with other
//!   writes, or keep the new file length without the data. Such a gap reads as zeros or as stale data.
//! * The same applies to `set_len`, creation, `remove_file`, `remove_dir` and `rename`. They are durable only
//!   after `sync` of the file (data and length) *and* `sync_dir` of the parent (name), or after a `sync_all`
//!   that returned true. Truncated data may reappear. A rename within one directory is atomic: after a crash
//!   the file has one of the two names, and is never a mixture of both files. If the target existed and both
//!   files were synced, the target is never missing.
//! * Killing the process loses no completed write. An interrupted write leaves a prefix of any length. A
//!   power loss is a crash.
//! * **After a failed `sync`, no data written to that file since its last successful `sync` can be trusted**,
//!   even if it reads back correctly. This process's overlapping and later syncs of that file fail too, on
//!   any handle, and the log directory goes offline. The next process's syncs succeed, but store only the
//!   file's length and the bytes that it has written again, in place.
//! * **Readable does not mean durable.** Data that recovery finds after a kill may be only in the page cache.
//!   It counts as durable once this incarnation has synced it.
//! * Reads may return corrupt bytes or fail, once or every time. Writes may fail on a full disk after writing
//!   any part of the data. Any call may take seconds.
//! * Dropping an operation's future does not cancel it. It may have happened, may never happen, or may happen
//!   later while the process lives. A caller that needs to know must await it.
//!
//! Paths are relative to the data directory and must stay inside it. Implementations assert that a path is
//! not absolute and has no `..`. As on Unix, a handle stays usable after its file is renamed or removed.

use crate::file_write::{failed_sync, write_in_turn};
use crate::{FileRange, FileWrite, Pacer};
use bytes::Bytes;
use std::future::Future;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A persistent directory tree. Cheap to clone.
pub trait Disk: Clone + Send + Sync + 'static {
    /// An open file.
    type File: File;
    /// An exclusive lock on the directory, released on drop or when the process exits.
    type Lock: Send + Sync + 'static;

    /// Opens a file. Its parent must exist.
    fn open(&self, path: &Path, mode: OpenMode)
    -> impl Future<Output = Result<Self::File, DiskError>> + Send;

    /// Takes the exclusive lock on the file `path`, creating the file if it is missing. Fails with
    /// `DiskErrorKind::Locked` if another process holds the lock.
    fn lock(&self, path: &Path) -> impl Future<Output = Result<Self::Lock, DiskError>> + Send;

    /// Creates a directory, whose parent must exist. Fails with `AlreadyExists` if the name is in use.
    fn create_dir(&self, path: &Path) -> impl Future<Output = Result<(), DiskError>> + Send;

    /// The entries of a directory, sorted by name. An empty `path` is the root.
    fn list(&self, path: &Path) -> impl Future<Output = Result<Vec<Entry>, DiskError>> + Send;

    /// The lengths of the files at `paths`, in that order. It needs no descriptor.
    fn file_lens(&self, paths: Vec<PathBuf>) -> impl Future<Output = Vec<Result<u64, DiskError>>> + Send;

    /// Renames a file or directory, replacing an existing file of the new name.
    fn rename(&self, from: &Path, to: &Path) -> impl Future<Output = Result<(), DiskError>> + Send;

    /// Advises that the small files in `dir` are about to be read. Returns the result of [`Disk::list`] if it
    /// has listed the directory for that.
    fn prefetch(&self, _dir: &Path) -> impl Future<Output = Option<Vec<Entry>>> + Send {
        std::future::ready(None)
    }

    /// Removes a file.
    fn remove_file(&self, path: &Path) -> impl Future<Output = Result<(), DiskError>> + Send;

    /// Removes an empty directory.
    fn remove_dir(&self, path: &Path) -> impl Future<Output = Result<(), DiskError>> + Send;

    /// Makes a directory's entries durable. An empty `path` is the root.
    fn sync_dir(&self, path: &Path) -> impl Future<Output = Result<(), DiskError>> + Send;

    /// Syncs several files as one group commit, in the cheapest way that the platform offers. After an error,
    /// the sync counts as failed for every file.
    fn sync_many(&self, files: Vec<Self::File>) -> impl Future<Output = Result<(), DiskError>> + Send;

    /// Performs writes to different files, in any order, and returns the result of each. Only a write can
    /// fail with `Full`, and its next step is then left out.
    fn write_many(
        &self,
        writes: Vec<FileWrite<Self::File>>,
    ) -> impl Future<Output = Vec<Result<(), DiskError>>> + Send {
        write_in_turn(self, writes)
    }

    /// Runs `work`, whose fsyncs and removals may yield to those of other tasks. Reads from the device and
    /// writeback may always yield.
    fn in_background<F: Future + Send>(&self, work: F) -> impl Future<Output = F::Output> + Send {
        work
    }

    /// Sets what decides when the I/O that yields may start. A disk whose calls take no time ignores it.
    fn set_pacer(&self, _pacer: Option<Arc<dyn Pacer>>) {}

    /// The type of the file system, such as `ext4`, if the platform reports it.
    fn file_system(&self) -> Option<&'static str> {
        None
    }

    /// Makes all files and names in the tree durable, whichever process wrote them. Returns `false` if the
    /// platform cannot do that in one call, if it would take too long, or if it failed. Nothing is guaranteed
    /// then, and the caller must sync files individually. It does not restore data that an earlier failed
    /// sync has lost.
    fn sync_all(&self) -> impl Future<Output = bool> + Send;

    /// Free space in bytes, as the platform reports it. This is an estimate: other writers, quotas and
    /// deleted files can change it at any time.
    fn free(&self) -> impl Future<Output = Result<u64, DiskError>> + Send;

    /// Total capacity in bytes, or `u64::MAX` if it is unknown.
    fn size(&self) -> impl Future<Output = Result<u64, DiskError>> + Send {
        std::future::ready(Ok(u64::MAX))
    }

    /// Makes an almost full file system free the blocks that it has reserved for growing files. Returns
    /// whether [`Disk::free`] may have changed.
    fn release_preallocated(&self) -> impl Future<Output = bool> + Send {
        std::future::ready(false)
    }

    /// The free and the total number of inodes, or `None` if the file system has no such limit.
    fn inodes(&self) -> impl Future<Output = Result<Option<(u64, u64)>, DiskError>> + Send {
        std::future::ready(Ok(None))
    }
}

/// An open file. Cheap to clone, and all clones refer to the same file.
#[allow(clippy::len_without_is_empty)]
pub trait File: Clone + Send + Sync + 'static {
    /// Writes the parts consecutively starting at `offset`, and extends the file as needed. After an error,
    /// any part of the data may have been written.
    fn write_at(&self, offset: u64, parts: Vec<Bytes>) -> impl Future<Output = Result<(), DiskError>> + Send;

    /// Reads `len` bytes starting at `offset`, or fewer if the file ends first.
    fn read_at(&self, offset: u64, len: usize) -> impl Future<Output = Result<Bytes, DiskError>> + Send;

    /// As [`File::read_at`], for data that no client is expected to read. It does not stay in the page cache
    /// unless it was there before. Later reads of this handle may have no readahead.
    fn read_once(&self, offset: u64, len: usize) -> impl Future<Output = Result<Bytes, DiskError>> + Send {
        self.read_at(offset, len)
    }

    /// Returns `len` existing bytes from `offset` for [`Stream::send_range`](crate::Stream::send_range).
    /// Returns `None` if sending them would wait for the device, or if the runtime cannot send files.
    fn cached_range(&self, _offset: u64, _len: usize) -> impl Future<Output = Option<FileRange>> + Send {
        std::future::ready(None)
    }

    /// The file's length in bytes.
    fn len(&self) -> impl Future<Output = Result<u64, DiskError>> + Send;

    /// The wall-clock time of the last write, in milliseconds since the Unix epoch. A file that replaces
    /// another does not inherit its time. After a crash, it may be any time in the file's life.
    fn modified(&self) -> impl Future<Output = Result<i64, DiskError>> + Send;

    /// Truncates the file, or extends it with zeros.
    fn set_len(&self, len: u64) -> impl Future<Output = Result<(), DiskError>> + Send;

    /// Makes the file's data and length durable. See the crash contract for what a failure means.
    fn sync(&self) -> impl Future<Output = Result<(), DiskError>> + Send;

    /// Starts to send the written data in `range` to the device, so that a later sync has less to do. It may
    /// wait for the device, but makes nothing durable. If the device fails, the next sync reports that.
    fn start_writeback(&self, range: Range<u64>) -> impl Future<Output = ()> + Send;

    /// Writes whole blocks of 4,096 bytes, and makes them durable. It may bypass the page cache, so the
    /// caller must use this handle for no other kind of read or write afterwards. Calls for different blocks
    /// may overlap. After `Full`, only these blocks are in doubt.
    fn write_durably(
        &self,
        offset: u64,
        parts: Vec<Bytes>,
    ) -> impl Future<Output = Result<(), DiskError>> + Send {
        async move {
            self.write_at(offset, parts).await?;
            self.sync().await.map_err(failed_sync)
        }
    }

    /// Writes zeros to whole blocks of 4,096 bytes that have no data, if that makes a later
    /// [`File::write_durably`] faster. It restricts the handle as that does. The caller must sync the file.
    fn write_zeros(&self, range: Range<u64>) -> impl Future<Output = Result<(), DiskError>> + Send;

    /// Allocates the first `len` bytes of a file that is empty or has only zeros, if the platform can. The
    /// file may then have any length up to `len`, and reads as zeros.
    fn allocate(&self, len: u64) -> impl Future<Output = ()> + Send;
}

/// How to open a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    /// Read-only. Fails with `NotFound` if the file is missing.
    Read,
    /// Read and write. Fails with `NotFound` if the file is missing.
    Write,
    /// Read and write a new file. Fails with `AlreadyExists` if it exists.
    CreateNew,
    /// Read and write. Creates the file if it is missing, and empties it otherwise.
    Truncate,
}

/// A directory entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The last component of its path.
    pub name: String,
    /// File or directory.
    pub kind: EntryKind,
}

/// The type of a directory entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryKind {
    /// A regular file of `len` bytes.
    File {
        /// Length in bytes.
        len: u64,
    },
    /// A directory.
    Dir,
}

/// A disk operation failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{op} {path}: {detail}")]
pub struct DiskError {
    /// The category of the failure.
    pub kind: DiskErrorKind,
    /// The operation's name for messages, for example `write` or `sync`.
    pub op: &'static str,
    /// The affected path, relative to the data directory.
    pub path: PathBuf,
    /// The platform's error message.
    pub detail: String,
}

impl DiskError {
    /// Whether the operation lacked space or a file descriptor, so that a retry may succeed. A sync never
    /// fails in this way, because the data that it could not write is lost.
    pub fn is_shortage(&self) -> bool {
        matches!(self.kind, DiskErrorKind::Full | DiskErrorKind::TooManyFiles)
    }

    /// The cause of a shortage, as a clause for messages.
    pub fn shortage(&self) -> &'static str {
        if self.kind == DiskErrorKind::TooManyFiles { "too many files are open" } else { "the disk is full" }
    }
}

/// The categories of failure that callers distinguish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskErrorKind {
    /// No such file or directory.
    NotFound,
    /// The name is already in use.
    AlreadyExists,
    /// The disk or a quota is full.
    Full,
    /// The process or the machine has no free file descriptor.
    TooManyFiles,
    /// Another process holds the lock.
    Locked,
    /// The directory is not empty, or a file was found where a directory was expected.
    WrongKind,
    /// The device cannot read the requested data. Other data on it may be intact.
    Unreadable,
    /// Any other failure, such as a device error or a denied permission.
    Io,
}

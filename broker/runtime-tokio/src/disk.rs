//! The data directory: names and locks, all relative to one open directory.

use crate::buffers::Buffers;
use crate::errno::{disk_error, sync_error, uninterrupted};
use crate::file::TokioFile;
use crate::kind;
use crate::round::{Strategy, dirty_bytes, sync_with};
use crate::threads::done;
use runtime::{Disk, DiskError, Entry, EntryKind, OpenMode};
use rustix::fd::{AsFd, BorrowedFd, OwnedFd};
use rustix::fs::{AtFlags, Dir, FileType, FlockOperation, Mode, OFlags, ResolveFlags};
use rustix::io::Errno;
use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use tokio::runtime::Handle;

/// While more than this waits to be written to the machine's disks, everything is not synced at once: a tenth of a second's work.
const ALL_DIRTY_MAX: u64 = 64 << 20;

/// The tree below the data directory. Every clone is the same tree.
#[derive(Clone, Debug)]
pub struct TokioDisk {
    /// Opened before anything is written, and never again: [`Strategy::FileSystem`] says why that matters.
    root: Arc<OwnedFd>,
    /// Whether `syncfs` tells of every failure there.
    syncfs_tells: bool,
    /// Whether to open a file whose name the kernel has at hand never waits.
    opens_at_once: bool,
    handle: Handle,
    buffers: Buffers,
}

/// The lock on a data directory: `flock` and a POSIX record lock on the same file.
///
/// `flock` excludes a second Tidemark (or a second opening in this process); Apache Kafka locks its `.lock` by
/// a record lock, so holding one too keeps the two brokers off each other's directories. On NFS and SMB, where `flock` is a record lock
/// itself, that one has to do.
#[derive(Debug)]
pub struct TokioLock {
    _fd: OwnedFd,
}

impl TokioDisk {
    pub(crate) fn root_at(data_dir: &Path, handle: Handle) -> io::Result<TokioDisk> {
        create_durably(data_dir)?;
        let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
        let root = rustix::fs::open(data_dir, flags, Mode::empty())?;
        let (syncfs_tells, opens_at_once) = (kind::syncfs_tells(&root), kind::is_on_a_device(&root));
        let (root, buffers) = (Arc::new(root), Buffers::default());
        Ok(TokioDisk { root, syncfs_tells, opens_at_once, handle, buffers })
    }

    /// Syncs `files` by `strategy` in place of the one that measured best. An error is the whole round's: what it
    /// synced besides does not count.
    pub async fn sync_by(&self, strategy: Strategy, files: Vec<TokioFile>) -> Result<(), DiskError> {
        sync_with(strategy, files, &self.root, &self.handle).await
    }

    /// Runs `call` with the root's descriptor on a blocking thread.
    async fn blocking<T: Send + 'static>(
        &self,
        op: &'static str,
        path: &Path,
        call: impl FnOnce(BorrowedFd<'_>, &Path) -> rustix::io::Result<T> + Send + 'static,
    ) -> Result<T, DiskError> {
        let path = inside(path);
        let root = self.root.clone();
        done(
            self.handle.spawn_blocking(move || {
                call(root.as_fd(), &path).map_err(|errno| disk_error(op, &path, errno))
            }),
        )
        .await
    }
}

impl Disk for TokioDisk {
    type File = TokioFile;
    type Lock = TokioLock;

    async fn open(&self, path: &Path, mode: OpenMode) -> Result<TokioFile, DiskError> {
        let flags = match mode {
            OpenMode::Read => OFlags::RDONLY,
            OpenMode::Write => OFlags::RDWR,
            OpenMode::CreateNew => OFlags::RDWR | OFlags::CREATE | OFlags::EXCL,
            OpenMode::Truncate => OFlags::RDWR | OFlags::CREATE | OFlags::TRUNC,
        };
        let mut at_hand = None;
        if self.opens_at_once && matches!(mode, OpenMode::Read | OpenMode::Write) {
            assert_inside(path);
            // What never waits has to let others go first now and then.
            tokio::task::coop::consume_budget().await;
            at_hand = open_at_hand(self.root.as_fd(), path, flags);
        }
        let fd = match at_hand {
            Some(opened) => opened.map_err(|errno| disk_error("open", path, errno))?,
            None => self.blocking("open", path, move |root, path| open_file(root, path, flags)).await?,
        };
        Ok(TokioFile::new(fd, path, self.handle.clone(), self.buffers.clone()))
    }

    async fn lock(&self, path: &Path) -> Result<TokioLock, DiskError> {
        self.blocking("lock", path, |root, path| {
            let fd = open_file(root, path, OFlags::RDWR | OFlags::CREATE)?;
            if !kind::is_remote(&fd) {
                uninterrupted(|| rustix::fs::flock(&fd, FlockOperation::NonBlockingLockExclusive))?;
            }
            match uninterrupted(|| rustix::fs::fcntl_lock(&fd, FlockOperation::NonBlockingLockExclusive)) {
                Ok(()) => Ok(TokioLock { _fd: fd }),
                // POSIX lets a taken record lock be reported either way.
                Err(Errno::ACCESS) => Err(Errno::AGAIN),
                Err(errno) => Err(errno),
            }
        })
        .await
    }

    async fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.blocking("create_dir", path, |root, path| rustix::fs::mkdirat(root, path, Mode::from(0o777)))
            .await
    }

    async fn list(&self, path: &Path) -> Result<Vec<Entry>, DiskError> {
        self.blocking("list", path, list_dir).await
    }

    async fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        let to = inside(to);
        self.blocking("rename", from, move |root, from| rustix::fs::renameat(root, from, root, &to)).await
    }

    async fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        self.blocking("remove_file", path, |root, path| rustix::fs::unlinkat(root, path, AtFlags::empty()))
            .await
    }

    async fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.blocking("remove_dir", path, |root, path| rustix::fs::unlinkat(root, path, AtFlags::REMOVEDIR))
            .await
    }

    async fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        let synced = self.blocking("sync_dir", path, |root, path| {
            let fd = open_dir(root, path)?;
            Ok(uninterrupted(|| rustix::fs::fsync(&fd)).map_err(|errno| sync_error(path, errno)))
        });
        synced.await?
    }

    async fn sync_many(&self, files: Vec<TokioFile>) -> Result<(), DiskError> {
        let strategy =
            Strategy::for_round(files.len(), || if self.syncfs_tells { dirty_bytes() } else { u64::MAX });
        self.sync_by(strategy, files).await
    }

    async fn sync_all(&self) -> bool {
        if !self.syncfs_tells {
            return false;
        }
        let synced = self.blocking("sync_all", Path::new(""), |root, _| {
            let at_once = dirty_bytes() <= ALL_DIRTY_MAX && is_whole(root)?;
            if at_once {
                kind::sync_all(root)?;
            }
            Ok(at_once)
        });
        synced.await.unwrap_or(false)
    }

    async fn free(&self) -> Result<u64, DiskError> {
        self.blocking("free", Path::new(""), |root, _| {
            let stat = rustix::fs::fstatvfs(root)?;
            Ok(stat.f_bavail.saturating_mul(stat.f_frsize))
        })
        .await
    }

    async fn size(&self) -> Result<u64, DiskError> {
        self.blocking("size", Path::new(""), |root, _| {
            let stat = rustix::fs::fstatvfs(root)?;
            Ok(stat.f_blocks.saturating_mul(stat.f_frsize))
        })
        .await
    }
}

/// `path`, which must name something below the data directory (or, empty, the directory itself).
fn inside(path: &Path) -> PathBuf {
    assert_inside(path);
    path.to_path_buf()
}

fn assert_inside(path: &Path) {
    let leaves = path.components().any(|part| !matches!(part, Component::Normal(_)));
    assert!(!leaves, "{} is not a path inside the data directory", path.display());
}

/// Opens a file that is there, if the kernel has all of its path at hand: that takes some microseconds and never waits for the device,
/// where handing it to a blocking thread and back takes twenty. `None` where the kernel would have to look for it, or can't tell: before
/// Linux 5.12, and behind a filter of system calls.
fn open_at_hand(root: BorrowedFd<'_>, path: &Path, flags: OFlags) -> Option<rustix::io::Result<OwnedFd>> {
    let flags = flags | OFlags::CLOEXEC;
    match rustix::fs::openat2(root, path, flags, Mode::empty(), ResolveFlags::CACHED) {
        Ok(fd) => Some(no_directory(fd)),
        Err(Errno::NOENT) => Some(Err(Errno::NOENT)),
        Err(_) => None,
    }
}

fn open_file(root: BorrowedFd<'_>, path: &Path, flags: OFlags) -> rustix::io::Result<OwnedFd> {
    let fd = uninterrupted(|| rustix::fs::openat(root, path, flags | OFlags::CLOEXEC, Mode::from(0o666)))?;
    no_directory(fd)
}

/// What was opened as a file: reading a directory's descriptor succeeds at first, and the port promises WrongKind.
fn no_directory(fd: OwnedFd) -> rustix::io::Result<OwnedFd> {
    match FileType::from_raw_mode(rustix::fs::fstat(&fd)?.st_mode) {
        FileType::Directory => Err(Errno::ISDIR),
        _ => Ok(fd),
    }
}

fn open_dir(root: BorrowedFd<'_>, path: &Path) -> rustix::io::Result<OwnedFd> {
    let path = if path.as_os_str().is_empty() { Path::new(".") } else { path };
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
    uninterrupted(|| rustix::fs::openat(root, path, flags, Mode::empty()))
}

/// Whether everything right below the root is on the root's own file system: a mount or a link may lead a partition elsewhere, and a sync
/// of this one does not reach it.
fn is_whole(root: BorrowedFd<'_>) -> rustix::io::Result<bool> {
    let here = rustix::fs::fstat(root)?.st_dev;
    let fd = open_dir(root, Path::new(""))?;
    for name in Dir::read_from(&fd)? {
        let name = name?;
        // Where the root is a mount, that one is not on it.
        if name.file_name() == c".." {
            continue;
        }
        match rustix::fs::statat(&fd, name.file_name(), AtFlags::empty()) {
            Ok(stat) if stat.st_dev != here => return Ok(false),
            // A link to nowhere.
            Ok(_) | Err(Errno::NOENT) => {}
            Err(errno) => return Err(errno),
        }
    }
    Ok(true)
}

/// Files and directories by name; names that are not UTF-8, sockets, pipes and devices are nobody's business here.
fn list_dir(root: BorrowedFd<'_>, path: &Path) -> rustix::io::Result<Vec<Entry>> {
    let mut dir = Dir::new(open_dir(root, path)?)?;
    let mut entries = Vec::new();
    while let Some(name) = dir.read() {
        let name = name?;
        let Ok(text) = name.file_name().to_str() else { continue };
        if text == "." || text == ".." {
            continue;
        }
        // The root has one for each partition, and nothing more is asked of them. Of links, and on some file systems, the type is not told.
        if name.file_type() == FileType::Directory {
            entries.push(Entry { name: text.to_string(), kind: EntryKind::Dir });
            continue;
        }
        let stat = match rustix::fs::statat(dir.fd()?, name.file_name(), AtFlags::empty()) {
            Ok(stat) => stat,
            // Removed since the directory was read, or a link to nowhere.
            Err(Errno::NOENT) => continue,
            Err(errno) => return Err(errno),
        };
        let kind = match FileType::from_raw_mode(stat.st_mode) {
            FileType::RegularFile => EntryKind::File { len: u64::try_from(stat.st_size).unwrap_or(0) },
            FileType::Directory => EntryKind::Dir,
            _ => continue,
        };
        entries.push(Entry { name: text.to_string(), kind });
    }
    entries.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(entries)
}

/// Creates a directory and its missing parents, and syncs the name of each into its own parent.
fn create_durably(dir: &Path) -> io::Result<()> {
    if dir.is_dir() {
        return Ok(());
    }
    let Some(parent) = parent(dir) else {
        // It is there, and can't be entered: why is what the caller wants to know.
        return std::fs::metadata(dir).map(drop);
    };
    create_durably(parent)?;
    match std::fs::create_dir(dir) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    std::fs::File::open(parent)?.sync_all()
}

/// The directory that a directory's name is in; none for the current one, which has no name.
fn parent(dir: &Path) -> Option<&Path> {
    let named = dir.parent().filter(|parent| !parent.as_os_str().is_empty());
    let parent = named.unwrap_or(Path::new("."));
    (parent != dir).then_some(parent)
}

#[cfg(test)]
#[path = "disk_test.rs"]
mod tests;

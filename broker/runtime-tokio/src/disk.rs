//! The data directory: directory operations and locks, all relative to one open directory descriptor.

use crate::dir_io::{DirIo, IN_BACKGROUND};
use crate::errno::{disk_error, read_error, uninterrupted};
use crate::file::TokioFile;
use crate::platform::{FileSystem, Platform};
use crate::sync_strategy::{Strategy, dirty_bytes, sync_file_system, sync_in_parallel, write_back_all};
use crate::write_many::write_many;
use crate::{fsync, prefetch, writeback};
use runtime::{
    Disk, DiskError, DiskErrorKind, Entry, EntryKind, FileWrite, FsyncResults, FsyncTarget, OpenMode, Pacer,
};
use rustix::fd::{AsFd, BorrowedFd, OwnedFd};
use rustix::fs::{AtFlags, Dir, FileType, Mode, OFlags};
use rustix::io::Errno;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;

/// Maximum dirty page cache of the machine at which `sync_all` runs, in bytes. Writing it takes about 100 ms.
const SYNC_ALL_DIRTY_BYTES_MAX: u64 = 64 << 20;

/// From this many files on, a shared commit of the file system saves more than a further call costs.
const SHARED_COMMIT_FILES_MIN: usize = 4;

/// Interval between attempts to open a directory for its fsync, while no descriptor is free.
const DESCRIPTOR_RETRY_INTERVAL: Duration = Duration::from_millis(10);

/// The mode of a data directory that the node creates. It holds the records and the SCRAM keys.
const ROOT_MODE: u32 = 0o700;
/// The mode of the directories inside it, before the umask. An existing data directory may be open to all
/// users, or shared with a group on purpose.
const DIR_MODE: Mode = Mode::from_raw_mode(0o770);
/// The mode of the files, before the umask.
const FILE_MODE: Mode = Mode::from_raw_mode(0o660);

/// The tree below the data directory. All clones refer to the same tree.
#[derive(Clone, Debug)]
pub struct TokioDisk {
    /// The data directory, opened once before any write. A `syncfs` on a later descriptor would miss the
    /// errors that another process has seen meanwhile.
    root: Arc<Root>,
    file_system: FileSystem,
    /// See [`Platform::boot_id`]. It cannot change, because `root` keeps the file system mounted.
    pub(crate) boot_id: Option<Arc<str>>,
    pub(crate) io: Arc<DirIo>,
}

/// The descriptor of the tree's top directory.
#[derive(Debug)]
struct Root {
    /// `None` only while it is dropped.
    fd: Option<OwnedFd>,
    /// The fsyncs of the directories below it. Their paths mean nothing below another descriptor.
    dir_fsyncs: FsyncResults,
    io: Arc<DirIo>,
}

impl AsFd for Root {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.fd.as_ref().expect("it is not being dropped").as_fd()
    }
}

impl Drop for Root {
    /// Closing the last descriptor of a share that was unmounted lazily may wait for its server.
    fn drop(&mut self) {
        if let Some(fd) = self.fd.take_if(|_| self.io.is_remote) {
            drop(self.io.writes.spawn(move || drop(fd)));
        }
    }
}

/// The lock on a data directory: `flock` and a POSIX record lock on the same file.
///
/// `flock` excludes a second Tidemark, or a second open in this process. Apache Kafka takes a record lock on
/// `.lock`, so holding one too keeps the two brokers out of each other's directories. On NFS and SMB, `flock`
/// is itself a record lock, so only the record lock is taken. Outside Linux, only `flock` is taken.
#[derive(Debug)]
pub struct TokioLock {
    _fd: OwnedFd,
}

impl TokioDisk {
    pub(crate) fn root_at(platform: &'static dyn Platform, data_dir: &Path) -> io::Result<TokioDisk> {
        create_durably(platform, data_dir, ROOT_MODE)?;
        TokioDisk::existing_at(platform, data_dir)
    }

    pub(crate) fn existing_at(platform: &'static dyn Platform, data_dir: &Path) -> io::Result<TokioDisk> {
        let root = open_root(data_dir)?;
        let file_system = platform.file_system(root.as_fd());
        let io = Arc::new(DirIo::new(platform, (file_system, rustix::fs::fstat(&root)?.st_dev), &[])?);
        let boot_id = platform.boot_id(root.as_fd()).map(Arc::from);
        Ok(TokioDisk { boot_id, ..TokioDisk::new(root, file_system, io) })
    }

    /// The tree below `root`, without a boot ID.
    pub(crate) fn new(root: OwnedFd, file_system: FileSystem, io: Arc<DirIo>) -> TokioDisk {
        let root = Arc::new(Root { fd: Some(root), dir_fsyncs: FsyncResults::default(), io: io.clone() });
        TokioDisk { root, file_system, boot_id: None, io }
    }

    /// Syncs `files` with `strategy` instead of the automatically chosen one. After an error, the sync counts
    /// as failed for every file.
    pub async fn sync_by(&self, strategy: Strategy, files: Vec<TokioFile>) -> Result<(), DiskError> {
        self.sync_with(strategy, files, &Arc::new(Semaphore::new(Semaphore::MAX_PERMITS))).await
    }

    async fn sync_with(
        &self,
        strategy: Strategy,
        files: Vec<TokioFile>,
        permits: &Arc<Semaphore>,
    ) -> Result<(), DiskError> {
        match strategy {
            Strategy::AtOnce(threads) => sync_in_parallel(files, threads, &self.io.writes, permits).await,
            Strategy::FileSystem if self.file_system.has_syncfs => {
                let (io, root) = (self.io.clone(), self.root.clone());
                self.io.writes.run(move || sync_file_system(&io, root.as_fd(), files)).await
            }
            Strategy::InTurn | Strategy::FileSystem => {
                sync_in_parallel(files, 1, &self.io.writes, permits).await
            }
        }
    }

    /// Runs `call` with the root's descriptor on one of the directory's threads.
    async fn blocking<T: Send + 'static>(
        &self,
        op: &'static str,
        path: &Path,
        call: impl FnOnce(BorrowedFd<'_>, &Path) -> rustix::io::Result<T> + Send + 'static,
    ) -> Result<T, DiskError> {
        let path = checked_path(path);
        let root = self.root.clone();
        self.io
            .writes
            .run(move || call(root.as_fd(), &path).map_err(|errno| disk_error(op, &path, errno)))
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
        let mut cached = None;
        // On other file systems, an open can block although the path is in the kernel's cache.
        if self.file_system.is_local && matches!(mode, OpenMode::Read | OpenMode::Write) {
            assert_inside(path);
            // This path never blocks, so it must yield to other tasks occasionally.
            tokio::task::coop::consume_budget().await;
            cached = open_cached(self.io.platform, self.root.as_fd(), path, flags);
        }
        let opened = match cached {
            Some(opened) => opened,
            None => self.blocking("open", path, move |root, path| Ok(open_file(root, path, flags))).await?,
        };
        let error = if mode == OpenMode::Read { read_error } else { disk_error };
        let (fd, target) = opened.map_err(|errno| error("open", path, errno))?;
        if matches!(mode, OpenMode::CreateNew | OpenMode::Truncate) {
            self.io.fsync_results.emptied(&target);
        }
        Ok(TokioFile::new(fd, target, path, self.io.clone()))
    }

    async fn lock(&self, path: &Path) -> Result<TokioLock, DiskError> {
        let platform = self.io.platform;
        self.blocking("lock", path, move |root, path| {
            let (fd, _) = open_file(root, path, OFlags::RDWR | OFlags::CREATE)?;
            platform.lock(fd.as_fd())?;
            Ok(TokioLock { _fd: fd })
        })
        .await
    }

    async fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.blocking("create_dir", path, |root, path| rustix::fs::mkdirat(root, path, DIR_MODE)).await
    }

    async fn list(&self, path: &Path) -> Result<Vec<Entry>, DiskError> {
        let listed = self.blocking("list", path, |root, path| Ok(list_dir(root, path))).await?;
        listed.map_err(|errno| read_error("list", path, errno))
    }

    async fn file_lens(&self, paths: Vec<PathBuf>) -> Vec<Result<u64, DiskError>> {
        paths.iter().for_each(|path| assert_inside(path));
        let root = self.root.clone();
        let len = move |path: PathBuf| {
            let stat = rustix::fs::statat(root.as_fd(), &path, AtFlags::empty());
            stat.map(|stat| stat.st_size as u64).map_err(|errno| disk_error("stat", &path, errno))
        };
        self.io.reads.run(move || paths.into_iter().map(len).collect()).await
    }

    async fn prefetch(&self, dir: &Path) -> Option<Vec<Entry>> {
        // These reads cannot yield to the journal, and only a local file system serves a cached read at once.
        if !self.io.can_probe_cache || self.io.pacing.must_yield() {
            return None;
        }
        let platform = self.io.platform;
        let load = move |root: BorrowedFd<'_>, path: &Path| {
            let mut dir = Dir::new(open_dir(root, path)?)?;
            let entries = read_entries(&mut dir)?;
            prefetch::small_files(platform, dir.fd()?, &entries).map(|()| entries)
        };
        // The caller's own reads report an error.
        self.blocking("prefetch", dir, load).await.ok()
    }

    async fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        let to = checked_path(to);
        self.blocking("rename", from, move |root, from| rustix::fs::renameat(root, from, root, &to)).await
    }

    async fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        let (platform, permit) = (self.io.platform, self.io.pacing.operation().await);
        self.blocking("remove_file", path, move |root, path| {
            let _permit = permit;
            platform.remove_file(root, path)
        })
        .await
    }

    async fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.blocking("remove_dir", path, |root, path| rustix::fs::unlinkat(root, path, AtFlags::REMOVEDIR))
            .await
    }

    /// Waits while no descriptor is free. The caller has already changed the directory, so it would have to
    /// treat an error as a failed fsync.
    async fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        loop {
            let (io, top) = (self.io.clone(), self.root.clone());
            let permit = io.pacing.operation().await;
            let synced = self.blocking("sync_dir", path, move |root, path| {
                let _permit = permit;
                let fd = open_dir(root, path)?;
                let call = || io.fsyncs.time(|| io.platform.sync_dir(fd.as_fd()));
                Ok(fsync::run(&top.dir_fsyncs, FsyncTarget::Directory(path.to_owned()), path, call))
            });
            match synced.await {
                Err(error) if error.kind == DiskErrorKind::TooManyFiles => {
                    tokio::time::sleep(DESCRIPTOR_RETRY_INTERVAL).await
                }
                synced => return synced?,
            }
        }
    }

    async fn sync_many(&self, mut files: Vec<TokioFile>) -> Result<(), DiskError> {
        if self.io.pacing.must_yield() {
            return Box::pin(writeback::sync_in_background(&self.io, files)).await;
        }
        let began = Instant::now();
        if files.len() >= SHARED_COMMIT_FILES_MIN {
            files = self
                .io
                .writes
                .run(move || {
                    write_back_all(&files);
                    files
                })
                .await;
        }
        self.sync_with(Strategy::for_round(files.len(), dirty_bytes), files, &self.io.sync_threads).await?;
        self.io.pacing.committed(began.elapsed());
        Ok(())
    }

    async fn write_many(&self, writes: Vec<FileWrite<TokioFile>>) -> Vec<Result<(), DiskError>> {
        write_many(self, writes).await
    }

    fn in_background<F: Future + Send>(&self, work: F) -> impl Future<Output = F::Output> + Send {
        IN_BACKGROUND.scope((), work)
    }

    fn file_system(&self) -> Option<&'static str> {
        self.io.file_system
    }

    fn set_pacer(&self, pacer: Option<Arc<dyn Pacer>>) {
        self.io.pacing.set(pacer);
    }

    async fn sync_all(&self) -> bool {
        if !self.file_system.syncfs_reports_errors {
            return false;
        }
        let io = self.io.clone();
        let synced = self.blocking("sync_all", Path::new(""), move |root, path| {
            let use_syncfs = dirty_bytes() <= SYNC_ALL_DIRTY_BYTES_MAX && is_single_file_system(root)?;
            let call = || io.platform.syncfs(root);
            Ok(use_syncfs && fsync::run(&io.fsync_results, FsyncTarget::FileSystem, path, call).is_ok())
        });
        synced.await.unwrap_or(false)
    }

    async fn free(&self) -> Result<u64, DiskError> {
        self.blocking("free", Path::new(""), |root, _| {
            let stat = rustix::fs::fstatvfs(root)?;
            Ok(bytes_of(&stat, stat.f_bavail))
        })
        .await
    }

    async fn size(&self) -> Result<u64, DiskError> {
        self.blocking("size", Path::new(""), |root, _| {
            let stat = rustix::fs::fstatvfs(root)?;
            Ok(bytes_of(&stat, stat.f_blocks))
        })
        .await
    }

    async fn release_preallocated(&self) -> bool {
        let (platform, root) = (self.io.platform, self.root.clone());
        self.io.writes.run(move || platform.release_preallocated(root.as_fd())).await
    }

    async fn inodes(&self) -> Result<Option<(u64, u64)>, DiskError> {
        self.blocking("inodes", Path::new(""), |root, _| {
            let stat = rustix::fs::fstatvfs(root)?;
            Ok((stat.f_files > 0).then_some((stat.f_ffree, stat.f_files)))
        })
        .await
    }
}

/// The size of `blocks`. A file system that does not know its size reports 0 blocks.
fn bytes_of(stat: &rustix::fs::StatVfs, blocks: u64) -> u64 {
    if stat.f_blocks == 0 { u64::MAX } else { blocks.saturating_mul(stat.f_frsize) }
}

/// Copies `path`, and asserts that it is inside the data directory. An empty path is the directory itself.
fn checked_path(path: &Path) -> PathBuf {
    assert_inside(path);
    path.to_path_buf()
}

fn assert_inside(path: &Path) {
    let leaves = path.components().any(|part| !matches!(part, Component::Normal(_)));
    assert!(!leaves, "{} is not a path inside the data directory", path.display());
}

/// Opens an existing file if its whole path is in the kernel's cache. That takes a few microseconds and never
/// waits for the device, whereas a round trip to a blocking thread takes 20. Returns `None` on a cache miss,
/// and where `RESOLVE_CACHED` is unavailable: before Linux 5.12, or behind a system call filter.
fn open_cached(
    platform: &dyn Platform,
    root: BorrowedFd<'_>,
    path: &Path,
    flags: OFlags,
) -> Option<rustix::io::Result<(OwnedFd, FsyncTarget)>> {
    match platform.open_cached(root, path, flags | OFlags::CLOEXEC) {
        Ok(fd) => Some(reject_directory(fd)),
        Err(Errno::NOENT) => Some(Err(Errno::NOENT)),
        Err(_) => None,
    }
}

fn open_file(root: BorrowedFd<'_>, path: &Path, flags: OFlags) -> rustix::io::Result<(OwnedFd, FsyncTarget)> {
    let fd = uninterrupted(|| rustix::fs::openat(root, path, flags | OFlags::CLOEXEC, FILE_MODE))?;
    reject_directory(fd)
}

/// Rejects a directory. Opening one for reading succeeds, but the `Disk` trait requires `WrongKind`.
fn reject_directory(fd: OwnedFd) -> rustix::io::Result<(OwnedFd, FsyncTarget)> {
    let stat = rustix::fs::fstat(&fd)?;
    match FileType::from_raw_mode(stat.st_mode) {
        FileType::Directory => Err(Errno::ISDIR),
        _ => Ok((fd, fsync::target(&stat))),
    }
}

pub(crate) fn open_root(path: &Path) -> rustix::io::Result<OwnedFd> {
    rustix::fs::open(path, OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty())
}

fn open_dir(root: BorrowedFd<'_>, path: &Path) -> rustix::io::Result<OwnedFd> {
    let path = if path.as_os_str().is_empty() { Path::new(".") } else { path };
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
    uninterrupted(|| rustix::fs::openat(root, path, flags, Mode::empty()))
}

/// Whether all entries of the root are on the root's file system. A mount or a symlink may put a partition on
/// another one, which `syncfs` would miss.
fn is_single_file_system(root: BorrowedFd<'_>) -> rustix::io::Result<bool> {
    let root_device = rustix::fs::fstat(root)?.st_dev;
    let fd = open_dir(root, Path::new(""))?;
    for name in Dir::read_from(&fd)? {
        let name = name?;
        // If the root is a mount point, its parent is on another file system.
        if name.file_name() == c".." {
            continue;
        }
        match rustix::fs::statat(&fd, name.file_name(), AtFlags::empty()) {
            Ok(stat) if stat.st_dev != root_device => return Ok(false),
            // `NOENT` is a dangling symlink.
            Ok(_) | Err(Errno::NOENT) => {}
            Err(errno) => return Err(errno),
        }
    }
    Ok(true)
}

/// Lists files and directories, sorted by name. Skips sockets, pipes, devices and names that are not UTF-8.
fn list_dir(root: BorrowedFd<'_>, path: &Path) -> rustix::io::Result<Vec<Entry>> {
    read_entries(&mut Dir::new(open_dir(root, path)?)?)
}

fn read_entries(dir: &mut Dir) -> rustix::io::Result<Vec<Entry>> {
    let mut entries = Vec::new();
    while let Some(name) = dir.read() {
        let name = name?;
        let Ok(text) = name.file_name().to_str() else { continue };
        if text == "." || text == ".." {
            continue;
        }
        // Skip the `stat` for directories, of which the root has one per partition. Symlinks, and entries on
        // some file systems, do not report the final type.
        if name.file_type() == FileType::Directory {
            entries.push(Entry { name: text.to_string(), kind: EntryKind::Dir });
            continue;
        }
        let stat = match rustix::fs::statat(dir.fd()?, name.file_name(), AtFlags::empty()) {
            Ok(stat) => stat,
            // The entry was removed after the listing, or is a dangling symlink.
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

/// Creates a directory with `mode` and its missing parents, and fsyncs the parent of each.
fn create_durably(platform: &dyn Platform, dir: &Path, mode: u32) -> io::Result<()> {
    if dir.is_dir() {
        return Ok(());
    }
    let Some(parent) = parent(dir) else {
        // The current directory exists but is inaccessible. Return the reason.
        return std::fs::metadata(dir).map(drop);
    };
    create_durably(platform, parent, 0o777)?;
    match std::fs::DirBuilder::new().mode(mode).create(dir) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    Ok(platform.sync_dir(std::fs::File::open(parent)?.as_fd())?)
}

/// The parent of a directory, or `None` for the current directory.
fn parent(dir: &Path) -> Option<&Path> {
    let named = dir.parent().filter(|parent| !parent.as_os_str().is_empty());
    let parent = named.unwrap_or(Path::new("."));
    (parent != dir).then_some(parent)
}

#[cfg(test)]
#[path = "disk_test.rs"]
mod tests;

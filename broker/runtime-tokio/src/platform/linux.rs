//! The calls of Linux, which is the platform for production.

use super::{FileSystem, Platform, file_system};
use crate::errno::uninterrupted;
use rustix::fd::{AsRawFd, BorrowedFd, OwnedFd};
use rustix::fs::{Advice, AtFlags, FallocateFlags, FlockOperation, Mode, OFlags, ResolveFlags};
use rustix::io::{Errno, ReadWriteFlags, Result};
use rustix::process::Rlimit;
use std::io::{IoSlice, IoSliceMut};
use std::num::NonZeroU64;
use std::path::Path;

/// The shortest time slice that a thread may ask for.
const SHORTEST_SLICE_NANOS: u64 = 100_000;

#[derive(Debug)]
pub(super) struct Linux;

impl Platform for Linux {
    fn descriptor_limit(&self, limits: Rlimit) -> Option<u64> {
        limits.maximum
    }

    fn read_random(&self, buffer: &mut [u8]) -> Result<usize> {
        rustix::rand::getrandom(buffer, rustix::rand::GetRandomFlags::empty())
    }

    /// The kernel's boot ID alone is not enough: a volume can fail or be restored, and be mounted again.
    fn boot_id(&self, root: BorrowedFd<'_>) -> Option<String> {
        let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
        let boot = Some(boot.trim()).filter(|id| !id.is_empty())?;
        Some(format!("{boot}/{}", file_system::mount_id(root)?))
    }

    fn file_system(&self, root: BorrowedFd<'_>) -> FileSystem {
        FileSystem {
            is_local: file_system::is_local(&root),
            is_remote: file_system::is_remote(&root),
            name: file_system::name(&root),
            has_syncfs: true,
            syncfs_reports_errors: file_system::syncfs_reports_errors(&root),
        }
    }

    fn lock(&self, file: BorrowedFd<'_>) -> Result<()> {
        if !file_system::has_server_locks(&file) {
            uninterrupted(|| rustix::fs::flock(file, FlockOperation::NonBlockingLockExclusive))?;
        }
        match uninterrupted(|| rustix::fs::fcntl_lock(file, FlockOperation::NonBlockingLockExclusive)) {
            // POSIX allows either error for a record lock that is held.
            Err(Errno::ACCESS) => Err(Errno::AGAIN),
            locked => locked,
        }
    }

    fn remove_file(&self, root: BorrowedFd<'_>, path: &Path) -> Result<()> {
        rustix::fs::unlinkat(root, path, AtFlags::empty())
    }

    /// `fdatasync` also flushes the inode if the file has grown or shrunk.
    fn sync_file(&self, file: BorrowedFd<'_>) -> Result<()> {
        uninterrupted(|| rustix::fs::fdatasync(file))
    }

    fn sync_dir(&self, dir: BorrowedFd<'_>) -> Result<()> {
        uninterrupted(|| rustix::fs::fsync(dir))
    }

    fn syncfs(&self, root: BorrowedFd<'_>) -> Result<()> {
        file_system::sync_all(root)
    }

    fn open_cached(&self, root: BorrowedFd<'_>, path: &Path, flags: OFlags) -> Result<OwnedFd> {
        rustix::fs::openat2(root, path, flags, Mode::empty(), ResolveFlags::CACHED)
    }

    fn read_cached(&self, file: BorrowedFd<'_>, buffer: &mut [u8], offset: u64) -> Result<usize> {
        rustix::io::preadv2(file, &mut [IoSliceMut::new(buffer)], offset, ReadWriteFlags::NOWAIT)
    }

    fn send_file(
        &self,
        socket: BorrowedFd<'_>,
        file: BorrowedFd<'_>,
        mut offset: u64,
        len: usize,
    ) -> Result<usize> {
        uninterrupted(|| rustix::fs::sendfile(socket, file, Some(&mut offset), len))
    }

    fn set_direct(&self, file: BorrowedFd<'_>, is_enabled: bool) -> Result<()> {
        let mut flags = rustix::fs::fcntl_getfl(file)?;
        flags.set(OFlags::DIRECT, is_enabled);
        rustix::fs::fcntl_setfl(file, flags)
    }

    fn write_direct_durably(&self, file: BorrowedFd<'_>, bytes: &[u8], offset: u64) -> Result<usize> {
        rustix::io::pwritev2(file, &[IoSlice::new(bytes)], offset, ReadWriteFlags::DSYNC)
    }

    fn allocate(&self, file: BorrowedFd<'_>, len: u64) {
        // Not every file system can allocate, and a full one fails the later writes.
        let _ = rustix::fs::fallocate(file, FallocateFlags::empty(), 0, len);
    }

    /// Without a flag that waits, the call leaves a writeback error for the next fsync.
    fn start_writeback(&self, file: BorrowedFd<'_>, offset: u64, len: NonZeroU64) {
        let _ = sync_file_range(file, offset, len, libc::SYNC_FILE_RANGE_WRITE);
    }

    fn await_writeback(&self, file: BorrowedFd<'_>, offset: u64, len: NonZeroU64) -> Result<()> {
        match uninterrupted(|| sync_file_range(file, offset, len, libc::SYNC_FILE_RANGE_WAIT_BEFORE)) {
            // A sandbox can deny the call. It then also denies one without flags, which does nothing.
            Err(Errno::PERM) if sync_file_range(file, offset, len, 0).is_err() => Ok(()),
            // Another kind of sandbox lacks the call or this flag.
            Err(Errno::NOSYS) => Ok(()),
            waited => waited,
        }
    }

    fn release_preallocated(&self, root: BorrowedFd<'_>) -> bool {
        file_system::release_preallocated(root)
    }

    fn disable_readahead(&self, file: BorrowedFd<'_>) {
        let _ = rustix::fs::fadvise(file, 0, None, Advice::Random);
    }

    fn start_read(&self, file: BorrowedFd<'_>, len: NonZeroU64) {
        let _ = rustix::fs::fadvise(file, 0, Some(len), Advice::WillNeed);
    }

    fn evict(&self, file: BorrowedFd<'_>, offset: u64, len: NonZeroU64) {
        let _ = rustix::fs::fadvise(file, offset, Some(len), Advice::DontNeed);
    }

    /// A higher nice value is not enough: the thread would still finish its time slice of some milliseconds.
    /// Linux before 6.12 ignores the length of the slice.
    fn yield_to_wakeups(&self) {
        let Ok(sched_nice) = rustix::process::getpriority_process(None) else { return };
        let attributes = libc::sched_attr {
            size: size_of::<libc::sched_attr>() as u32,
            sched_policy: libc::SCHED_BATCH as u32,
            sched_flags: 0,
            sched_nice,
            sched_priority: 0,
            sched_runtime: SHORTEST_SLICE_NANOS,
            sched_deadline: 0,
            sched_period: 0,
        };
        // SAFETY: The kernel only reads `attributes`, which outlives the call. rustix lacks it.
        #[allow(unsafe_code)]
        let _ = unsafe { libc::syscall(libc::SYS_sched_setattr, 0, &raw const attributes, 0) };
    }
}

fn sync_file_range(file: BorrowedFd<'_>, offset: u64, len: NonZeroU64, flags: libc::c_uint) -> Result<()> {
    // SAFETY: The call takes no pointer, and `file` keeps the descriptor open. rustix lacks it.
    #[allow(unsafe_code)]
    let result = unsafe { libc::sync_file_range(file.as_raw_fd(), offset as _, len.get() as _, flags) };
    if result == 0 {
        Ok(())
    } else {
        Err(Errno::from_io_error(&std::io::Error::last_os_error()).unwrap_or(Errno::IO))
    }
}

#[cfg(test)]
#[path = "linux_test.rs"]
mod tests;

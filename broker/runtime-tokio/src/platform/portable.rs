//! The calls for development on macOS and other POSIX systems. docs/installation.md lists the consequences.

use super::{FileSystem, Platform};
use crate::errno::uninterrupted;
use rustix::fd::{BorrowedFd, OwnedFd};
use rustix::fs::{AtFlags, FileType, FlockOperation, Mode, OFlags};
use rustix::io::{Errno, Result};
use rustix::process::Rlimit;
use std::path::Path;
use std::sync::LazyLock;

// On macOS, `fsync` leaves the data in the device's cache.
#[cfg(target_vendor = "apple")]
use rustix::fs::fcntl_fullfsync as full_fsync;
#[cfg(not(target_vendor = "apple"))]
use rustix::fs::fsync as full_fsync;

/// `OPEN_MAX` of macOS. Its hard limit is usually unlimited, but the kernel does not grant that many files.
const OPEN_MAX: u64 = 10_240;

/// It stays open, because a later read must succeed even if no descriptor is free.
static RANDOM_DEVICE: LazyLock<Result<OwnedFd>> = LazyLock::new(|| {
    uninterrupted(|| rustix::fs::open("/dev/urandom", OFlags::RDONLY | OFlags::CLOEXEC, Mode::empty()))
});

#[derive(Debug)]
pub(super) struct Portable;

impl Platform for Portable {
    fn descriptor_limit(&self, Rlimit { current, maximum }: Rlimit) -> Option<u64> {
        Some(maximum.unwrap_or(OPEN_MAX).min(OPEN_MAX).max(current?))
    }

    fn read_random(&self, buffer: &mut [u8]) -> Result<usize> {
        rustix::io::read(RANDOM_DEVICE.as_ref().map_err(|errno| *errno)?, buffer)
    }

    /// Without an ID, the broker recovers from a kill as it does from a power loss.
    fn boot_id(&self, _root: BorrowedFd<'_>) -> Option<String> {
        None
    }

    fn file_system(&self, _root: BorrowedFd<'_>) -> FileSystem {
        FileSystem::default()
    }

    /// On macOS and the BSDs, `flock` conflicts with a record lock, even with one of the same process. So it
    /// excludes Kafka, and taking both would fail.
    fn lock(&self, file: BorrowedFd<'_>) -> Result<()> {
        uninterrupted(|| rustix::fs::flock(file, FlockOperation::NonBlockingLockExclusive))
    }

    /// POSIX's `unlink` reports a directory as `EPERM`, which also has other causes.
    fn remove_file(&self, root: BorrowedFd<'_>, path: &Path) -> Result<()> {
        match FileType::from_raw_mode(rustix::fs::statat(root, path, AtFlags::SYMLINK_NOFOLLOW)?.st_mode) {
            FileType::Directory => Err(Errno::ISDIR),
            _ => rustix::fs::unlinkat(root, path, AtFlags::empty()),
        }
    }

    fn sync_file(&self, file: BorrowedFd<'_>) -> Result<()> {
        or_if_unsupported(uninterrupted(|| full_fsync(file)), || rustix::fs::fsync(file))
    }

    fn sync_dir(&self, dir: BorrowedFd<'_>) -> Result<()> {
        self.sync_file(dir)
    }

    fn syncfs(&self, _root: BorrowedFd<'_>) -> Result<()> {
        Err(Errno::OPNOTSUPP)
    }

    fn open_cached(&self, _root: BorrowedFd<'_>, _path: &Path, _flags: OFlags) -> Result<OwnedFd> {
        Err(Errno::OPNOTSUPP)
    }

    fn read_cached(&self, _file: BorrowedFd<'_>, _buffer: &mut [u8], _offset: u64) -> Result<usize> {
        Err(Errno::OPNOTSUPP)
    }

    fn send_file(&self, _: BorrowedFd<'_>, _: BorrowedFd<'_>, _offset: u64, _len: usize) -> Result<usize> {
        Err(Errno::OPNOTSUPP)
    }

    fn set_direct(&self, _file: BorrowedFd<'_>, _is_enabled: bool) -> Result<()> {
        Err(Errno::OPNOTSUPP)
    }
}

/// Calls `fsync` if the file system lacks `F_FULLFSYNC`. After any other error, a second call could succeed
/// although the data is lost.
fn or_if_unsupported(full: Result<()>, fsync: impl FnMut() -> Result<()>) -> Result<()> {
    match full {
        Err(Errno::NOTSUP | Errno::NOTTY | Errno::INVAL) => uninterrupted(fsync),
        full => full,
    }
}

#[cfg(test)]
#[path = "portable_test.rs"]
mod tests;

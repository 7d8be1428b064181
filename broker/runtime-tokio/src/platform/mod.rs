//! The system calls that differ between Linux and other POSIX systems.
//!
//! Linux compiles both implementations, so that one test program runs the conformance suite on each.

#[cfg(target_os = "linux")]
mod file_system;
#[cfg(target_os = "linux")]
mod linux;
#[cfg_attr(target_os = "linux", allow(dead_code))]
mod portable;

use rustix::fd::{BorrowedFd, OwnedFd};
use rustix::fs::OFlags;
use rustix::io::Result;
use rustix::process::Rlimit;
use std::fmt::Debug;
use std::num::NonZeroU64;
use std::path::Path;

/// The implementation for the target system.
#[cfg(target_os = "linux")]
pub(crate) const NATIVE: &dyn Platform = &linux::Linux;
#[cfg(not(target_os = "linux"))]
pub(crate) const NATIVE: &dyn Platform = &portable::Portable;

/// What is known about the file system of a data directory.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct FileSystem {
    /// Whether it is on a local device and handled entirely by the kernel.
    pub(crate) is_local: bool,
    /// Whether any call may wait for another machine or process.
    pub(crate) is_remote: bool,
    /// Its type, such as `ext4`.
    pub(crate) name: Option<&'static str>,
    /// Whether [`Platform::syncfs`] is supported.
    pub(crate) has_syncfs: bool,
    /// Whether that call reports all writeback errors.
    pub(crate) syncfs_reports_errors: bool,
}

/// One system's calls. A call that the system lacks fails with `OPNOTSUPP`, or does nothing if it returns
/// no result.
pub(crate) trait Platform: Debug + Sync + std::panic::RefUnwindSafe {
    /// The soft limit on open files to ask for. `None` is unlimited.
    fn descriptor_limit(&self, limits: Rlimit) -> Option<u64>;

    /// Reads from the kernel's cryptographic generator, and returns the number of bytes.
    fn read_random(&self, buffer: &mut [u8]) -> Result<usize>;

    /// An ID that changes whenever the file system of `root` may have lost writes that were not fsynced.
    fn boot_id(&self, root: BorrowedFd<'_>) -> Option<String>;

    fn file_system(&self, root: BorrowedFd<'_>) -> FileSystem;

    /// Locks a file against Tidemark and Apache Kafka. It fails with `AGAIN` if the lock is held.
    fn lock(&self, file: BorrowedFd<'_>) -> Result<()>;

    /// It fails with `ISDIR` for a directory.
    fn remove_file(&self, root: BorrowedFd<'_>, path: &Path) -> Result<()>;

    /// Makes a file's data and length durable.
    fn sync_file(&self, file: BorrowedFd<'_>) -> Result<()>;

    fn sync_dir(&self, dir: BorrowedFd<'_>) -> Result<()>;

    /// Makes all writes to the file system of `root` durable.
    fn syncfs(&self, root: BorrowedFd<'_>) -> Result<()>;

    /// Opens an existing file if its whole path is in the kernel's cache.
    fn open_cached(&self, root: BorrowedFd<'_>, path: &Path, flags: OFlags) -> Result<OwnedFd>;

    /// Reads only from the page cache. It fails with `AGAIN` if the first byte is not there.
    fn read_cached(&self, file: BorrowedFd<'_>, buffer: &mut [u8], offset: u64) -> Result<usize>;

    /// Sends bytes that [`Platform::read_cached`] has found to a non-blocking socket.
    fn send_file(
        &self,
        socket: BorrowedFd<'_>,
        file: BorrowedFd<'_>,
        offset: u64,
        len: usize,
    ) -> Result<usize>;

    /// Turns direct I/O on or off for all writes through `file`. It fails if the file system lacks it.
    fn set_direct(&self, file: BorrowedFd<'_>, is_enabled: bool) -> Result<()>;

    /// Writes with direct I/O, and makes those bytes durable. Its result does not depend on other writes.
    fn write_direct_durably(&self, _file: BorrowedFd<'_>, _bytes: &[u8], _offset: u64) -> Result<usize> {
        Err(rustix::io::Errno::OPNOTSUPP)
    }

    /// Tries to allocate the first `len` bytes.
    fn allocate(&self, _file: BorrowedFd<'_>, _len: u64) {}

    /// Queues dirty pages for the device, and does not wait.
    fn start_writeback(&self, _file: BorrowedFd<'_>, _offset: u64, _len: NonZeroU64) {}

    /// Waits for the pages that are being written. It takes a writeback error from the descriptor, so the
    /// caller must report it for the next fsync.
    fn await_writeback(&self, _file: BorrowedFd<'_>, _offset: u64, _len: NonZeroU64) -> Result<()> {
        Ok(())
    }

    fn disable_readahead(&self, _file: BorrowedFd<'_>) {}

    /// Advises the kernel to remove bytes from the page cache.
    fn evict(&self, _file: BorrowedFd<'_>, _offset: u64, _len: NonZeroU64) {}

    /// Starts to load the first `len` bytes into the page cache.
    fn start_read(&self, _file: BorrowedFd<'_>, _len: NonZeroU64) {}

    /// Tries to let a thread that wakes up preempt the calling one, which keeps its share of the processor.
    fn yield_to_wakeups(&self) {}

    /// See [`runtime::Disk::release_preallocated`].
    fn release_preallocated(&self, _root: BorrowedFd<'_>) -> bool {
        false
    }
}

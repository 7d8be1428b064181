//! An open file. Small writes and cached reads run on the worker thread, and everything that blocks runs on
//! the blocking pool.

use crate::buffers::{BufferPool, PooledBuffer};
use crate::counters::Histogram;
use crate::errno::{disk_error, read_error, sync_error, uninterrupted};
use crate::sync_state::SyncState;
use crate::threads::{join_blocking, spawn_blocking};
use bytes::Bytes;
use runtime::{DiskError, File, FileRange};
use rustix::fd::{AsFd, OwnedFd};
use rustix::io::{Errno, ReadWriteFlags};
use std::io::{IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

/// Maximum size of a write that runs on the calling worker, in bytes. Larger ones go to the blocking pool.
///
/// A round trip to a blocking thread costs 20 to 30 µs of latency and as much CPU time. Microseconds per
/// append, median (99th percentile), on ext4 with two cores (`cargo xtask bench inline-write`):
///
/// ```text
///            on the worker      through the pool
///   1 KiB      0.9   (5.4)       22    (68)
///  64 KiB       16    (25)       57    (96)
/// 256 KiB       53    (82)       95   (140)
///   1 MiB      180   (250)      260  (2500)
///   4 MiB      700  (1000)      900 (10000)
/// ```
///
/// The worker is always faster. The limit keeps one task from occupying it for milliseconds.
const INLINE_BYTES_MAX: usize = 1 << 20;

/// Maximum size of a read that is first tried on the calling worker, in bytes. It covers a consumer's usual
/// megabyte per partition, plus the bytes read before it to find the first batch.
const INLINE_READ_BYTES_MAX: usize = 2 << 20;

/// Distance between the bytes whose presence in the page cache stands for a whole range. It is the kernel's
/// default readahead.
const CACHE_PROBE_STEP: usize = 128 << 10;

/// The blocking threads that reads may use. If they used all, the journal's fsync would wait behind them.
const READ_THREADS: usize = 8;

/// Parts per `pwritev`: the kernel's UIO_MAXIOV.
const PARTS_MAX: usize = 1024;

/// A file in the data directory. All clones refer to the same open file.
#[derive(Clone, Debug)]
pub struct TokioFile {
    open: Arc<OpenFile>,
}

#[derive(Debug)]
struct OpenFile {
    fd: OwnedFd,
    sync_state: SyncState,
    path: PathBuf,
    handle: Handle,
    buffers: BufferPool,
    /// The durations of the disk's fsyncs.
    fsyncs: Arc<Histogram>,
}

impl Drop for OpenFile {
    /// Closes a removed file on a blocking thread, because freeing a large segment's blocks takes tens of
    /// milliseconds.
    fn drop(&mut self) {
        let removed = rustix::fs::fstat(&self.fd).is_ok_and(|stat| stat.st_nlink == 0);
        if removed && let Ok(last) = rustix::io::fcntl_dupfd_cloexec(&self.fd, 0) {
            drop(self.handle.spawn_blocking(move || drop(last)));
        }
    }
}

impl TokioFile {
    pub(crate) fn new(
        fd: OwnedFd,
        path: &Path,
        handle: Handle,
        buffers: BufferPool,
        fsyncs: Arc<Histogram>,
    ) -> TokioFile {
        TokioFile {
            open: Arc::new(OpenFile {
                fd,
                sync_state: SyncState::default(),
                path: path.to_path_buf(),
                handle,
                buffers,
                fsyncs,
            }),
        }
    }

    /// Runs `call` on a blocking thread.
    async fn blocking<T: Send + 'static>(
        &self,
        call: impl FnOnce(&OpenFile) -> Result<T, DiskError> + Send + 'static,
    ) -> Result<T, DiskError> {
        let open = self.open.clone();
        join_blocking(spawn_blocking(&self.open.handle, move || call(&open))).await
    }

    /// Runs a read on a blocking thread, once fewer than [`READ_THREADS`] others are running.
    async fn blocking_read(
        &self,
        read: impl FnOnce(&OpenFile) -> Result<Bytes, DiskError> + Send + 'static,
    ) -> Result<Bytes, DiskError> {
        static READS: Semaphore = Semaphore::const_new(READ_THREADS);
        let permit = READS.acquire().await.expect("the semaphore is never closed");
        self.blocking(move |open| {
            let _permit = permit;
            read(open)
        })
        .await
    }

    /// Syncs on the calling thread.
    pub(crate) fn sync_blocking(&self) -> Result<(), DiskError> {
        self.open.sync()
    }

    /// The device that the file is on.
    pub(crate) fn device(&self) -> Result<u64, DiskError> {
        let stat = rustix::fs::fstat(&self.open.fd).map_err(|errno| self.open.error("stat", errno))?;
        Ok(stat.st_dev)
    }
}

impl File for TokioFile {
    async fn write_at(&self, offset: u64, parts: Vec<Bytes>) -> Result<(), DiskError> {
        let bytes: usize = parts.iter().map(Bytes::len).sum();
        if bytes <= INLINE_BYTES_MAX {
            // This path never blocks, so it must yield to other tasks occasionally.
            tokio::task::coop::consume_budget().await;
            return self.open.write(offset, &parts);
        }
        self.blocking(move |open| open.write(offset, &parts)).await
    }

    async fn read_at(&self, offset: u64, len: usize) -> Result<Bytes, DiskError> {
        if len > INLINE_READ_BYTES_MAX {
            return self
                .blocking_read(move |open| {
                    open.read_rest(offset, open.buffers.take(open.bounded(offset, len)?), 0)
                })
                .await;
        }
        tokio::task::coop::consume_budget().await;
        match self.open.read_cached(offset, len)? {
            CachedRead::Complete(bytes) => Ok(bytes),
            CachedRead::Partial(buffer, got) => {
                self.blocking_read(move |open| open.read_rest(offset, buffer, got)).await
            }
        }
    }

    async fn cached_range(&self, offset: u64, len: usize) -> Option<FileRange> {
        let mut probes = (0..len).step_by(CACHE_PROBE_STEP).chain(len.checked_sub(1));
        probes
            .all(|at| self.open.is_cached(offset + at as u64))
            .then(|| FileRange::new(self.open.clone(), offset, len))
    }

    async fn len(&self) -> Result<u64, DiskError> {
        self.open.len()
    }

    async fn modified(&self) -> Result<i64, DiskError> {
        self.open.modified()
    }

    async fn set_len(&self, len: u64) -> Result<(), DiskError> {
        self.blocking(move |open| {
            uninterrupted(|| rustix::fs::ftruncate(&open.fd, len))
                .map_err(|errno| open.error("set_len", errno))
        })
        .await
    }

    async fn sync(&self) -> Result<(), DiskError> {
        self.blocking(OpenFile::sync).await
    }
}

/// Sends the start of `range` to a non-blocking socket with `sendfile`.
pub(crate) fn send_range(socket: impl AsFd, range: &FileRange) -> std::io::Result<usize> {
    let (file, mut offset) = (&range.source::<OpenFile>().fd, range.offset());
    Ok(uninterrupted(|| rustix::fs::sendfile(&socket, file, Some(&mut offset), range.remaining()))?)
}

/// Copies the start of `range`, which is in the page cache, into `buffer`.
pub(crate) fn read_range<'a>(
    range: &FileRange,
    buffer: &'a mut [MaybeUninit<u8>],
) -> std::io::Result<&'a [u8]> {
    let bytes = range.remaining().min(buffer.len());
    let (read, _) = rustix::io::pread(&range.source::<OpenFile>().fd, &mut buffer[..bytes], range.offset())?;
    Ok(read)
}

/// The result of reading from the page cache only.
enum CachedRead {
    /// The complete result, which may end at the end of the file.
    Complete(Bytes),
    /// The buffer and the number of bytes read. The rest must come from the device.
    Partial(PooledBuffer, usize),
}

impl OpenFile {
    fn error(&self, op: &'static str, errno: Errno) -> DiskError {
        disk_error(op, &self.path, errno)
    }

    fn len(&self) -> Result<u64, DiskError> {
        let stat = rustix::fs::fstat(&self.fd).map_err(|errno| self.error("len", errno))?;
        Ok(u64::try_from(stat.st_size).expect("a file's length is not negative"))
    }

    fn modified(&self) -> Result<i64, DiskError> {
        let stat = rustix::fs::fstat(&self.fd).map_err(|errno| self.error("stat", errno))?;
        Ok(stat.st_mtime as i64 * 1000 + stat.st_mtime_nsec as i64 / 1_000_000)
    }

    /// Syncs data and length. `fdatasync` also flushes the inode if the file has grown or shrunk.
    fn sync(&self) -> Result<(), DiskError> {
        let fdatasync = || uninterrupted(|| rustix::fs::fdatasync(&self.fd));
        let synced = self.sync_state.run(|| self.fsyncs.time(fdatasync));
        synced.map_err(|errno| sync_error(&self.path, errno))
    }

    fn write(&self, offset: u64, parts: &[Bytes]) -> Result<(), DiskError> {
        let mut slices: Vec<IoSlice<'_>> =
            parts.iter().filter(|part| !part.is_empty()).map(|part| IoSlice::new(part)).collect();
        let mut rest = &mut slices[..];
        let mut at = offset;
        while !rest.is_empty() {
            let chunk = &rest[..rest.len().min(PARTS_MAX)];
            let written = uninterrupted(|| rustix::io::pwritev(self.fd.as_fd(), chunk, at))
                .map_err(|errno| self.error("write", errno))?;
            if written == 0 {
                return Err(self.error("write", Errno::IO));
            }
            at += written as u64;
            IoSlice::advance_slices(&mut rest, written);
        }
        Ok(())
    }

    /// Whether the byte at `offset` can be read without waiting for the device.
    fn is_cached(&self, offset: u64) -> bool {
        rustix::io::preadv2(&self.fd, &mut [IoSliceMut::new(&mut [0])], offset, ReadWriteFlags::NOWAIT)
            == Ok(1)
    }

    /// Reads as much as possible without waiting for the device.
    fn read_cached(&self, offset: u64, len: usize) -> Result<CachedRead, DiskError> {
        let mut buffer = self.buffers.take(self.bounded(offset, len)?);
        let mut got = 0;
        while got < buffer.as_ref().len() {
            let at = offset + got as u64;
            let mut slice = [IoSliceMut::new(&mut buffer.as_mut()[got..])];
            let read = uninterrupted(|| {
                rustix::io::preadv2(self.fd.as_fd(), &mut slice, at, ReadWriteFlags::NOWAIT)
            });
            match read {
                // Linux 5.9 and 5.10 can return 0 before the end of the file (preadv2(2), BUGS).
                Ok(0) if at < self.len()? => return Ok(CachedRead::Partial(buffer, got)),
                Ok(0) => break,
                Ok(read) => got += read,
                // The data is not in the page cache, or the file system does not support `NOWAIT`.
                Err(Errno::AGAIN | Errno::OPNOTSUPP) => return Ok(CachedRead::Partial(buffer, got)),
                Err(errno) => return Err(read_error(&self.path, errno)),
            }
        }
        Ok(CachedRead::Complete(buffer.freeze(got)))
    }

    /// Continues a read after the first `got` bytes, until the buffer is full or the file ends.
    fn read_rest(&self, offset: u64, mut buffer: PooledBuffer, mut got: usize) -> Result<Bytes, DiskError> {
        while got < buffer.as_ref().len() {
            let at = offset + got as u64;
            let read = uninterrupted(|| rustix::io::pread(&self.fd, &mut buffer.as_mut()[got..], at))
                .map_err(|errno| read_error(&self.path, errno))?;
            if read == 0 {
                break;
            }
            got += read;
        }
        Ok(buffer.freeze(got))
    }

    /// The buffer size for a read of `len` bytes. A large read is capped at the bytes that the file has, and
    /// a small one skips that check.
    fn bounded(&self, offset: u64, len: usize) -> Result<usize, DiskError> {
        if len <= 64 << 10 {
            return Ok(len);
        }
        let available = self.len()?.saturating_sub(offset);
        Ok(len.min(usize::try_from(available).unwrap_or(usize::MAX)))
    }
}

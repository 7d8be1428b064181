//! An open file. Reads from the page cache run on the caller's thread, and all other calls on the log
//! directory's threads. That includes every write: the kernel blocks one for as long as the file system is
//! frozen, or the process has too many dirty pages.

use crate::buffers::PooledBuffer;
use crate::dir_io::DirIo;
use crate::direct_io::WriteCall;
use crate::errno::{disk_error, read_error, sync_error, uninterrupted};
use crate::platform::Platform;
use crate::read_ahead::ReadAhead;
use crate::{direct_io, file_range, fsync, writeback};
use bytes::Bytes;
use runtime::{DiskError, File, FileRange, FsyncTarget};
use rustix::fd::{AsFd, BorrowedFd, OwnedFd};
use rustix::fs::Dev;
use rustix::io::Errno;
use std::io::IoSlice;
use std::num::NonZeroU64;
use std::ops::{ControlFlow, Range};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Instant;

/// Maximum size of a read that is first tried on the calling worker, in bytes. It covers a consumer's usual
/// megabyte per partition, plus the bytes read before it to find the first batch.
const INLINE_READ_BYTES_MAX: usize = 2 << 20;

/// The unit of the page cache.
const PAGE: u64 = 4096;

/// Maximum size of one write of zeros, in bytes. Its thread keeps a buffer of that size.
const ZEROS_BYTES_MAX: u64 = 256 << 10;

/// Parts per `pwritev`: the kernel's UIO_MAXIOV.
const PARTS_MAX: usize = 1024;

/// A file in the data directory. All clones refer to the same open file.
#[derive(Clone, Debug)]
pub struct TokioFile {
    open: Arc<OpenFile>,
}

/// The descriptor, with the calls that run on the calling thread.
#[derive(Debug)]
pub(crate) struct OpenFile {
    /// `None` only while it is dropped.
    fd: Option<OwnedFd>,
    target: FsyncTarget,
    /// Whether writes bypass the page cache. The first durable write finds out.
    is_direct: Mutex<Option<bool>>,
    /// Contains the pages that were written through this descriptor and not sent to the device. It only
    /// serves to pace the writeback.
    dirty: Mutex<Range<u64>>,
    /// Set once the kernel's read-ahead is off.
    read_ahead: OnceLock<Mutex<ReadAhead>>,
    path: PathBuf,
    io: Arc<DirIo>,
}

impl Drop for OpenFile {
    /// Closes a removed file on another thread, because freeing a large segment's blocks takes tens of
    /// milliseconds.
    fn drop(&mut self) {
        let may_wait = |fd: &mut OwnedFd| {
            self.io.is_remote || rustix::fs::fstat(fd).is_ok_and(|stat| stat.st_nlink == 0)
        };
        if let Some(fd) = self.fd.take_if(may_wait) {
            drop(self.io.writes.spawn(move || drop(fd)));
        }
    }
}

impl TokioFile {
    pub(crate) fn new(fd: OwnedFd, target: FsyncTarget, path: &Path, io: Arc<DirIo>) -> TokioFile {
        let (is_direct, dirty, read_ahead) = Default::default();
        TokioFile {
            open: Arc::new(OpenFile {
                fd: Some(fd),
                target,
                is_direct,
                dirty,
                read_ahead,
                path: path.into(),
                io,
            }),
        }
    }

    /// Runs `call` on one of the log directory's threads.
    async fn blocking<T: Send + 'static>(&self, call: impl FnOnce(&OpenFile) -> T + Send + 'static) -> T {
        let open = self.open.clone();
        self.open.io.writes.run(move || call(&open)).await
    }

    /// Runs a call that reads the inode, which a local file system keeps in memory for an open file.
    async fn stat<T: Send + 'static>(&self, call: fn(&OpenFile) -> T) -> T {
        if self.open.io.is_remote { self.blocking(call).await } else { call(&self.open) }
    }

    /// The calls for a thread that may block.
    pub(crate) fn blocking_calls(&self) -> &OpenFile {
        &self.open
    }
}

impl File for TokioFile {
    async fn write_at(&self, offset: u64, parts: Vec<Bytes>) -> Result<(), DiskError> {
        self.blocking(move |open| open.write(offset, &parts)).await
    }

    async fn read_at(&self, offset: u64, len: usize) -> Result<Bytes, DiskError> {
        if len > INLINE_READ_BYTES_MAX || self.open.io.is_remote {
            return self.open.read_from_device(offset, len).await;
        }
        tokio::task::coop::consume_budget().await;
        // Even a read that does not wait queues all its missing pages for the device.
        if self.open.read_ahead().is_some()
            && len > file_range::PROBE_STEP
            && !file_range::is_cached(&self.open, offset, self.open.bounded(offset, len)?)
        {
            return self.open.read_from_device(offset, len).await;
        }
        match self.open.read_cached(offset, len)? {
            CachedRead::Complete(bytes) => Ok(bytes),
            CachedRead::Partial(buffer, got) => {
                Box::pin(self.open.load(offset + got as u64, buffer.as_ref().len() - got)).await?;
                let open = self.open.clone();
                self.open.io.reads.run(move || open.read_rest(offset, buffer, got)).await
            }
        }
    }

    async fn read_once(&self, offset: u64, len: usize) -> Result<Bytes, DiskError> {
        let (pacing, mut all) = (&self.open.io.pacing, Vec::<u8>::new());
        loop {
            let (at, wanted) =
                (offset + all.len() as u64, (len - all.len()).min(pacing.pace().piece_bytes as usize));
            let (open, permit) = (self.open.clone(), pacing.transfer(wanted as u64).await);
            // The reading thread also joins the pieces, because a write to new memory waits for the kernel.
            let read = move || {
                let piece = open.read_once(at, wanted)?;
                drop(permit);
                if wanted == len {
                    return Ok(ControlFlow::Break(piece));
                }
                all.reserve_exact(if piece.len() == wanted { len - all.len() } else { 0 });
                all.extend_from_slice(&piece);
                let has_ended = piece.len() < wanted || all.len() == len;
                Ok::<_, DiskError>(if has_ended {
                    ControlFlow::Break(all.into())
                } else {
                    ControlFlow::Continue(all)
                })
            };
            match self.open.io.reads.run(read).await? {
                ControlFlow::Break(bytes) => return Ok(bytes),
                ControlFlow::Continue(so_far) => all = so_far,
            }
        }
    }

    async fn cached_range(&self, offset: u64, len: usize) -> Option<FileRange> {
        if self.open.io.is_remote { None } else { file_range::if_cached(&self.open, offset, len) }
    }

    async fn len(&self) -> Result<u64, DiskError> {
        self.stat(OpenFile::len).await
    }

    async fn modified(&self) -> Result<i64, DiskError> {
        self.stat(OpenFile::modified).await
    }

    async fn set_len(&self, len: u64) -> Result<(), DiskError> {
        self.blocking(move |open| {
            uninterrupted(|| rustix::fs::ftruncate(open.fd(), len))
                .map_err(|errno| open.error("set_len", errno))
        })
        .await
    }

    async fn sync(&self) -> Result<(), DiskError> {
        if self.open.io.pacing.must_yield() {
            return Box::pin(writeback::sync_in_background(&self.open.io, vec![self.clone()])).await;
        }
        let began = Instant::now();
        self.blocking(OpenFile::sync).await.inspect(|()| self.open.io.pacing.committed(began.elapsed()))
    }

    async fn start_writeback(&self, range: Range<u64>) {
        match self.open.io.pacing.has_journal() {
            true => writeback::write_back(&self.open.io, vec![(self.clone(), range)]).await,
            false => self.blocking(move |open| open.start_writeback(range)).await,
        }
    }

    async fn write_durably(&self, offset: u64, parts: Vec<Bytes>) -> Result<(), DiskError> {
        let open = self.open.clone();
        let write = move || {
            let (began, bytes) = (Instant::now(), parts.iter().map(|part| part.len() as u64).sum());
            open.write_durably(offset, &parts)?;
            open.io.pacing.journal_written(bytes, began.elapsed());
            Ok(())
        };
        self.open.io.journal.run(write).await
    }

    async fn write_zeros(&self, Range { mut start, end }: Range<u64>) -> Result<(), DiskError> {
        static ZEROS: [u8; PAGE as usize] = [0; PAGE as usize];
        let pacing = &self.open.io.pacing;
        while start < end {
            let len = (end - start).min(pacing.pace().piece_bytes).min(ZEROS_BYTES_MAX);
            let permit = pacing.transfer(len).await;
            let parts = vec![Bytes::from_static(&ZEROS); (len / PAGE) as usize];
            self.blocking(move |open| {
                let _permit = permit;
                let call = |bytes: &[u8], at| rustix::io::pwrite(open.fd(), bytes, at);
                open.write_direct(&call, start, &parts).unwrap_or_else(|| open.write(start, &parts))
            })
            .await?;
            start += len;
        }
        Ok(())
    }

    async fn allocate(&self, len: u64) {
        self.blocking(move |open| open.platform().allocate(open.fd(), len)).await;
    }
}

/// The result of reading from the page cache only.
enum CachedRead {
    /// The complete result, which may end at the end of the file.
    Complete(Bytes),
    /// The buffer and the number of bytes read. The rest must come from the device.
    Partial(PooledBuffer, usize),
}

impl OpenFile {
    pub(crate) fn fd(&self) -> BorrowedFd<'_> {
        self.fd.as_ref().expect("the file is open").as_fd()
    }

    pub(crate) fn platform(&self) -> &'static dyn Platform {
        self.io.platform
    }

    /// The device that the file is on.
    pub(crate) fn device(&self) -> Result<Dev, DiskError> {
        Ok(rustix::fs::fstat(self.fd()).map_err(|errno| self.error("stat", errno))?.st_dev)
    }

    fn error(&self, op: &'static str, errno: Errno) -> DiskError {
        disk_error(op, &self.path, errno)
    }

    fn len(&self) -> Result<u64, DiskError> {
        let stat = rustix::fs::fstat(self.fd()).map_err(|errno| self.error("len", errno))?;
        Ok(u64::try_from(stat.st_size).expect("a file's length is not negative"))
    }

    fn modified(&self) -> Result<i64, DiskError> {
        let stat = rustix::fs::fstat(self.fd()).map_err(|errno| self.error("stat", errno))?;
        Ok(stat.st_mtime as i64 * 1000 + stat.st_mtime_nsec as i64 / 1_000_000)
    }

    /// Syncs data and length.
    pub(crate) fn sync(&self) -> Result<(), DiskError> {
        *self.dirty() = 0..0;
        let call = || self.io.fsyncs.time(|| self.platform().sync_file(self.fd()));
        fsync::run(&self.io.fsync_results, self.target.clone(), &self.path, call)
    }

    pub(crate) fn write(&self, offset: u64, parts: &[Bytes]) -> Result<(), DiskError> {
        let mut slices: Vec<IoSlice<'_>> =
            parts.iter().filter(|part| !part.is_empty()).map(|part| IoSlice::new(part)).collect();
        let mut rest = &mut slices[..];
        let mut at = offset;
        while !rest.is_empty() {
            let chunk = &rest[..rest.len().min(PARTS_MAX)];
            let written = uninterrupted(|| rustix::io::pwritev(self.fd(), chunk, at))
                .map_err(|errno| self.error("write", errno))?;
            if written == 0 {
                return Err(self.error("write", Errno::IO));
            }
            at += written as u64;
            IoSlice::advance_slices(&mut rest, written);
        }
        if at > offset {
            let (mut dirty, start) = (self.dirty(), offset / PAGE * PAGE);
            *dirty = if dirty.is_empty() { start..at } else { dirty.start.min(start)..dirty.end.max(at) };
        }
        Ok(())
    }

    fn dirty(&self) -> MutexGuard<'_, Range<u64>> {
        self.dirty.lock().expect("no holder panics")
    }

    /// The range that the next fsync would send to the device.
    pub(crate) fn dirty_range(&self) -> Range<u64> {
        self.dirty().clone()
    }

    /// In the page cache, one fsync could take the error of another write. [`OpenFile::sync`] allows for
    /// that.
    fn write_durably(&self, offset: u64, parts: &[Bytes]) -> Result<(), DiskError> {
        let call = |bytes: &[u8], at| {
            self.io.fsyncs.time(|| self.platform().write_direct_durably(self.fd(), bytes, at))
        };
        self.write_direct(&call, offset, parts)
            .unwrap_or_else(|| self.write(offset, parts).and_then(|()| self.sync()))
    }

    /// Writes whole blocks. Returns `None` if the file system or the device requires the page cache.
    fn write_direct(
        &self,
        call: WriteCall<'_>,
        offset: u64,
        parts: &[Bytes],
    ) -> Option<Result<(), DiskError>> {
        let mut is_direct = self.is_direct.lock().expect("no holder panics");
        let enable = || !self.io.is_remote && self.platform().set_direct(self.fd(), true).is_ok();
        is_direct.get_or_insert_with(enable).then_some(())?;
        drop(is_direct);
        let written = match direct_io::write(call, offset, parts) {
            Err(Errno::INVAL | Errno::OPNOTSUPP) => {
                *self.is_direct.lock().expect("no holder panics") = Some(false);
                Err(self.platform().set_direct(self.fd(), false).err()?)
            }
            written => written,
        };
        Some(written.map_err(|errno| self.error("write", errno)))
    }

    /// Queues the dirty pages in `range` for the device.
    pub(crate) fn start_writeback(&self, range: Range<u64>) {
        // A length of 0 would stand for the rest of the file.
        if let Some(len) = NonZeroU64::new(range.end.saturating_sub(range.start)) {
            self.platform().start_writeback(self.fd(), range.start, len);
        }
        let mut dirty = self.dirty();
        // The pieces of one range can start in any order.
        dirty.start = dirty.start.max(range.end / PAGE * PAGE);
    }

    /// Waits until the device has the queued pages in `range`. An error fails all later fsyncs.
    pub(crate) fn await_writeback(&self, range: Range<u64>) {
        if let Some(len) = NonZeroU64::new(range.end.saturating_sub(range.start)) {
            let running = self.io.fsync_results.begin(self.target.clone());
            let written = self.platform().await_writeback(self.fd(), range.start, len);
            drop(running.end(written.map_err(|errno| sync_error(&self.path, errno))));
        }
    }

    /// Replaces the kernel's read-ahead if reads must yield to the journal.
    pub(crate) fn read_ahead(&self) -> Option<&Mutex<ReadAhead>> {
        let replace = || {
            self.platform().disable_readahead(self.fd());
            Mutex::default()
        };
        (self.io.can_probe_cache && self.io.pacing.has_journal())
            .then(|| self.read_ahead.get_or_init(replace))
    }

    /// Loads the bytes and the read-ahead into the page cache, unless the kernel reads ahead. The caller's
    /// own read reports an error of the device.
    async fn load(self: &Arc<Self>, offset: u64, len: usize) -> Result<(), DiskError> {
        let Some(read_ahead) = self.read_ahead() else { return Ok(()) };
        let size = self.len()?;
        let read = offset.min(size)..offset.saturating_add(len as u64).min(size);
        let Range { mut start, end } = read_ahead.lock().expect("no holder panics").plan(read);
        let (end, mut running) = (end.min(size), Vec::new());
        while start < end {
            let len = (end - start).min(self.io.pacing.pace().piece_bytes);
            let (open, permit) = (self.clone(), self.io.pacing.transfer(len).await);
            running.push(self.io.reads.spawn(move || {
                let _permit = permit;
                let _ = open.read_rest(start, open.io.buffers.take(len as usize), 0);
            }));
            start += len;
        }
        for call in running {
            call.join().await;
        }
        Ok(())
    }

    /// Reads on a thread that may wait for the device.
    pub(crate) async fn read_from_device(
        self: &Arc<Self>,
        offset: u64,
        len: usize,
    ) -> Result<Bytes, DiskError> {
        if self.read_ahead().is_some() && !file_range::is_cached(self, offset, self.bounded(offset, len)?) {
            Box::pin(self.load(offset, len)).await?;
        }
        let open = self.clone();
        let read = move || open.read_rest(offset, open.io.buffers.take(open.bounded(offset, len)?), 0);
        self.io.reads.run(read).await
    }

    /// Reads, and then evicts the part that had to come from the device. The kernel may ignore the advice.
    fn read_once(&self, offset: u64, len: usize) -> Result<Bytes, DiskError> {
        // Readahead would make the next part appear to have been cached.
        self.platform().disable_readahead(self.fd());
        let (buffer, cached) = match self.read_cached(offset, len)? {
            CachedRead::Complete(bytes) => return Ok(bytes),
            CachedRead::Partial(buffer, cached) => (buffer, cached),
        };
        let bytes = self.read_rest(offset, buffer, cached)?;
        if let Some(cold) = NonZeroU64::new((bytes.len() - cached) as u64) {
            self.platform().evict(self.fd(), offset + cached as u64, cold);
        }
        Ok(bytes)
    }

    /// Reads as much as possible without waiting for the device.
    fn read_cached(&self, offset: u64, len: usize) -> Result<CachedRead, DiskError> {
        let mut buffer = self.io.buffers.take(self.bounded(offset, len)?);
        let mut got = 0;
        while got < buffer.as_ref().len() {
            let at = offset + got as u64;
            match uninterrupted(|| self.platform().read_cached(self.fd(), &mut buffer.as_mut()[got..], at)) {
                // Linux 5.9 and 5.10 can return 0 before the end of the file (preadv2(2), BUGS).
                Ok(0) if at < self.len()? => return Ok(CachedRead::Partial(buffer, got)),
                Ok(0) => break,
                Ok(read) => got += read,
                // The data is not in the page cache, or the platform or file system lacks such reads.
                Err(Errno::AGAIN | Errno::OPNOTSUPP) => return Ok(CachedRead::Partial(buffer, got)),
                Err(errno) => return Err(read_error("read", &self.path, errno)),
            }
        }
        Ok(CachedRead::Complete(buffer.freeze(got)))
    }

    /// Continues a read after the first `got` bytes, until the buffer is full or the file ends.
    fn read_rest(&self, offset: u64, mut buffer: PooledBuffer, mut got: usize) -> Result<Bytes, DiskError> {
        while got < buffer.as_ref().len() {
            let at = offset + got as u64;
            let read = uninterrupted(|| rustix::io::pread(self.fd(), &mut buffer.as_mut()[got..], at))
                .map_err(|errno| read_error("read", &self.path, errno))?;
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

//! Ranges of a file that a stream sends from the page cache.
//!
//! A worker thread sends them, so their pages must be in memory. A slow client can hold a range until the
//! kernel has evicted them. An older range is therefore probed again before each send.

use crate::file::OpenFile;
use runtime::FileRange;
use rustix::fd::AsFd;
use std::io;
use std::mem::MaybeUninit;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Distance between the bytes whose presence in the page cache stands for a whole range. It is the kernel's
/// default readahead.
pub(crate) const PROBE_STEP: usize = 128 << 10;
/// Time for which pages that were in the cache are assumed to stay there.
const PROBE_LIFETIME: Duration = Duration::from_millis(50);
/// The bytes at the start of an older range that are probed, loaded and sent at a time.
const WINDOW: usize = 256 << 10;

/// The source of a [`FileRange`].
struct Source {
    file: Arc<OpenFile>,
    probed_at: Instant,
}

/// Returns the range if it is in the page cache.
pub(crate) fn if_cached(file: &Arc<OpenFile>, offset: u64, len: usize) -> Option<FileRange> {
    let source = || Source { file: file.clone(), probed_at: Instant::now() };
    is_cached(file, offset, len).then(|| FileRange::new(Arc::new(source()), offset, len))
}

/// Whether the bytes can be read without waiting for the device.
pub(crate) fn is_cached(file: &OpenFile, offset: u64, len: usize) -> bool {
    // A probe must not start the kernel's read-ahead.
    file.read_ahead();
    (0..len).step_by(PROBE_STEP).chain(len.checked_sub(1)).all(|at| {
        let at = offset + at as u64;
        file.platform().read_cached(file.fd(), &mut [0], at) == Ok(1)
    })
}

/// Waits until the start of `range` is in the page cache. Returns the number of bytes that may be sent.
pub(crate) async fn load(range: &FileRange) -> usize {
    let Source { file, probed_at } = range.source();
    if probed_at.elapsed() < PROBE_LIFETIME {
        return range.remaining();
    }
    let (offset, len) = (range.offset(), range.remaining().min(WINDOW));
    if !is_cached(file, offset, len) {
        // The send reports an error or a truncated file.
        let _ = file.read_from_device(offset, len).await;
    }
    len
}

/// Sends up to `len` bytes from the start of `range` to a non-blocking socket with `sendfile`.
pub(crate) fn send(socket: impl AsFd, range: &FileRange, len: usize) -> io::Result<usize> {
    let file = &range.source::<Source>().file;
    Ok(file.platform().send_file(socket.as_fd(), file.fd(), range.offset(), len)?)
}

/// Copies the start of `range`, which is in the page cache, into `buffer`.
pub(crate) fn read<'a>(range: &FileRange, buffer: &'a mut [MaybeUninit<u8>]) -> io::Result<&'a [u8]> {
    let (file, bytes) = (range.source::<Source>().file.fd(), range.remaining().min(buffer.len()));
    let (read, _) = rustix::io::pread(file, &mut buffer[..bytes], range.offset())?;
    Ok(read)
}

#[cfg(test)]
#[cfg(target_os = "linux")]
#[path = "file_range_test.rs"]
mod tests;

//! Loads the small files of a directory into the page cache, with one blocking call.
//!
//! Opening a log reads five small files in turn. Without this, each read waits for the device by itself, and
//! costs a round trip to another thread.

use crate::platform::Platform;
use runtime::{Entry, EntryKind};
use rustix::fd::{AsFd, BorrowedFd};
use rustix::fs::{Mode, OFlags};
use std::num::NonZeroU64;

/// The largest file that is loaded, in bytes.
const FILE_BYTES_MAX: u64 = 16 << 10;
/// Nothing is loaded from a directory with more files, because a start reads few of them.
const FILES_MAX: usize = 12;

/// Starts the reads of all small files in `dir`, and waits for the last one. It opens up to two descriptors.
pub(crate) fn small_files(
    platform: &dyn Platform,
    dir: BorrowedFd<'_>,
    entries: &[Entry],
) -> rustix::io::Result<()> {
    if entries.len() > FILES_MAX {
        return Ok(());
    }
    let mut last = None;
    for entry in entries {
        if let EntryKind::File { len: len @ ..=FILE_BYTES_MAX } = entry.kind
            && let Some(len) = NonZeroU64::new(len)
        {
            let file = rustix::fs::openat(dir, &entry.name, OFlags::RDONLY | OFlags::CLOEXEC, Mode::empty())?;
            platform.start_read(file.as_fd(), len);
            last = Some(file);
        }
    }
    last.map_or(Ok(()), |file| rustix::io::pread(file, &mut [0; 1], 0).map(drop))
}

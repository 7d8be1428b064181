//! Loads the small files of a directory into the page cache, with one blocking call.
//!
//! Opening a log reads five small files in turn. Without this, each read waits for the device by itself, and
//! costs a round trip to another thread.

use crate::platform::Platform;
use rustix::fd::{AsFd, OwnedFd};
use rustix::fs::{Dir, FileType, Mode, OFlags};
use std::num::NonZeroU64;

/// The largest file that is loaded, in bytes.
const FILE_BYTES_MAX: u64 = 16 << 10;
/// Nothing is loaded from a directory with more files, because a start reads few of them.
const FILES_MAX: usize = 12;

/// Starts the reads of all small files in `dir`, and waits for the last one. It uses up to three descriptors.
pub(crate) fn small_files(platform: &dyn Platform, dir: OwnedFd) -> rustix::io::Result<()> {
    let mut dir = Dir::new(dir)?;
    let files = dir.by_ref().map_while(Result::ok).filter(|entry| entry.file_type() == FileType::RegularFile);
    let files: Vec<_> = files.take(FILES_MAX + 1).collect();
    if files.len() > FILES_MAX {
        return Ok(());
    }
    let mut last = None;
    for entry in files {
        let flags = OFlags::RDONLY | OFlags::CLOEXEC;
        let file = rustix::fs::openat(dir.fd()?, entry.file_name(), flags, Mode::empty())?;
        let len = u64::try_from(rustix::fs::fstat(&file)?.st_size).ok().and_then(NonZeroU64::new);
        if let Some(len) = len.filter(|len| len.get() <= FILE_BYTES_MAX) {
            platform.start_read(file.as_fd(), len);
            last = Some(file);
        }
    }
    last.map_or(Ok(()), |file| rustix::io::pread(file, &mut [0; 1], 0).map(drop))
}

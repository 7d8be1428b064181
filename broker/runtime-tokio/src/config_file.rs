//! Reads a file outside the data directory that a setting names, such as a keystore.

use rustix::fs::{Mode, OFlags};
use std::fs::{File, Metadata};
use std::io::{self, Read};

/// Reads a regular file of at most `bytes_max` bytes. It follows symbolic links, and it blocks.
pub(crate) fn read(path: &str, bytes_max: usize) -> io::Result<Vec<u8>> {
    // Opening a device can have effects, so the type is checked first. The path may be replaced after that
    // check, so the open must not wait for the writer of a FIFO, and the type is checked again.
    require_regular(&std::fs::metadata(path)?)?;
    let flags = OFlags::RDONLY | OFlags::CLOEXEC | OFlags::NONBLOCK | OFlags::NOCTTY;
    let file = File::from(rustix::fs::open(path, flags, Mode::empty())?);
    require_regular(&file.metadata()?)?;
    let mut bytes = Vec::new();
    file.take((bytes_max as u64).saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() > bytes_max {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, format!("larger than {bytes_max} bytes")));
    }
    Ok(bytes)
}

fn require_regular(metadata: &Metadata) -> io::Result<()> {
    if metadata.is_file() {
        return Ok(());
    }
    Err(io::Error::new(io::ErrorKind::InvalidInput, "not a regular file"))
}

#[cfg(test)]
#[path = "config_file_test.rs"]
mod tests;

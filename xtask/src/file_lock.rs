//! Keeps two threads or processes from downloading into the same directory at once.

use std::fs::{self, File};
use std::path::Path;

/// Creates a directory if necessary, and waits for an exclusive lock on it. Dropping the file releases it.
pub(crate) fn lock(directory: &Path) -> Result<File, String> {
    let file = fs::create_dir_all(directory).and_then(|()| File::open(directory));
    let locked = file.and_then(|file| file.lock().map(|()| file));
    locked.map_err(|why| format!("cannot lock {}: {why}", directory.display()))
}

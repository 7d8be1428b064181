//! An empty directory that keeps Apache Kafka from starting while a journal exists.
//!
//! Kafka ignores the journal, and would serve the logs without their latest acknowledged records. It exits
//! before it opens a log if the name of a directory is not that of a partition, and prints that name.

use runtime::{Disk, DiskError, DiskErrorKind};
use std::path::Path;

/// The directory's name. It has no hyphen, so it cannot be a partition's.
pub(super) const DIR: &str = "tidemark_needs_a_clean_shutdown";

/// Creates the directory if it is missing. The caller fsyncs the log directory.
pub(super) async fn create<D: Disk>(disk: &D) -> Result<(), DiskError> {
    match disk.create_dir(Path::new(DIR)).await {
        Err(error) if error.kind != DiskErrorKind::AlreadyExists => Err(error),
        _ => Ok(()),
    }
}

/// Removes the directory if it exists. The caller fsyncs the log directory.
pub(crate) async fn remove<D: Disk>(disk: &D) -> Result<(), DiskError> {
    match disk.remove_dir(Path::new(DIR)).await {
        Err(error) if error.kind != DiskErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

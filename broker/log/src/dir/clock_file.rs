//! The `.tidemark-clock` file: the latest timestamp that the broker saved in this data directory. Retention
//! uses it if the wall clock is wrong at startup (`model::RetentionClock`).

use crate::checkpoint::{CheckpointError, read_text, replace};
use bytes::Bytes;
use model::Timestamp;
use runtime::{Disk, DiskError};
use std::path::Path;

/// The file's name in the data directory.
const FILE: &str = ".tidemark-clock";

/// Reads the file. Returns `None` if it is missing or malformed.
pub(crate) async fn read<D: Disk>(disk: &D) -> Result<Option<Timestamp>, DiskError> {
    match read_text(disk, Path::new(FILE)).await {
        Ok(text) => Ok(text.and_then(|text| decode(&text))),
        Err(CheckpointError::Disk(error)) => Err(error),
        Err(CheckpointError::Malformed { .. }) => Ok(None),
    }
}

/// Replaces the file, durably.
pub(crate) async fn write<D: Disk>(disk: &D, time: Timestamp) -> Result<(), DiskError> {
    replace(disk, Path::new(""), FILE, Bytes::from(format!("version=1\nms={time}\n"))).await
}

fn decode(text: &str) -> Option<Timestamp> {
    let ms = text.strip_prefix("version=1\nms=")?.strip_suffix('\n')?;
    ms.parse().ok().map(Timestamp)
}

#[cfg(test)]
#[path = "clock_file_test.rs"]
mod tests;

//! The `.tidemark-clock` file: the latest timestamp that the broker saved in this data directory. Retention
//! uses it if the wall clock is wrong at startup (`model::RetentionClock`).
//!
//! The file has the lines `version=1` and `ms=TIME`. While a [`ClockJump`] is unconfirmed, it has
//! `version=2`, and also `jump.ms` and `wait.ms`.

use crate::checkpoint::{read_optional, replace};
use bytes::Bytes;
use model::Timestamp;
use runtime::{Disk, DiskError};
use std::path::Path;

/// The file's name in the data directory.
const FILE: &str = ".tidemark-clock";

/// A forward jump of the wall clock that the saved time does not include yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockJump {
    /// The length of the jump.
    pub ms: u64,
    /// The time for which the broker must still run before it accepts the jump.
    pub wait_ms: u64,
}

pub(crate) type ClockFile = (Timestamp, Option<ClockJump>);

/// Reads the file. Returns `None` if it is missing or malformed.
pub(crate) async fn read<D: Disk>(disk: &D) -> Result<Option<ClockFile>, DiskError> {
    Ok(read_optional(disk, Path::new(FILE)).await?.and_then(|bytes| decode(str::from_utf8(&bytes).ok()?)))
}

/// Replaces the file, durably.
pub(crate) async fn write<D: Disk>(disk: &D, (time, jump): ClockFile) -> Result<(), DiskError> {
    let text = match jump {
        None => format!("version=1\nms={time}\n"),
        Some(ClockJump { ms, wait_ms }) => format!("version=2\nms={time}\njump.ms={ms}\nwait.ms={wait_ms}\n"),
    };
    replace(disk, Path::new(""), FILE, Bytes::from(text)).await
}

fn decode(text: &str) -> Option<ClockFile> {
    let (time, jump) = match Vec::from_iter(text.strip_suffix('\n')?.split(['\n', '=']))[..] {
        ["version", "1", "ms", time] => (time, None),
        ["version", "2", "ms", time, "jump.ms", ms, "wait.ms", wait_ms] => {
            (time, Some(ClockJump { ms: ms.parse().ok()?, wait_ms: wait_ms.parse().ok()? }))
        }
        _ => return None,
    };
    Some((Timestamp(time.parse().ok()?), jump))
}

#[cfg(test)]
#[path = "clock_file_test.rs"]
mod tests;

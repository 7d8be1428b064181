//! Lists the segment files of a topic, and starts their writeback.

use rustix::fs::{Advice, fadvise};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

const WRITEBACK_INTERVAL: Duration = Duration::from_millis(200);
/// Writeback stops at a multiple of this, so that it leaves out the page to which the broker appends.
const WRITEBACK_ALIGNMENT: u64 = 64 << 10;

/// The length of each segment file. Those of one partition are in the order of their offsets.
pub(super) type Lengths = BTreeMap<PathBuf, u64>;

pub(super) fn lengths(log_dir: &Path, topic: &str, partitions: u64) -> Lengths {
    let dirs = (0..partitions).filter_map(|at| fs::read_dir(log_dir.join(format!("{topic}-{at}"))).ok());
    let files = dirs.flatten().flatten().filter(|file| file.file_name().to_string_lossy().ends_with(".log"));
    files.filter_map(|file| Some((file.path(), file.metadata().ok()?.len()))).collect()
}

/// Whether each segment of `before`, except the active ones, has shrunk, grown or been removed.
pub(super) fn are_rewritten(before: &Lengths, now: &Lengths) -> bool {
    let with_next = before.iter().zip(before.keys().skip(1));
    let mut closed = with_next.filter(|((path, _), next)| path.parent() == next.parent());
    closed.all(|((path, length), _)| now.get(path) != Some(length))
}

/// Runs `work`, and meanwhile starts the writeback of the new bytes in the files that `list` returns.
pub(super) fn with_writeback<T>(list: impl Fn() -> Lengths + Send, work: impl FnOnce() -> T) -> T {
    std::thread::scope(|scope| {
        let (_running, ended) = mpsc::channel::<()>();
        scope.spawn(move || {
            let mut started = Lengths::new();
            while ended.recv_timeout(WRITEBACK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                for (path, length) in list() {
                    let Ok(file) = File::open(&path) else { continue };
                    let end = length - length % WRITEBACK_ALIGNMENT;
                    let start = started.insert(path, end).unwrap_or(0);
                    if end > start {
                        // On dirty pages, this advice starts the writeback and does not wait for it.
                        let _ = fadvise(file, start, NonZeroU64::new(end - start), Advice::DontNeed);
                    }
                }
            }
        });
        work()
    })
}

#[cfg(test)]
#[path = "segments_test.rs"]
mod tests;

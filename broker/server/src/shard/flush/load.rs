//! Measures a shard's appends and fsyncs, and derives from them how to make the next append durable. It
//! performs no I/O.
//!
//! The journal saves fsyncs, and costs a second write. So a log is fsynced directly if it has so many waiting
//! bytes that such fsyncs would keep up easily. On a disk at its bandwidth limit the waiting bytes grow, and
//! each byte is then written once.

use model::Instant;
use model::time::Duration;

/// The period over which rates are counted.
const WINDOW: Duration = Duration::from_secs(1);
/// The consecutive windows at the minimum rate after which the shard is busy.
const BUSY_WINDOWS: u32 = 2;
/// The bytes that count as another append.
const BYTES_PER_APPEND: u64 = 64 << 10;
/// Direct fsyncs may take one part in this many of the time.
const SYNC_SHARE: u64 = 4;
/// An fsync writes a partial page and the inode again, so below this size it saves the device nothing.
const DIRECT_BYTES_MIN: u64 = 16 << 10;

/// A shard's recent load.
pub(crate) struct Load {
    /// `tidemark.write.buffer.min.rate`.
    rate_min: u64,
    shards: u64,
    window_end: Instant,
    appends: u64,
    /// The bytes in the previous and in the current window.
    bytes: (u64, u64),
    busy_windows: u32,
    /// The time per log of a group commit that had little to wait for, if there has been one.
    sync_time: Option<Duration>,
}

impl Load {
    pub(crate) fn new(rate_min: u64, shards: u32, now: Instant) -> Load {
        let (shards, window_end) = (shards.into(), now + WINDOW);
        Load { rate_min, shards, window_end, appends: 0, bytes: (0, 0), busy_windows: 0, sync_time: None }
    }

    /// Counts an append.
    pub(crate) fn appended(&mut self, bytes: u64, now: Instant) {
        if now >= self.window_end {
            let is_adjacent = now < self.window_end + WINDOW;
            let was_busy = is_adjacent && self.appends >= self.rate_min;
            self.busy_windows = if was_busy { self.busy_windows.saturating_add(1) } else { 0 };
            self.bytes = (if is_adjacent { self.bytes.1 } else { 0 }, 0);
            (self.appends, self.window_end) = (0, now + WINDOW);
        }
        self.appends += 1 + bytes / BYTES_PER_APPEND;
        self.bytes.1 += bytes;
    }

    /// Records a group commit of `logs` logs. Most of a slow one is its data or a queue, which the journal
    /// would have too. So the estimate falls at once and rises slowly.
    pub(crate) fn synced(&mut self, logs: usize, took: Duration) {
        let sample = took / logs.max(1) as u32;
        self.sync_time = Some(self.sync_time.map_or(sample, |time| sample.min(time + time / 1024)));
    }

    /// Whether the shard has enough appends to gain from the write buffer.
    pub(crate) fn is_busy(&self) -> bool {
        self.rate_min == 0 || self.busy_windows >= BUSY_WINDOWS
    }

    /// Whether the shard has had an append in about the last second.
    pub(crate) fn is_active(&self, now: Instant) -> bool {
        self.appends > 0 && now < self.window_end
    }

    /// The bytes of one log that may wait for the journal.
    pub(crate) fn journal_bytes_max(&self) -> usize {
        let Some(sync_time) = self.sync_time.filter(|_| self.is_busy()) else { return usize::MAX };
        let rate = u128::from(self.bytes.0.max(self.bytes.1) * self.shards * SYNC_SHARE);
        let bytes = (rate * sync_time.as_nanos() / WINDOW.as_nanos()).max(DIRECT_BYTES_MIN.into());
        usize::try_from(bytes).unwrap_or(usize::MAX)
    }
}

#[cfg(test)]
#[path = "load_test.rs"]
mod tests;

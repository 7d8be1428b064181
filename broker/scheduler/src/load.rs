//! Measures a shard's appends and fsyncs, and derives from them how to make the next append durable.
//!
//! The journal saves fsyncs, and costs a second write. So a log bypasses it once so many of its bytes are
//! waiting that fsyncs of that size would keep up with the rate. While the device lacks bandwidth, a log
//! bypasses it as soon as its waiting bytes are worth an fsync of their own. A log that changed back and
//! forth would pay for both ways, so it returns only when its fsyncs have become much smaller.

use crate::budget::OPERATION_BYTES;
use crate::scheduler::JournalStatus;
use model::Instant;
use model::limits::limits;
use model::time::Duration;

/// The period over which rates are counted.
const WINDOW: Duration = Duration::from_secs(1);
/// The consecutive windows at the minimum rate after which the shard is busy.
const BUSY_WINDOWS: u32 = 2;
/// The bytes that count as another append.
const BYTES_PER_APPEND: u64 = 64 << 10;
/// The least time that a segment's fsync counts as, so that the fsyncs on a fast disk take little of the CPU.
const SYNC_TIME_MIN: Duration = Duration::from_millis(1);
/// A log returns to the journal after an fsync that is smaller than its limit for a bypass by this factor.
const RETURN_FACTOR: u64 = 5;
/// The lowest rate that this limit assumes, in `Limits::journal_bypass_bytes` per second. A client with few
/// requests in flight would otherwise be slowed by the longer fsync of a segment.
const BYPASS_RATE_MIN: u64 = 1024;
/// While bandwidth is short, a log returns when its fsyncs have fewer bytes than this on average. Smaller
/// ones would use up the device's operations: on XFS an fsync takes about two, even in a group commit.
const BANDWIDTH_RETURN_BYTES: u64 = OPERATION_BYTES;
/// The bytes in a window below which a shard is not the cause of a lack of bandwidth.
const BULK_BYTES_MIN: u64 = 1 << 20;

/// Why a log bypasses the journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bypass {
    LargeBacklog,
    /// With the mean size of its recent fsyncs, which vary with the arrival of a few requests.
    Bandwidth {
        mean_bytes: u64,
    },
}

/// A shard's recent load.
#[derive(Debug)]
pub(crate) struct Load {
    /// `tidemark.write.buffer.min.rate`.
    rate_min: u64,
    shards: u64,
    window_end: Instant,
    appends: u64,
    /// The bytes in the previous and in the current window.
    bytes: (u64, u64),
    busy_windows: u32,
}

impl Load {
    pub(crate) fn new(rate_min: u64, shards: u32, now: Instant) -> Load {
        let (shards, window_end) = (shards.into(), now + WINDOW);
        Load { rate_min, shards, window_end, appends: 0, bytes: (0, 0), busy_windows: 0 }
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

    /// Whether the shard has enough appends to gain from the write buffer.
    pub(crate) fn is_busy(&self) -> bool {
        self.rate_min == 0 || self.busy_windows >= BUSY_WINDOWS
    }

    /// A slow device reaches its bandwidth with too few appends to make the shard busy.
    fn has_bulk(&self) -> bool {
        self.is_busy() || self.bytes.0.max(self.bytes.1) >= BULK_BYTES_MIN
    }

    /// Whether the shard has had an append in about the last second.
    pub(crate) fn is_active(&self, now: Instant) -> bool {
        self.appends > 0 && now < self.window_end
    }

    /// Whether a log with this many bytes waiting should bypass the journal.
    pub(crate) fn start_bypass(&self, waiting: u64, journal: &JournalStatus) -> Option<Bypass> {
        let bytes_min = limits().journal_bypass_bytes;
        if journal.lacks_bandwidth && self.has_bulk() && waiting >= bytes_min {
            Some(Bypass::Bandwidth { mean_bytes: bytes_min })
        } else {
            (self.is_busy() && waiting > bytes_min && waiting > self.bypass_bytes(journal))
                .then_some(Bypass::LargeBacklog)
        }
    }

    /// The state of such a log after an fsync of this many bytes, unless it should return to the journal.
    pub(crate) fn continue_bypass(
        &self,
        bypass: Bypass,
        synced: u64,
        journal: &JournalStatus,
    ) -> Option<Bypass> {
        match bypass {
            Bypass::LargeBacklog => {
                (self.is_busy() && synced >= self.bypass_bytes(journal) / RETURN_FACTOR).then_some(bypass)
            }
            Bypass::Bandwidth { mean_bytes } => {
                // The first fsync also covers all that the journal has made durable.
                let mean_bytes = (mean_bytes * 7 + synced.min(2 * OPERATION_BYTES)) / 8;
                (self.has_bulk() && mean_bytes >= BANDWIDTH_RETURN_BYTES)
                    .then_some(Bypass::Bandwidth { mean_bytes })
            }
        }
    }

    /// The bytes that all shards append during one fsync of a segment, which writes the inode too.
    fn bypass_bytes(&self, journal: &JournalStatus) -> u64 {
        let sync_time = (2 * journal.latency).max(SYNC_TIME_MIN);
        let bytes_min = limits().journal_bypass_bytes;
        let rate =
            u128::from((self.bytes.0.max(self.bytes.1) * self.shards).max(BYPASS_RATE_MIN * bytes_min));
        ((rate * sync_time.as_nanos() / WINDOW.as_nanos()) as u64).max(bytes_min)
    }
}

#[cfg(test)]
#[path = "load_test.rs"]
mod tests;

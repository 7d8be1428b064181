//! Limits a log directory's background I/O in flight, because a write of the journal waits behind all of it.
//!
//! The limit shrinks when such a write has waited in a queue, and grows while it has not and background I/O
//! wants more. An operation costs its bytes, and at least [`OPERATION_BYTES`].

use crate::device::DeviceLoad;
use model::Instant;
use model::time::Duration;

/// The least cost of an operation. A typical volume reaches both of its limits with operations of this size.
pub const OPERATION_BYTES: u64 = 48 << 10;
/// The least and the greatest limit that latency leads to.
const WINDOW: (u64, u64) = (192 << 10, 8 << 20);
/// The least limit while the journal is idle. The first write after that waits behind this much.
const IDLE_BYTES: u64 = 2 << 20;
/// The time without a write after which the journal is idle.
const IDLE_AFTER: Duration = Duration::from_secs(2);
/// The time without a start or an end after which another operation starts anyway, so that a few that hang
/// do not block all others.
const STUCK_AFTER: Duration = Duration::from_millis(100);
/// The preferred size of a piece. Smaller ones would use up the operations of a volume.
const PIECE_BYTES: u64 = 2 * OPERATION_BYTES;
/// The unit of a transfer.
const PAGE: u64 = 4096;

/// The background I/O of one log directory.
#[derive(Debug)]
pub struct IoBudget {
    device: DeviceLoad,
    window: u64,
    in_flight: u64,
    /// Whether an operation has had to wait since the last write of the journal.
    was_limiting: bool,
    journal_idle_at: Instant,
    stuck_at: Instant,
    /// The total time of congestion, and the end of its latest part.
    congested: (Duration, Instant),
}

impl Default for IoBudget {
    fn default() -> IoBudget {
        let (device, in_flight, was_limiting, journal_idle_at, stuck_at, congested) = Default::default();
        IoBudget { device, window: WINDOW.0, in_flight, was_limiting, journal_idle_at, stuck_at, congested }
    }
}

impl IoBudget {
    /// Records a durable write of the journal.
    pub fn journal_written(&mut self, bytes: u64, took: Duration, now: Instant) {
        self.device = self.device(now);
        self.device.written(bytes, took);
        self.journal_idle_at = now + IDLE_AFTER;
        let was_limiting = std::mem::take(&mut self.was_limiting);
        if self.device.is_delayed(took) {
            self.window -= self.window / 4;
        } else if was_limiting {
            self.window += self.window / 64;
        }
        self.window = self.window.clamp(WINDOW.0, WINDOW.1);
        if self.device.is_congested() {
            self.count_congestion(took, now);
        }
    }

    /// Records fsyncs that did not yield. Large appends wait for those instead of the journal.
    pub fn committed(&mut self, took: Duration, now: Instant) {
        if self.device.is_slow_commit(took) {
            self.count_congestion(took, now);
        }
    }

    /// Overlapping waits count once.
    fn count_congestion(&mut self, took: Duration, now: Instant) {
        let (total, until) = self.congested;
        self.congested = (total + took.min(now.since(until)), now.max(until));
    }

    /// The log directory's estimate of its device.
    pub fn device(&self, now: Instant) -> DeviceLoad {
        if self.is_journal_idle(now) { self.device.idle() } else { self.device }
    }

    /// Whether no request has waited for the journal recently.
    pub fn is_journal_idle(&self, now: Instant) -> bool {
        now >= self.journal_idle_at
    }

    /// The time for which the journal or a group commit has waited in the device's queue.
    pub fn congested(&self) -> Duration {
        self.congested.0
    }

    /// The cost that may be in flight. Each byte of the journal needs a writeback, so that must not get a
    /// smaller share of the device.
    pub fn limit(&self, now: Instant) -> u64 {
        let least = if self.is_journal_idle(now) { IDLE_BYTES } else { 2 * self.device.mean_bytes() };
        self.window.max(least.min(WINDOW.1))
    }

    /// The size of the pieces of a large transfer. Two to eight are in flight, so the device stays busy.
    pub fn piece_bytes(&self, now: Instant) -> u64 {
        let limit = self.limit(now);
        PIECE_BYTES.clamp(limit / 8, limit / 2) / PAGE * PAGE
    }

    /// Starts an operation of `bytes` if it fits.
    pub fn try_start(&mut self, bytes: u64, now: Instant) -> bool {
        let total = self.in_flight + bytes.max(OPERATION_BYTES);
        let fits = self.in_flight == 0 || total <= self.limit(now) || now >= self.stuck_at;
        if fits {
            (self.in_flight, self.stuck_at) = (total, now + STUCK_AFTER);
        }
        self.was_limiting |= !fits;
        fits
    }

    /// Ends an operation.
    pub fn finish(&mut self, bytes: u64, now: Instant) {
        self.in_flight -= bytes.max(OPERATION_BYTES);
        self.stuck_at = now + STUCK_AFTER;
    }

    /// When an operation can start although none has ended.
    pub fn due(&self) -> Instant {
        self.stuck_at
    }
}

#[cfg(test)]
#[path = "budget_prop.rs"]
mod properties;

//! Derives the state of a device from the sizes and the durations of the journal's writes. It needs no
//! knowledge of the device's limits.

use model::time::Duration;

/// The weight of one write in the means is 1 in this many.
const MEAN_OF: u32 = 8;
/// The least delay that counts as a queue in the device. Shorter ones also come from the CPU's scheduler.
const QUEUE_DELAY_MIN: Duration = Duration::from_millis(1);
/// From this mean size on, the writes wait for bandwidth more than for operations.
const LARGE_BYTES: u64 = 256 << 10;
/// The delay of large writes from which bandwidth is short.
const LARGE_DELAY: Duration = Duration::from_millis(5);
/// The least time of a group commit that counts as waiting for a limit of the device.
const SLOW_COMMIT_MIN: Duration = Duration::from_millis(20);

/// The recent writes of a journal.
#[derive(Clone, Copy, Debug, Default)]
pub struct DeviceLoad {
    /// The time of a write that has nothing to wait for. A slow write has mostly waited for others, so the
    /// estimate falls at once and rises slowly.
    unloaded: Option<Duration>,
    mean_delay: Duration,
    mean_bytes: u64,
}

impl DeviceLoad {
    /// Records a durable write.
    pub(crate) fn written(&mut self, bytes: u64, took: Duration) {
        let unloaded = self.unloaded.map_or(took, |before| took.min(before + before / 16_384));
        self.unloaded = Some(unloaded);
        self.mean_delay = (self.mean_delay * (MEAN_OF - 1) + (took - unloaded)) / MEAN_OF;
        self.mean_bytes = (self.mean_bytes * u64::from(MEAN_OF - 1) + bytes) / u64::from(MEAN_OF);
    }

    /// The estimate without the recent writes.
    pub(crate) fn idle(&self) -> DeviceLoad {
        DeviceLoad { unloaded: self.unloaded, ..DeviceLoad::default() }
    }

    /// The time of a write that has nothing to wait for, or zero before the first write.
    pub fn latency(&self) -> Duration {
        self.unloaded.unwrap_or_default()
    }

    /// Whether a write that took this long has waited in a queue.
    pub fn is_delayed(&self, took: Duration) -> bool {
        took > self.latency() + self.queue_delay()
    }

    fn queue_delay(&self) -> Duration {
        (self.latency() / 2).max(QUEUE_DELAY_MIN)
    }

    /// Whether the recent writes have waited in a queue.
    pub fn is_congested(&self) -> bool {
        self.mean_delay > self.queue_delay()
    }

    /// Whether a group commit took far longer than its few writes in series need.
    pub(crate) fn is_slow_commit(&self, took: Duration) -> bool {
        took > SLOW_COMMIT_MIN.max(8 * self.latency())
    }

    /// Whether the recent writes are large and slow, so that writing each byte twice limits the rate.
    pub fn lacks_bandwidth(&self) -> bool {
        self.has_large_writes() && self.mean_delay > LARGE_DELAY.max(self.queue_delay())
    }

    /// Whether their size takes longer than a commit of the file system would.
    pub fn has_large_writes(&self) -> bool {
        self.mean_bytes >= LARGE_BYTES
    }

    pub(crate) fn mean_bytes(&self) -> u64 {
        self.mean_bytes
    }
}

#[cfg(test)]
#[path = "device_test.rs"]
mod tests;

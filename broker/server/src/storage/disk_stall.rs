//! Whether the disk has stopped answering: a sync that somebody waits for does not come back, of a device or a file system that hangs.
//!
//! Such a broker lives, and says so. It would lead on for as long as that lasts, and nobody could write, though others have everything.
//! So it gives way to them, as one whose disk is full does (`space`), and is available again when its disk is.
//!
//! A sync round tells by itself that it is late: its shard may hang too, in a write to the same disk.

use model::Instant;
use model::time::Duration;
use std::sync::Arc;
use sync::Snapshot;

/// Between two times that a round which is late says so.
pub const TELL_EVERY: Duration = Duration::from_millis(500);

/// When a sync was found late last. Cheap to clone; every clone is of the same disk.
#[derive(Clone, Debug, Default)]
pub struct Stall {
    told: Arc<Snapshot<Option<Instant>>>,
}

impl Stall {
    /// A sync is late.
    pub fn tell(&self, now: Instant) {
        self.told.publish(Some(now));
    }

    /// Whether one still is.
    pub fn lasts(&self, now: Instant) -> bool {
        self.told.load().is_some_and(|told| now < told + 2 * TELL_EVERY)
    }
}

#[cfg(test)]
#[path = "disk_stall_test.rs"]
mod tests;

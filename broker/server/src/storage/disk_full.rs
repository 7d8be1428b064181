//! Reporting of disk-full errors. Every error is recorded, but logging is rate-limited, because every write
//! fails and log lines need space too.

use super::disk_space::Space;
use model::time::{Duration, Instant};

/// Minimum interval between disk-full log messages.
const TELL_EVERY: Duration = Duration::from_secs(10);

/// Rate limiter for disk-full log messages.
#[derive(Default)]
pub struct Full {
    told: Option<Instant>,
    /// The monitor that is notified of every error. `None` for the metadata log, which tracks a full disk
    /// itself (`Handle::is_stuck`).
    space: Option<Space>,
}

impl Full {
    /// Creates a reporter that notifies `space`.
    pub fn noted_in(space: Space) -> Full {
        Full { told: None, space: Some(space) }
    }

    /// Records a disk-full error. Returns whether the caller should log it.
    pub fn met(&mut self, now: Instant) -> bool {
        if let Some(space) = &self.space {
            space.refused();
        }
        let tell = self.told.is_none_or(|told| now.since(told) >= TELL_EVERY);
        if tell {
            self.told = Some(now);
        }
        tell
    }
}

#[cfg(test)]
#[path = "disk_full_test.rs"]
mod tests;

//! The warning that the cluster has had no active controller for some time.
//!
//! An election takes a second or two and is not logged. Without a majority of the controllers, partitions
//! still serve reads and writes. The outage would go unnoticed until a broker fails and no new leaders are
//! elected.

use model::Instant;
use model::time::Duration;

/// Time without an active controller before the first warning.
const SAID_AFTER: Duration = Duration::from_secs(5);
/// Interval between warnings.
const SAY_EVERY: Duration = Duration::from_secs(60);

/// Rate limiter for the warning.
#[derive(Debug, Default)]
pub struct Vacancy {
    /// Since when there has been no active controller; `None` while there is one.
    since: Option<Instant>,
    /// Time of the last warning.
    said: Option<Instant>,
}

impl Vacancy {
    /// Records whether there is an active controller. Returns the outage's duration if a warning is due.
    pub fn look(&mut self, is_led: bool, now: Instant) -> Option<Duration> {
        if is_led {
            *self = Vacancy::default();
            return None;
        }
        let since = *self.since.get_or_insert(now);
        let due = self.said.map_or(since + SAID_AFTER, |said| said + SAY_EVERY);
        if now < due {
            return None;
        }
        self.said = Some(now);
        Some(now - since)
    }
}

#[cfg(test)]
#[path = "no_controller_warning_test.rs"]
mod tests;

//! The warning that the cluster has had no active controller for some time.
//!
//! An election takes a second or two and is not logged. Without a majority of the controllers, partitions
//! still serve reads and writes. The outage would go unnoticed until a broker fails and no new leaders are
//! elected.

use model::Instant;
use model::time::Duration;

/// Time without an active controller before the first warning.
const WARN_AFTER: Duration = Duration::from_secs(5);
/// Interval between warnings.
const WARN_INTERVAL: Duration = Duration::from_secs(60);

/// Rate limiter for the warning.
#[derive(Debug, Default)]
pub struct NoControllerWarning {
    /// Since when there has been no active controller; `None` while there is one.
    since: Option<Instant>,
    /// Time of the last warning.
    warned_at: Option<Instant>,
}

impl NoControllerWarning {
    /// Records whether there is an active controller. Returns the outage's duration if a warning is due.
    pub fn check(&mut self, is_led: bool, now: Instant) -> Option<Duration> {
        if is_led {
            *self = NoControllerWarning::default();
            return None;
        }
        let since = *self.since.get_or_insert(now);
        let due = self.warned_at.map_or(since + WARN_AFTER, |warned_at| warned_at + WARN_INTERVAL);
        if now < due {
            return None;
        }
        self.warned_at = Some(now);
        Some(now - since)
    }
}

#[cfg(test)]
#[path = "no_controller_warning_test.rs"]
mod tests;

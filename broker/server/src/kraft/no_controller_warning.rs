//! For how long there has been no active controller, and when that is to be said.
//!
//! An election takes a second or two, and is of no interest. Where a majority of the controllers is gone partitions can still be written
//! and read, so that nobody notices before another broker fails: then nobody takes over from it.

use model::Instant;
use model::time::Duration;

/// So long it lasts before it is said.
const SAID_AFTER: Duration = Duration::from_secs(5);
/// Between two times that it is said.
const SAY_EVERY: Duration = Duration::from_secs(60);

/// The lack of an active controller.
#[derive(Debug, Default)]
pub struct Vacancy {
    /// Since when there is none; nothing while there is one.
    since: Option<Instant>,
    /// When it was said last.
    said: Option<Instant>,
}

impl Vacancy {
    /// Looks whether there is one now. How long there has been none, if that is to be said.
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

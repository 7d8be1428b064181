//! How long a coordinator leaves its log alone that has taken nothing, most probably because the disk is full.
//!
//! Whatever is decided then is forgotten, and the log read anew. A disk that is full stays so for long: if each commit tried its luck, the
//! coordinator would do nothing but read, and serve nobody.

use model::Instant;
use model::time::Duration;

/// After the first refusal; doubled with each one that follows.
const PAUSE_MIN: Duration = Duration::from_millis(100);
/// The longest pause.
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// See the file's header.
#[derive(Debug, Default)]
pub(crate) struct Pause {
    until: Instant,
    length: Duration,
}

impl Pause {
    /// When something may be written again.
    pub(crate) fn over(&self) -> Instant {
        self.until
    }

    /// The log has taken nothing.
    pub(crate) fn refused(&mut self, now: Instant) {
        self.length = (self.length * 2).clamp(PAUSE_MIN, PAUSE_MAX);
        self.until = now + self.length;
    }

    /// The log takes what is written.
    pub(crate) fn taken(&mut self) {
        self.length = Duration::ZERO;
    }
}

#[cfg(test)]
#[path = "write_backoff_test.rs"]
mod tests;

//! Converts between record timestamps and RFC 3339 text.

use std::str::FromStr;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// Milliseconds since the Unix epoch. A client writes them as a number or as RFC 3339 text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Millis(pub i64);

/// A text is not a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a time from 1970 on, such as 2025-01-31T12:00:00Z or milliseconds since the epoch")]
pub struct InvalidTimestamp;

impl FromStr for Millis {
    type Err = InvalidTimestamp;

    fn from_str(text: &str) -> Result<Millis, InvalidTimestamp> {
        let from_text = || {
            let nanos = OffsetDateTime::parse(text, &Rfc3339).ok()?.unix_timestamp_nanos();
            i64::try_from(nanos.div_euclid(1_000_000)).ok()
        };
        text.parse().ok().or_else(from_text).filter(|ms| *ms >= 0).map(Millis).ok_or(InvalidTimestamp)
    }
}

impl Millis {
    /// The time in UTC as Java's `Instant` prints it, or `None` after the year 9999.
    pub fn to_rfc3339(self) -> Option<String> {
        let at = OffsetDateTime::from_unix_timestamp(self.0 / 1000).ok()?;
        let ((year, month, day), (hour, minute, second)) = (at.to_calendar_date(), at.to_hms());
        let fraction = if self.0 % 1000 == 0 { String::new() } else { format!(".{:03}", self.0 % 1000) };
        Some(format!("{year}-{:02}-{day:02}T{hour:02}:{minute:02}:{second:02}{fraction}Z", month as u8))
    }
}

#[cfg(test)]
#[path = "timestamp_test.rs"]
mod tests;

//! The times and durations in options.

pub use client::input::times::{absolute, duration, format};

/// Parses a time as milliseconds since the epoch. It may be relative to this machine's clock.
pub fn parse(text: &str) -> Result<i64, String> {
    let now = std::time::UNIX_EPOCH.elapsed().map_or(0, |elapsed| elapsed.as_millis() as i64);
    client::input::times::parse_at(text, now)
}

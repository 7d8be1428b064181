//! Times on the world's true clock, which no fault affects. Never compare them with a process's own clock.

pub use model::time::{Duration, Instant};

/// The start of the run.
pub const START: Instant = Instant(0);
/// A time that no run reaches.
pub const NEVER: Instant = Instant(u64::MAX);
/// The resolution of a broker's timeouts and timestamps.
pub const MILLISECOND: Duration = Duration::from_millis(1);

/// The time `span` before `time`, or the start of the run if that is later.
pub fn earlier_by(time: Instant, span: Duration) -> Instant {
    START + (time - START).saturating_sub(span)
}

/// The milliseconds in the span between two times, rounded down.
pub fn whole_ms(span: Duration) -> u64 {
    span.as_millis() as u64
}

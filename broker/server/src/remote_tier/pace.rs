//! Limits the average rate of transfers whose sizes are known only afterwards.

use model::Instant;
use model::time::Duration;
use sync::Locked;

/// A transfer may begin once the earlier ones have been paid for.
pub struct Pace(Locked<State>);

struct State {
    bytes_per_second: u64,
    next: Instant,
}

impl Default for Pace {
    fn default() -> Pace {
        Pace(Locked::new(State { bytes_per_second: u64::MAX, next: Instant::default() }))
    }
}

impl Pace {
    /// A new rate forgives the transfers so far, so that raising it has an effect at once.
    pub fn set_rate(&self, bytes_per_second: u64) {
        let fresh = State { bytes_per_second: bytes_per_second.max(1), next: Instant::default() };
        self.0.with(|state| {
            if state.bytes_per_second != fresh.bytes_per_second {
                *state = fresh;
            }
        });
    }

    /// The time at which the next transfer may begin.
    pub fn next(&self) -> Instant {
        self.0.with(|state| state.next)
    }

    /// Records a transfer that began at `began`.
    pub fn charge(&self, bytes: u32, began: Instant) {
        self.0.with(|state| {
            let nanos = u64::from(bytes) * 1_000_000_000 / state.bytes_per_second;
            state.next = state.next.max(began) + Duration::from_nanos(nanos);
        });
    }
}

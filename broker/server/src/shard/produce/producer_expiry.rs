//! Producer ID expiration (`producer.id.expiration.ms`), for all partitions of a shard in any role.

use crate::shard::Shard;
use model::time::Duration;
use model::{Instant, Timestamp};
use runtime::Runtime;
use tracing::debug;

/// The schedule and threshold of the expiration check.
pub(crate) struct Forgetting {
    next: Instant,
    every: Duration,
    after_ms: i64,
}

impl Forgetting {
    pub(crate) fn new(now: Instant, settings: model::config::ProducerSettings) -> Forgetting {
        let every = Duration::from_millis(settings.check_interval_ms);
        let mut forgetting = Forgetting { next: now + every, every, after_ms: 0 };
        forgetting.after(settings.expiration_ms);
        forgetting
    }

    /// Sets the idle time after which a producer expires, in milliseconds.
    pub(crate) fn after(&mut self, ms: u64) {
        self.after_ms = i64::try_from(ms).unwrap_or(i64::MAX);
    }

    /// Time of the next check.
    pub(crate) fn due(&self) -> Instant {
        self.next
    }
}

impl<R: Runtime> Shard<R> {
    pub(crate) fn forget(&mut self, now: Instant) {
        if now < self.forgetting.next {
            return;
        }
        self.forgetting.next = now + self.forgetting.every;
        let (wall, after_ms) = (Timestamp(self.rt.wall_ms()), self.forgetting.after_ms);
        let mut forgotten = 0;
        for partition in self.partitions.values_mut() {
            let expired = partition.log.forget_producers(wall, after_ms);
            partition.forgot_producers |= expired > 0;
            forgotten += expired;
        }
        if forgotten > 0 {
            debug!(forgotten, "producers that have been silent for long are not known any more");
        }
    }
}

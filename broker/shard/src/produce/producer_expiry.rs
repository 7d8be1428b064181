//! Producer ID expiration (`producer.id.expiration.ms`), for all partitions of a shard in any role.

use crate::Shard;
use crate::operations::log_events::LogEvent;
use model::time::Duration;
use model::{Instant, PartitionKey, Timestamp};
use runtime::Runtime;
use tracing::debug;

/// The schedule and threshold of the expiration check.
pub(crate) struct ProducerExpiry {
    next: Instant,
    interval: Duration,
    expiration_ms: i64,
}

impl ProducerExpiry {
    pub fn new(now: Instant, settings: model::config::ProducerSettings) -> ProducerExpiry {
        let interval = Duration::from_millis(settings.check_interval_ms);
        let mut expiry = ProducerExpiry { next: now + interval, interval, expiration_ms: 0 };
        expiry.set_expiration(settings.expiration_ms);
        expiry
    }

    /// Sets the idle time after which a producer expires, in milliseconds.
    pub(crate) fn set_expiration(&mut self, ms: u64) {
        self.expiration_ms = i64::try_from(ms).unwrap_or(i64::MAX);
    }

    /// Time of the next check.
    pub fn due(&self) -> Instant {
        self.next
    }
}

impl<R: Runtime> Shard<R> {
    pub(crate) fn expire_producers(&mut self, now: Instant) {
        if now < self.producer_expiry.next {
            return;
        }
        self.producer_expiry.next = now + self.producer_expiry.interval;
        self.apply_to_all(|| LogEvent::ExpireProducers, now);
    }

    pub(crate) fn expire_producers_of(&mut self, key: PartitionKey, now: Instant) {
        let Some(partition) = self.partitions.get_mut(&key) else { return };
        let (wall, expiration_ms) = (Timestamp(self.rt.wall_ms()), self.producer_expiry.expiration_ms);
        let forgotten = partition.log.attached().expire_producers(wall, expiration_ms);
        partition.sequence_gate.expire(now);
        partition.verifications.expire(now);
        if forgotten > 0 {
            debug!(partition = %key, forgotten, "expired idle producer IDs");
        }
    }
}

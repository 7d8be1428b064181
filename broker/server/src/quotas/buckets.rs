//! Token buckets for quotas (KIP-599). A bucket refills at the quota's rate, holds at most one window's
//! worth, and may be overdrawn by one request. Over a window, this allows the same amount and gives the same
//! throttle time as Kafka's sampled rates.

use super::QuotaType;
use model::Instant;
use model::time::Duration;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The map size at which full buckets are first removed. A full bucket is equivalent to a new one.
const SWEEP_THRESHOLD: usize = 1024;

/// Identifies a bucket: the quota type and the entity that is charged.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BucketKey {
    pub(crate) quota_type: QuotaType,
    pub(crate) user: Option<Arc<str>>,
    /// The client ID, or the IP address for a connection quota.
    pub(crate) client: Option<Arc<str>>,
}

struct Bucket {
    /// The available tokens; negative if the bucket is overdrawn.
    tokens: f64,
    /// The time of the last refill.
    at: Instant,
    /// The time at which the bucket will be full, without further charges.
    full_at: Instant,
}

/// All buckets. Size limit: the entities that were charged within a window or are still throttled.
pub(crate) struct Buckets {
    window: Duration,
    /// The maximum throttle time.
    throttle_max: Duration,
    by_key: BTreeMap<BucketKey, Bucket>,
    sweep_at: usize,
}

impl Buckets {
    pub(crate) fn new(window: Duration, throttle_max: Duration) -> Buckets {
        Buckets { window, throttle_max, by_key: BTreeMap::new(), sweep_at: SWEEP_THRESHOLD }
    }

    /// The tokens in a bucket; negative if it is overdrawn.
    pub(crate) fn tokens(&mut self, key: BucketKey, per_second: f64, now: Instant) -> f64 {
        self.charge(key.clone(), per_second, 0, now);
        self.by_key[&key].tokens
    }

    /// Takes `amount` from a bucket that refills at `per_second`. Returns the time until it is no longer
    /// overdrawn.
    pub(crate) fn charge(
        &mut self,
        key: BucketKey,
        per_second: f64,
        amount: usize,
        now: Instant,
    ) -> Duration {
        if self.by_key.len() >= self.sweep_at {
            self.by_key.retain(|_, bucket| bucket.full_at > now);
            self.sweep_at = (2 * self.by_key.len()).max(SWEEP_THRESHOLD);
        }
        let capacity = per_second * self.window.as_secs_f64();
        let bucket = self.by_key.entry(key).or_insert(Bucket { tokens: capacity, at: now, full_at: now });
        let gained = per_second * now.since(bucket.at).as_secs_f64();
        // Cap the deficit at what the maximum throttle time refills. Otherwise clients that share a bucket
        // could be throttled indefinitely after a burst.
        let least = if per_second > 0.0 { -per_second * self.throttle_max.as_secs_f64() } else { f64::MIN };
        bucket.tokens = ((bucket.tokens + gained).min(capacity) - amount as f64).max(least);
        // Charges may arrive out of timestamp order. Never move the time back, or an interval would refill
        // twice.
        bucket.at = bucket.at.max(now);
        bucket.full_at =
            now + refill_time(capacity - bucket.tokens, per_second, self.window + self.throttle_max);
        refill_time(-bucket.tokens, per_second, self.throttle_max)
    }
}

/// The time to refill `amount`, capped at `max`. A rate of zero always takes `max`.
fn refill_time(amount: f64, per_second: f64, max: Duration) -> Duration {
    match amount {
        ..=0.0 => Duration::ZERO,
        _ if per_second > 0.0 => Duration::from_secs_f64((amount / per_second).min(max.as_secs_f64())),
        _ => max,
    }
}

#[cfg(test)]
#[path = "buckets_test.rs"]
mod tests;

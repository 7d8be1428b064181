//! Token buckets for quotas (KIP-599). A bucket refills at the quota's rate, holds at most one window's
//! worth, and may be overdrawn by one request. Over a window, this allows the same amount and gives the same
//! throttle time as Kafka's sampled rates.

use super::Limited;
use model::Instant;
use model::time::Duration;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The map size at which full buckets are first removed. A full bucket is equivalent to a new one.
const SWEEP_FROM: usize = 1024;

/// Identifies a bucket: the quota type and the entity that is charged.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Payer {
    pub(crate) limited: Limited,
    pub(crate) user: Option<Arc<str>>,
    /// The client ID, or the IP address for a connection quota.
    pub(crate) client: Option<Arc<str>>,
}

struct Bucket {
    /// The available tokens; negative if the bucket is overdrawn.
    left: f64,
    /// The time of the last refill.
    at: Instant,
    /// The time at which the bucket will be full, without further charges.
    full: Instant,
}

/// All buckets. Bound: the entities that were charged within a window or are still throttled.
pub(crate) struct Buckets {
    window: Duration,
    /// The maximum throttle time.
    owed_max: Duration,
    by_payer: BTreeMap<Payer, Bucket>,
    sweep_at: usize,
}

impl Buckets {
    pub(crate) fn new(window: Duration, owed_max: Duration) -> Buckets {
        Buckets { window, owed_max, by_payer: BTreeMap::new(), sweep_at: SWEEP_FROM }
    }

    /// The tokens in a bucket; negative if it is overdrawn.
    pub(crate) fn left(&mut self, payer: Payer, per_second: f64, now: Instant) -> f64 {
        self.charge(payer.clone(), per_second, 0, now);
        self.by_payer[&payer].left
    }

    /// Takes `amount` from a bucket that refills at `per_second`. Returns the time until it is no longer
    /// overdrawn.
    pub(crate) fn charge(&mut self, payer: Payer, per_second: f64, amount: usize, now: Instant) -> Duration {
        if self.by_payer.len() >= self.sweep_at {
            self.by_payer.retain(|_, bucket| bucket.full > now);
            self.sweep_at = (2 * self.by_payer.len()).max(SWEEP_FROM);
        }
        let most = per_second * self.window.as_secs_f64();
        let bucket = self.by_payer.entry(payer).or_insert(Bucket { left: most, at: now, full: now });
        let gained = per_second * now.since(bucket.at).as_secs_f64();
        // Cap the deficit at what the maximum throttle time refills. Otherwise clients that share a bucket
        // could be throttled indefinitely after a burst.
        let least = if per_second > 0.0 { -per_second * self.owed_max.as_secs_f64() } else { f64::MIN };
        bucket.left = ((bucket.left + gained).min(most) - amount as f64).max(least);
        // Charges may arrive out of timestamp order. Never move the time back, or an interval would refill
        // twice.
        bucket.at = bucket.at.max(now);
        bucket.full = now + within(most - bucket.left, per_second, self.window + self.owed_max);
        within(-bucket.left, per_second, self.owed_max)
    }
}

/// The time to refill `amount`, capped at `max`. A rate of zero always takes `max`.
fn within(amount: f64, per_second: f64, max: Duration) -> Duration {
    match amount {
        ..=0.0 => Duration::ZERO,
        _ if per_second > 0.0 => Duration::from_secs_f64((amount / per_second).min(max.as_secs_f64())),
        _ => max,
    }
}

#[cfg(test)]
#[path = "buckets_test.rs"]
mod tests;

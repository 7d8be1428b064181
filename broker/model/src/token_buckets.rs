//! Token buckets for quotas (KIP-599). A bucket refills at the quota's rate, holds at most one window's
//! worth, and may be overdrawn by one request. Over a window, this allows the same amount and gives the same
//! throttle time as Kafka's sampled rates.
//!
//! As in Kafka, the throttle time covers all recent charges, however many connections share the bucket.
//! Kafka forgets a charge after one window, because its connection is already throttled for it. A bucket
//! keeps a limited deficit from older charges.

use crate::Instant;
use crate::time::Duration;
use std::collections::BTreeMap;

/// The map size at which full buckets are first removed. A full bucket is equivalent to a new one.
const SWEEP_THRESHOLD: usize = 1024;

/// The maximum throttle time. A topic may have up to 10,000 partitions, and a mutation quota may be as low as
/// one per hour.
pub const THROTTLE_MAX: Duration = Duration::from_secs(24 * 3600);

struct Bucket {
    /// The available tokens; negative if the bucket is overdrawn.
    tokens: f64,
    /// The time of the last refill.
    at: Instant,
    /// The time at which the bucket will be full, without further charges.
    full_at: Instant,
    recent: RecentCharges,
}

/// The amounts that were charged in the current window and in the one before it.
struct RecentCharges {
    /// The start of the current window.
    since: Instant,
    current: f64,
    previous: f64,
}

impl RecentCharges {
    /// Starts a new window if the current one has ended, and returns the sum of both windows.
    fn advance(&mut self, window: Duration, now: Instant) -> f64 {
        let age = now.since(self.since);
        if age >= 2 * window {
            *self = RecentCharges { since: now, current: 0.0, previous: 0.0 };
        } else if age >= window {
            *self = RecentCharges { since: self.since + window, current: 0.0, previous: self.current };
        }
        self.current + self.previous
    }
}

/// All buckets, by the entity that is charged. Size limit: the entities that were charged within a window
/// or are still throttled.
pub struct Buckets<K> {
    window: Duration,
    /// The limit of a deficit that recent charges do not account for, as the time that refills it. This is
    /// also the throttle time at a rate of zero.
    old_deficit_max: Duration,
    by_key: BTreeMap<K, Bucket>,
    sweep_at: usize,
}

impl<K: Clone + Ord> Buckets<K> {
    /// Starts with full buckets.
    pub fn new(window: Duration, old_deficit_max: Duration) -> Buckets<K> {
        Buckets { window, old_deficit_max, by_key: BTreeMap::new(), sweep_at: SWEEP_THRESHOLD }
    }

    /// The tokens in a bucket; negative if it is overdrawn.
    pub fn tokens(&mut self, key: K, per_second: f64, now: Instant) -> f64 {
        self.charge(key.clone(), per_second, 0, now);
        self.by_key[&key].tokens
    }

    /// Takes `amount` from a bucket that refills at `per_second`. Returns the time until it is no longer
    /// overdrawn.
    pub fn charge(&mut self, key: K, per_second: f64, amount: usize, now: Instant) -> Duration {
        if self.by_key.len() >= self.sweep_at {
            self.by_key.retain(|_, bucket| bucket.full_at > now);
            self.sweep_at = (2 * self.by_key.len()).max(SWEEP_THRESHOLD);
        }
        let capacity = per_second * self.window.as_secs_f64();
        let recent = RecentCharges { since: now, current: 0.0, previous: 0.0 };
        let bucket =
            self.by_key.entry(key).or_insert(Bucket { tokens: capacity, at: now, full_at: now, recent });
        let recent = bucket.recent.advance(self.window, now);
        bucket.recent.current += amount as f64;
        if per_second > 0.0 {
            // Without a limit, one burst could throttle the other clients of the bucket indefinitely.
            bucket.tokens = bucket.tokens.max(-recent.max(per_second * self.old_deficit_max.as_secs_f64()));
        }
        let gained = per_second * now.since(bucket.at).as_secs_f64();
        bucket.tokens = (bucket.tokens + gained).min(capacity) - amount as f64;
        // Charges may arrive out of timestamp order. Never move the time back, or an interval would refill
        // twice.
        bucket.at = bucket.at.max(now);
        let full_within = 2 * self.window + self.old_deficit_max;
        bucket.full_at = now + refill_time(capacity - bucket.tokens, per_second, full_within);
        let throttle_max = if per_second > 0.0 { THROTTLE_MAX } else { self.old_deficit_max };
        refill_time(-bucket.tokens, per_second, throttle_max)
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
#[path = "token_buckets_test.rs"]
mod tests;

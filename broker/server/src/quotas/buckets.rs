//! What clients have left of their quotas, as buckets of tokens (KIP-599): they fill by so much a second, up to what a window brings, and
//! may be overdrawn by one request. Over a window that allows the same as Kafka's sampled rates, and the wait is the same.

use super::Limited;
use model::Instant;
use model::time::Duration;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Accounts that are looked through for those that are full again, which are like new ones.
const SWEEP_FROM: usize = 1024;

/// Who pays.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Payer {
    pub(crate) limited: Limited,
    pub(crate) user: Option<Arc<str>>,
    /// The client's id, or the address that connects.
    pub(crate) client: Option<Arc<str>>,
}

struct Bucket {
    /// What may be taken; below zero: what was too much.
    left: f64,
    /// As of then.
    at: Instant,
    /// When it is full again, if nobody takes from it.
    full: Instant,
}

/// All of them. Bound: those who have taken anything within a window, or are still waiting.
pub(crate) struct Buckets {
    window: Duration,
    /// For how long anybody waits at the most.
    owed_max: Duration,
    by_payer: BTreeMap<Payer, Bucket>,
    sweep_at: usize,
}

impl Buckets {
    pub(crate) fn new(window: Duration, owed_max: Duration) -> Buckets {
        Buckets { window, owed_max, by_payer: BTreeMap::new(), sweep_at: SWEEP_FROM }
    }

    /// What an account has left: less than nothing where it is overdrawn.
    pub(crate) fn left(&mut self, payer: Payer, per_second: f64, now: Instant) -> f64 {
        self.charge(payer.clone(), per_second, 0, now);
        self.by_payer[&payer].left
    }

    /// Takes so much of an account that gets `per_second`. How long until nothing is owed.
    pub(crate) fn charge(&mut self, payer: Payer, per_second: f64, amount: usize, now: Instant) -> Duration {
        if self.by_payer.len() >= self.sweep_at {
            self.by_payer.retain(|_, bucket| bucket.full > now);
            self.sweep_at = (2 * self.by_payer.len()).max(SWEEP_FROM);
        }
        let most = per_second * self.window.as_secs_f64();
        let bucket = self.by_payer.entry(payer).or_insert(Bucket { left: most, at: now, full: now });
        let gained = per_second * now.since(bucket.at).as_secs_f64();
        // Nobody owes more than the longest wait makes up for, or those who share an account would wait for ever after a storm.
        let least = if per_second > 0.0 { -per_second * self.owed_max.as_secs_f64() } else { f64::MIN };
        bucket.left = ((bucket.left + gained).min(most) - amount as f64).max(least);
        // Whoever has read the clock before others may come after them: no time counts twice.
        bucket.at = bucket.at.max(now);
        bucket.full = now + within(most - bucket.left, per_second, self.window + self.owed_max);
        within(-bucket.left, per_second, self.owed_max)
    }
}

/// How long so much takes, but no longer than `max`. A quota of nothing never lets anybody go on.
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

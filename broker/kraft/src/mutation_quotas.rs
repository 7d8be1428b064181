//! Controller mutation quotas (KIP-599): each created or deleted partition is charged to the requesting
//! client.
//!
//! ```text
//! strict:     a topic is rejected while the quota is exceeded, and the response has the throttle time
//! permissive: older versions lack that error; the request succeeds, and the client is throttled afterwards
//! ```
//!
//! The active controller owns the buckets, because its decisions depend on them. They are not persisted: a
//! new controller starts with full buckets, as in Apache Kafka.

use controller::{Allowance, ClusterImage, Permits};
use model::Instant;
use model::time::Duration;
use model::token_buckets::{Buckets, THROTTLE_MAX};
use std::sync::Arc;

/// The client that creates or deletes topics, or adds partitions.
#[derive(Clone, Debug)]
pub struct Mutator {
    /// The name of the authenticated user.
    pub user: String,
    /// The client ID.
    pub client: Option<String>,
    /// Whether the request's version supports THROTTLING_QUOTA_EXCEEDED.
    pub is_strict: bool,
}

/// The user and the client ID that share a quota.
type BucketKey = (Option<Arc<str>>, Option<Arc<str>>);

/// The clients' mutation quota buckets.
pub struct Mutations(Buckets<BucketKey>);

impl Mutations {
    /// Starts with full buckets. Unused quota accumulates for at most `window`.
    pub fn new(window: Duration) -> Mutations {
        Mutations(Buckets::new(window, THROTTLE_MAX))
    }

    /// The mutations that a client may make now.
    pub fn permits(&mut self, image: &ClusterImage, mutator: &Mutator, now: Instant) -> Permits {
        match account(image, mutator) {
            Some((key, per_second)) if mutator.is_strict => Permits::of(self.0.tokens(key, per_second, now)),
            _ => Permits::unlimited(),
        }
    }

    /// Charges a client for `count` partitions, and returns its throttle time.
    pub fn charge(
        &mut self,
        image: &ClusterImage,
        mutator: &Mutator,
        count: usize,
        now: Instant,
    ) -> Duration {
        let account = account(image, mutator);
        account.map_or(Duration::ZERO, |(key, per_second)| self.0.charge(key, per_second, count, now))
    }
}

/// The client's bucket key and rate, if it has a mutation quota.
fn account(image: &ClusterImage, mutator: &Mutator) -> Option<(BucketKey, f64)> {
    let client = mutator.client.as_deref().unwrap_or_default();
    let Allowance { shared_by, per_second } =
        image.allowance(&mutator.user, client, "controller_mutation_rate")?;
    Some((shared_by, per_second))
}

#[cfg(test)]
#[path = "mutation_quotas_test.rs"]
mod tests;

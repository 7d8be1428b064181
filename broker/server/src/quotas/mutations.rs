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

use super::Limited;
use super::buckets::{Buckets, Payer};
use crate::support::principal::Principal;
use controller::{Allowance, ClusterImage, Permits};
use model::Instant;
use model::time::Duration;

/// The maximum throttle time. A topic may have up to 10,000 partitions, and a quota may be as low as one per
/// hour.
const OWED_MAX: Duration = Duration::from_secs(24 * 3600);

/// The client that creates or deletes topics, or adds partitions.
#[derive(Clone, Debug)]
pub struct Mutator {
    /// The authenticated user.
    pub principal: Principal,
    /// The client ID.
    pub client: Option<String>,
    /// Whether the request's version supports THROTTLING_QUOTA_EXCEEDED.
    pub is_strict: bool,
}

/// The clients' mutation quota buckets.
pub struct Mutations(Buckets);

impl Mutations {
    /// Starts with full buckets. Unused quota accumulates for at most `window`.
    pub fn new(window: Duration) -> Mutations {
        Mutations(Buckets::new(window, OWED_MAX))
    }

    /// The mutations that a client may make now.
    pub fn permits(&mut self, image: &ClusterImage, by: &Mutator, now: Instant) -> Permits {
        match account(image, by) {
            Some((payer, per_second)) if by.is_strict => Permits::of(self.0.left(payer, per_second, now)),
            _ => Permits::unlimited(),
        }
    }

    /// Charges a client for `count` partitions, and returns its throttle time.
    pub fn charge(&mut self, image: &ClusterImage, by: &Mutator, count: usize, now: Instant) -> Duration {
        let account = account(image, by);
        account.map_or(Duration::ZERO, |(payer, per_second)| self.0.charge(payer, per_second, count, now))
    }
}

/// The client's bucket key and rate, if it has a mutation quota.
fn account(image: &ClusterImage, by: &Mutator) -> Option<(Payer, f64)> {
    let client = by.client.as_deref().unwrap_or_default();
    let quota = Limited::Changed.quota()?;
    let Allowance { shared_by: (user, client), per_second } =
        image.allowance(by.principal.name(), client, quota)?;
    Some((Payer { limited: Limited::Changed, user, client }, per_second))
}

#[cfg(test)]
#[path = "mutations_test.rs"]
mod tests;

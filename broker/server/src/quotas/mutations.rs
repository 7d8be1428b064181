//! Quotas on changes of the cluster (KIP-599): each partition that is created or deleted is charged to whoever asked for it.
//!
//! ```text
//! strict:     a topic is refused while more has been changed than may be, and its client is told how long that lasts
//! permissive: older versions know no such refusal: everything is done, and the client has to wait for as long
//! ```
//!
//! The active controller has the accounts with it, since what is decided depends on them. Nothing of them is written: the next one begins
//! with full ones, as Apache Kafka's does.

use super::Limited;
use super::buckets::{Buckets, Payer};
use crate::support::principal::Principal;
use controller::{Allowance, ClusterImage, Permits};
use model::Instant;
use model::time::Duration;

/// Nobody has to wait for longer: a topic has ten thousand partitions at the most, and a quota may be one in an hour.
const OWED_MAX: Duration = Duration::from_secs(24 * 3600);

/// Who has topics created, deleted, or given more partitions.
#[derive(Clone, Debug)]
pub struct Mutator {
    /// The authenticated user.
    pub principal: Principal,
    /// Its client id.
    pub client: Option<String>,
    /// Whether it knows a refusal for want of quota.
    pub is_strict: bool,
}

/// What clients may still change.
pub struct Mutations(Buckets);

impl Mutations {
    /// Full accounts; `window`: for how long may be saved up what is not used.
    pub fn new(window: Duration) -> Mutations {
        Mutations(Buckets::new(window, OWED_MAX))
    }

    /// What somebody may change now.
    pub fn permits(&mut self, image: &ClusterImage, by: &Mutator, now: Instant) -> Permits {
        match account(image, by) {
            Some((payer, per_second)) if by.is_strict => Permits::of(self.0.left(payer, per_second, now)),
            _ => Permits::unlimited(),
        }
    }

    /// Charges somebody for so many partitions. How long until nothing is owed.
    pub fn charge(&mut self, image: &ClusterImage, by: &Mutator, count: usize, now: Instant) -> Duration {
        let account = account(image, by);
        account.map_or(Duration::ZERO, |(payer, per_second)| self.0.charge(payer, per_second, count, now))
    }
}

/// Who pays for what somebody changes, if anything limits that, and what it gets.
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

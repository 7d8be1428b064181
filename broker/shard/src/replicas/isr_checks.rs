//! What a shard needs to maintain ISRs: the eligible brokers, and the schedule of the checks for lag.
//!
//! Most partitions are idle and cost nothing. A check visits only those where an ISR member lags or a
//! follower is about to join.

use crate::idle_fetch_wait::idle_fetch_wait;
use model::config::ReplicationSettings;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, PartitionKey};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Interval between checks for followers that lag or have stalled while joining the ISR.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Time past the fetch wait after which followers that have not fetched count as out of contact.
const ISOLATED_AFTER: Duration = Duration::from_secs(3);

pub struct IsrChecks {
    settings: ReplicationSettings,
    /// The brokers eligible for an ISR and their epochs, from the latest image.
    brokers: Arc<BTreeMap<BrokerId, BrokerEpoch>>,
    next: Instant,
    /// The partitions for the next check. Size limit: the shard's partitions.
    watched: BTreeSet<PartitionKey>,
}

impl IsrChecks {
    pub fn new(settings: ReplicationSettings, now: Instant) -> IsrChecks {
        IsrChecks { settings, brokers: Arc::default(), next: now + CHECK_INTERVAL, watched: BTreeSet::new() }
    }

    pub fn set_brokers(&mut self, brokers: Arc<BTreeMap<BrokerId, BrokerEpoch>>) {
        self.brokers = brokers;
    }

    /// Whether a broker may be in an ISR, given the broker epoch of its last fetch.
    pub fn is_eligible(&self, id: BrokerId, broker_epoch: Option<BrokerEpoch>) -> bool {
        self.brokers.get(&id).is_some_and(|known| broker_epoch.is_none_or(|epoch| epoch == *known))
    }

    /// Includes a partition in the next check.
    pub fn watch(&mut self, key: PartitionKey) {
        self.watched.insert(key);
    }

    /// Time of the next check. An idle shard has none.
    pub fn due(&self, has_delayed_requests: bool) -> Option<Instant> {
        (!self.watched.is_empty() || has_delayed_requests).then_some(self.next)
    }

    /// Removes the partitions to check, if it is time for that.
    pub fn take_due(&mut self, now: Instant) -> Option<BTreeSet<PartitionKey>> {
        (now >= self.next).then(|| {
            self.next = now + CHECK_INTERVAL;
            std::mem::take(&mut self.watched)
        })
    }

    /// `replica.lag.time.max.ms`.
    pub fn lag_max(&self) -> Duration {
        Duration::from_millis(self.settings.lag_ms_max)
    }

    /// The time without a fetch after which a follower is out of contact.
    pub fn silent_after(&self) -> Duration {
        ISOLATED_AFTER + idle_fetch_wait(&self.settings, self.brokers.len())
    }

    /// Followers whose last fetch was before this time are out of contact.
    pub fn silent_before(&self, now: Instant) -> Instant {
        let after = u64::try_from(self.silent_after().as_nanos()).unwrap_or(u64::MAX);
        Instant(now.0.saturating_sub(after))
    }
}

#[cfg(test)]
#[path = "isr_checks_test.rs"]
mod tests;

//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::{ApiError, Broker, Controller, Decision, EntityKind, PartitionChange, Recovery, ReplicaChange};
use model::{BrokerEpoch, BrokerId, EpochEnd, Instant, LeaderEpoch};
use std::sync::Arc;

#[deprecated = "renamed to `ApiError`"]
#[doc(hidden)]
pub type Refusal = crate::ApiError;
#[deprecated = "renamed to `ReplicaChange`"]
pub use crate::ReplicaChange as Fate;
#[deprecated = "renamed to `TimedAction`"]
pub use crate::TimedAction as Due;

/// Re-exported by `features`.
pub(crate) mod features {
    #[deprecated = "renamed to `CLIENT_FEATURES`"]
    #[doc(hidden)]
    pub const OF_CLIENTS: [&str; 4] = crate::features::CLIENT_FEATURES;
}

#[doc(hidden)]
impl Recovery {
    #[deprecated = "renamed to `pending_queries`"]
    pub fn questions(&self) -> impl Iterator<Item = (&Arc<Broker>, LeaderEpoch)> {
        self.pending_queries()
    }

    #[deprecated = "renamed to `record_epoch_end`"]
    pub fn told(&mut self, replica: BrokerId, up_to: LeaderEpoch, end: EpochEnd) {
        self.record_epoch_end(replica, up_to, end)
    }
}

#[doc(hidden)]
impl EntityKind {
    #[deprecated = "renamed to `canonical_name`"]
    pub fn known_as(self, name: &str) -> Arc<str> {
        self.canonical_name(name)
    }
}

#[doc(hidden)]
impl PartitionChange {
    #[deprecated = "renamed to `replica_change`"]
    pub fn fate(&self, broker: BrokerId) -> Option<ReplicaChange> {
        self.replica_change(broker)
    }
}

#[doc(hidden)]
impl Controller {
    #[deprecated = "renamed to `record_contact`"]
    pub fn heard_of(&mut self, now: Instant, id: BrokerId, epoch: BrokerEpoch) {
        self.record_contact(now, id, epoch)
    }

    #[deprecated = "renamed to `last_contact`"]
    pub fn heard(&self, id: BrokerId, epoch: BrokerEpoch) -> Option<Instant> {
        self.last_contact(id, epoch)
    }

    #[deprecated = "renamed to `extend_sessions`"]
    pub fn held_up(&mut self, now: Instant) {
        self.extend_sessions(now)
    }

    #[deprecated = "renamed to `fence_dead_broker`"]
    pub fn gone(&mut self, id: BrokerId, epoch: BrokerEpoch) -> Result<Decision<()>, ApiError> {
        self.fence_dead_broker(id, epoch)
    }
}

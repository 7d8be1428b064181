//! Deprecated aliases for names that release c6f19e4 exported, and released types that have a successor. The
//! documentation hides them.

use crate::{
    ApiError, Broker, BrokerHeartbeat, Controller, Decision, EntityKind, HeartbeatReply, PartitionChange,
    Recovery, ReplicaChange,
};
use model::{BrokerEpoch, BrokerId, EpochEnd, Instant, LeaderEpoch, Offset};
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

/// A BrokerHeartbeat request without log directories.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Heartbeat {
    /// The broker ID.
    pub id: BrokerId,
    /// The broker epoch from its registration.
    pub epoch: BrokerEpoch,
    /// The last metadata offset that the broker has applied, or -1 for none.
    pub metadata_offset: Offset,
    /// Whether the broker wants to be or stay fenced.
    pub want_fence: bool,
    /// Whether the broker wants to shut down.
    pub want_shutdown: bool,
}

impl Controller {
    /// Handles a broker's heartbeat, which also renews its session.
    pub fn heartbeat(
        &mut self,
        now: Instant,
        request: &Heartbeat,
    ) -> Result<Decision<HeartbeatReply>, ApiError> {
        let &Heartbeat { id, epoch, metadata_offset, want_fence, want_shutdown } = request;
        let request = BrokerHeartbeat {
            id,
            epoch,
            metadata_offset,
            want_fence,
            want_shutdown,
            offline_directories: Vec::new(),
            cordoned_directories: None,
        };
        self.broker_heartbeat(now, &request)
    }
}

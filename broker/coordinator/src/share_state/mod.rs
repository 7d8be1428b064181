//! The share coordinator (KIP-932): the stored state of share-partitions, in one partition of
//! `__share_group_state`.
//!
//! A share-partition is one partition as one share group consumes it. The group coordinator initializes and
//! deletes its state. The partition's leader reads the state once, and then writes its changes.
//!
//! | operation | effect | rejected if |
//! |---|---|---|
//! | initialize | sets the state epoch and the start offset, and drops the batches | the state epoch is older |
//! | read | raises the leader epoch | the leader epoch is older |
//! | write | merges batches, and advances the start offset | the leader epoch is older, or the state epoch differs |
//!
//! Writes commute and are idempotent, so a request that arrives late or twice undoes nothing.

mod batches;
mod messages;
mod states;

pub use batches::{DeliveryState, StateBatch, combine};
pub use messages::{SharePartitionKey, StateChanges, StateError, StateOperation, StoredState};
pub use states::{BATCHES_MAX, ShareStates};

//! The result of a broker's comparison of its live state with a replay of its records.

use model::PartitionKey;

/// One comparison. See [`Runtime::checks_replay`](crate::Runtime::checks_replay).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ReplayCheck {
    /// The component whose state was compared.
    pub owner: StateOwner,
    /// The partition that stores the state.
    pub partition: PartitionKey,
    /// The records that were replayed.
    pub source: ReplaySource,
    /// The first difference, or the reason why the replay failed.
    pub result: Result<(), String>,
}

/// A component that keeps its state in a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum StateOwner {
    /// The active controller.
    Controller,
    /// A group coordinator.
    Groups,
    /// A transaction coordinator.
    Transactions,
    /// A share coordinator.
    ShareState,
    /// The schema registry.
    Registry,
}

/// The records of a replay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ReplaySource {
    /// The log.
    Log,
    /// The fully compacted log or, if the topic is not compacted, a snapshot.
    Compacted,
}

//! One partition as the metadata describes it, and as each of its brokers has it.

use serde::{Deserialize, Serialize};

/// A partition and its replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionReplicas {
    /// The number of partitions in the topic.
    pub partition_count: usize,
    /// The leader's broker ID.
    pub leader: Option<i32>,
    /// The leader epoch in the metadata.
    pub leader_epoch: i32,
    /// The partition epoch in the metadata.
    pub partition_epoch: i32,
    /// In the order of the assignment, so the preferred leader is first.
    pub replicas: Vec<Replica>,
}

/// One replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replica {
    /// Its broker's ID.
    pub broker: i32,
    /// Its broker's rack.
    pub rack: Option<String>,
    /// Whether its broker is fenced or not registered.
    pub is_fenced: bool,
    /// Whether it is in the ISR.
    pub is_in_sync: bool,
    /// Whether it is in the ELR (KIP-966).
    pub is_eligible: bool,
    /// Whether a reassignment is adding it.
    pub is_adding: bool,
    /// Whether a reassignment is removing it.
    pub is_removing: bool,
    /// What its broker reports.
    pub state: ReplicaState,
}

/// What a broker reports about its replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplicaState {
    /// The log is open.
    Open(ReplicaLog),
    /// The broker is still creating, recovering or replacing the log.
    NotOpen,
    /// The broker did not respond.
    Silent,
}

/// An open log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaLog {
    /// Whether the broker acts as the leader.
    pub is_leader: bool,
    /// The leader epoch in which it leads or follows.
    pub leader_epoch: i32,
    /// The log start offset.
    pub log_start: i64,
    /// The log end offset.
    pub log_end: i64,
    /// The offset below which all records survive a power loss.
    pub durable_end: i64,
    /// This replica's high watermark.
    pub high_watermark: i64,
    /// This replica's last stable offset.
    pub last_stable: i64,
    /// The size of its batches.
    pub bytes: u64,
    /// The number of segments.
    pub segments: usize,
    /// The number of transactions without a marker.
    pub open_transactions: usize,
    /// The latest entries of its leader epoch cache, oldest first.
    pub epochs: Vec<EpochStart>,
}

/// An entry of a leader epoch cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EpochStart {
    /// The leader epoch.
    pub epoch: i32,
    /// The offset of its first record.
    pub start: i64,
}

//! The queries of what the nodes know and the Kafka protocol does not carry. The server implements them.

pub use inspection::{
    CONNECTIONS_LISTED_MAX, Change, Connection, ConnectionOrder, ConnectionQuery, Connections, EpochStart,
    EventKind, FenceCause, GroupMember, History, HistoryPoint, PartitionCause, PartitionInFlight,
    PartitionReplicas, RebalanceCause, Replica, ReplicaLog, ReplicaState, ShareGroupInFlight, Timeline,
    TimelineEvent, TimelineQuery,
};

use crate::node::{BoxFuture, Identity};

/// The result of an [`Inspection`] method.
pub type Inspected<'a, T> = BoxFuture<'a, Result<T, InspectionError>>;

/// Inspects the cluster under the ACLs of `identity`. Each method queries the nodes concurrently and merges
/// their responses. A node that does not respond in time is named in the result.
pub trait Inspection: Send + Sync {
    /// Throughput, latency and lag over the last hour. Needs Describe on the cluster.
    fn history<'a>(&'a self, identity: &'a Identity) -> Inspected<'a, History>;

    /// The replicas of a partition. Needs Describe on the topic.
    fn replicas<'a>(
        &'a self,
        identity: &'a Identity,
        topic: &'a str,
        partition: i32,
    ) -> Inspected<'a, PartitionReplicas>;

    /// The brokers' open Kafka connections. Needs Describe on the cluster.
    fn connections<'a>(
        &'a self,
        identity: &'a Identity,
        query: ConnectionQuery,
    ) -> Inspected<'a, Connections>;

    /// The records that a share group has in flight. Needs Describe on the group, and leaves out the topics
    /// without Describe.
    fn share_group<'a>(&'a self, identity: &'a Identity, group: &'a str)
    -> Inspected<'a, ShareGroupInFlight>;

    /// Recent changes and their causes. An event needs Describe on its topic or group, or else on the
    /// cluster. Other events are left out.
    fn timeline<'a>(&'a self, identity: &'a Identity, query: TimelineQuery) -> Inspected<'a, Timeline>;

    /// The records of a share group that were archived without their dead letter. Needs Describe on the
    /// group.
    fn dropped_dead_letters<'a>(
        &'a self,
        identity: &'a Identity,
        group: &'a str,
    ) -> Inspected<'a, DroppedDeadLetters>;
}

/// The dead letters that the brokers have dropped since each of them started.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DroppedDeadLetters {
    /// The sum over the brokers that responded.
    pub count: u64,
    /// The brokers that did not respond, or whose release lacks this query.
    pub silent: Vec<i32>,
}

/// Why an inspection has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InspectionError {
    /// The principal lacks Describe on a resource of this type: `cluster`, `topic` or `group`.
    #[error("This needs the Describe permission on the {0}.")]
    Denied(&'static str),
    /// The topic or the partition does not exist.
    #[error("The partition does not exist.")]
    UnknownPartition,
}

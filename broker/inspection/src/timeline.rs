//! Recent changes of leaders, ISRs, brokers and groups, with their causes.

use serde::{Deserialize, Serialize};

/// Selects a page of events. An event must match every filter that is set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimelineQuery {
    /// The name of a topic.
    pub topic: Option<String>,
    /// A partition index.
    pub partition: Option<i32>,
    /// A group ID.
    pub group: Option<String>,
    /// A kind of event.
    pub kind: Option<EventKind>,
    /// The events before the page.
    pub skip: usize,
    /// The size of the page.
    pub limit: usize,
}

/// A page of events.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Timeline {
    /// Newest first.
    pub events: Vec<TimelineEvent>,
    /// Whether older events match the query.
    pub has_more: bool,
    /// The nodes that did not respond. The rebalances and fencing causes that they recorded are missing.
    pub silent: Vec<i32>,
}

/// One change. Partitions that changed together in the same way share an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimelineEvent {
    /// The wall clock of the node that recorded it, in milliseconds since the Unix epoch.
    pub time_ms: i64,
    /// What happened.
    pub change: Change,
    /// The first of the partitions, by topic name and index.
    pub partitions: Vec<(String, i32)>,
    /// The number of partitions that match the query and that the principal may describe.
    pub partition_count: usize,
}

/// A class of [`Change`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EventKind {
    /// Partitions have another leader, or none.
    Leader,
    /// A replica left or joined ISRs.
    Isr,
    /// A broker's registration or the state of its disk changed.
    Broker,
    /// A controller became active.
    Controller,
    /// A group rebalanced.
    Rebalance,
}

/// What happened. Numbers are node IDs unless their documentation says otherwise.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Change {
    /// A new process of the broker registered.
    BrokerRegistered(i32),
    /// The broker began a controlled shutdown.
    BrokerShuttingDown(i32),
    /// The active controller fenced the broker.
    BrokerFenced(i32, FenceCause),
    /// The active controller unfenced the broker.
    BrokerUnfenced(i32),
    /// An operator unregistered the broker.
    BrokerUnregistered(i32),
    /// A disk of the broker became full.
    DiskFull(i32),
    /// A full disk of the broker had space again.
    DiskFreed(i32),
    /// A controller became active.
    ControllerElected {
        /// The controller.
        node: i32,
        /// The quorum's epoch.
        epoch: i32,
    },
    /// The broker's replicas left their ISRs.
    IsrShrank(i32, PartitionCause),
    /// The broker's replicas joined their ISRs.
    IsrExpanded(i32),
    /// Partitions have another leader, or none.
    LeaderChanged {
        /// The previous leader.
        from: Option<i32>,
        /// The new leader.
        to: Option<i32>,
        /// What happened to the previous leader, or else why the new one was elected.
        cause: PartitionCause,
        /// Whether the new leader was in neither the ISR nor the ELR, so that it may lack committed records.
        is_unclean: bool,
    },
    /// A group began a rebalance, or removed a member that delayed one.
    Rebalance {
        /// The group ID.
        group: String,
        /// The generation or group epoch that the rebalance ends.
        generation: i32,
        /// What the member did, or what happened to the group.
        cause: RebalanceCause,
        /// The member that caused it.
        member: Option<GroupMember>,
    },
}

impl Change {
    /// The kind by which a query selects this change.
    pub fn kind(&self) -> EventKind {
        match self {
            Change::BrokerRegistered(_)
            | Change::BrokerShuttingDown(_)
            | Change::BrokerFenced(..)
            | Change::BrokerUnfenced(_)
            | Change::BrokerUnregistered(_)
            | Change::DiskFull(_)
            | Change::DiskFreed(_) => EventKind::Broker,
            Change::ControllerElected { .. } => EventKind::Controller,
            Change::IsrShrank(..) | Change::IsrExpanded(_) => EventKind::Isr,
            Change::LeaderChanged { .. } => EventKind::Leader,
            Change::Rebalance { .. } => EventKind::Rebalance,
        }
    }
}

/// Why a broker was fenced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum FenceCause {
    /// Its address refused connections.
    ConnectionRefused,
    /// It did not respond to probes.
    ProbeTimeout,
    /// It sent no heartbeat for `broker.session.timeout.ms`.
    SessionTimeout,
    /// It completed a controlled shutdown.
    ShutDown,
    /// It asked for it, because its disk was full.
    DiskFull,
    /// No responding controller has recorded a cause.
    Unknown,
}

/// Why a replica lost its leadership or left an ISR, or why a leader was elected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum PartitionCause {
    /// The replica's broker was fenced or unregistered.
    Fenced,
    /// Its broker is in a controlled shutdown.
    ShutDown,
    /// A new process of its broker registered.
    Restarted,
    /// Its broker reported the log as corrupt or its directory as failed.
    ReplicaLost,
    /// A reassignment removed the replica.
    Reassigned,
    /// The leader removed the follower, which had not caught up for `replica.lag.time.max.ms`.
    Lagging,
    /// The preferred replica was elected.
    Preferred,
    /// The partition had no leader, and a replica became available.
    ReplicaAvailable,
    /// The metadata does not show the cause.
    Unknown,
}

/// Why a group rebalanced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RebalanceCause {
    /// The member joined.
    Joined,
    /// The member left.
    Left,
    /// An administrator removed the static member.
    Removed,
    /// The member joined again with another subscription or other assignors.
    MetadataChanged,
    /// The group's leader joined again to compute a new assignment.
    LeaderRejoined,
    /// A new process took over the static member's instance ID.
    Replaced,
    /// The member sent no heartbeat within its session timeout.
    SessionTimeout,
    /// The member did not rejoin, or did not revoke its partitions, within the rebalance timeout.
    RebalanceTimeout,
    /// The member sent no SyncGroup within the rebalance timeout.
    SyncTimeout,
    /// The coordinator could not store the assignment.
    AssignmentRejected,
    /// The group has more members than `group.max.size`.
    TooLarge,
    /// A subscribed topic was created or deleted, or has more partitions.
    TopicsChanged,
}

/// A member of a group. Long names are truncated.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupMember {
    /// The member ID.
    pub id: String,
    /// Its client ID.
    pub client_id: String,
    /// Its client's address.
    pub host: String,
    /// The reason in its JoinGroup or LeaveGroup request (KIP-800). Empty if it gave none.
    pub reason: String,
}

//! What the nodes know and the Kafka protocol does not carry: recent history, the state of each replica, the
//! clients and their connections, and the causes of leader changes and rebalances.
//!
//! The server fills in these types, and the console and the commands show them. They are sent as JSON.

mod clients;
mod connections;
mod history;
mod nodes;
mod replicas;
mod share_groups;
mod timeline;

pub use clients::{
    ClientGrouping, ClientInstance, ClientLoad, ClientOrder, ClientQuery, Clients, LoadWindow, PushedMetric,
    Rates, Telemetry,
};
pub use connections::{CONNECTIONS_LISTED_MAX, Connection, ConnectionOrder, ConnectionQuery, Connections};
pub use history::{History, HistoryPoint};
pub use nodes::{ListenerFacts, NodeFacts, Nodes};
pub use replicas::{EpochStart, PartitionReplicas, Replica, ReplicaLog, ReplicaState};
pub use share_groups::{PartitionInFlight, ShareGroupInFlight};
pub use timeline::{
    Change, EventKind, FenceCause, GroupMember, PartitionCause, RebalanceCause, Timeline, TimelineEvent,
    TimelineQuery,
};

/// A query that a client sends to one broker, which collects the result from all nodes.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum ClusterQuery {
    /// The result is [`Clients`].
    Clients(ClientQuery),
    /// The result is [`Telemetry`].
    Telemetry {
        /// The client's user.
        user: String,
        /// Its client ID.
        client_id: String,
    },
    /// The result is [`Nodes`].
    Nodes,
}

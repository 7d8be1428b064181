//! What the nodes know and the Kafka protocol does not carry: recent history, the state of each replica, the
//! open connections, and the causes of leader changes and rebalances.
//!
//! The server fills in these types and the console shows them. The nodes send them to each other as JSON.

mod connections;
mod history;
mod replicas;
mod share_groups;
mod timeline;

pub use connections::{CONNECTIONS_LISTED_MAX, Connection, ConnectionOrder, ConnectionQuery, Connections};
pub use history::{History, HistoryPoint};
pub use replicas::{EpochStart, PartitionReplicas, Replica, ReplicaLog, ReplicaState};
pub use share_groups::{PartitionInFlight, ShareGroupInFlight};
pub use timeline::{
    Change, EventKind, FenceCause, GroupMember, PartitionCause, RebalanceCause, Timeline, TimelineEvent,
    TimelineQuery,
};

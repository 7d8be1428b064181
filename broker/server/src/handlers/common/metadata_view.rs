//! The view of brokers and partitions that all metadata APIs present to clients.

use crate::security::Access;
use controller::{ClusterImage, Partition};
use model::BrokerId;
use model::security::{AclOperation, CLUSTER_NAME, ResourceType};

/// The operations on a topic, as Kafka's bit field: read, write, create, delete, alter, describe, describe
/// configs and alter configs.
pub const TOPIC_OPERATIONS: i32 = 0b1101_1111_1000;
/// The operations on the cluster: create, alter, describe, cluster action, describe configs, alter
/// configs and idempotent write.
pub const CLUSTER_OPERATIONS: i32 = 0b1_1111_1010_0000;

/// The operations on a group: read, delete, describe, describe configs and alter configs.
pub const GROUP_OPERATIONS: i32 = 0b1101_0100_1000;

/// The client's authorized operations on the cluster. Without Describe there are none.
pub fn cluster_operations(access: &Access) -> i32 {
    match access.authorize_cluster(AclOperation::Describe) {
        true => access.operations(CLUSTER_OPERATIONS, ResourceType::Cluster, CLUSTER_NAME),
        false => 0,
    }
}

/// Whether a broker is registered and not fenced.
pub fn is_online(image: &ClusterImage, id: BrokerId) -> bool {
    image.broker(id).is_some_and(|broker| !broker.fenced)
}

/// The partition's leader, if it is online.
pub fn leader(image: &ClusterImage, partition: &Partition) -> Option<BrokerId> {
    partition.leader.filter(|id| is_online(image, *id))
}

/// Whether a broker is online and has `listener`. Clients of that listener get the addresses of only these.
pub fn is_reachable(image: &ClusterImage, id: BrokerId, listener: &str) -> bool {
    image.broker(id).is_some_and(|broker| !broker.fenced && broker.endpoint(listener).is_some())
}

/// The replicas whose broker is offline, lacks `listener` or no longer has the replica's log directory.
pub fn offline_replicas(image: &ClusterImage, partition: &Partition, listener: &str) -> Vec<i32> {
    let has_directory =
        |id: BrokerId| image.broker(id).is_some_and(|it| it.has_online(partition.directory(id)));
    let replicas = partition.replicas.iter();
    replicas
        .filter(|id| !is_reachable(image, **id, listener) || !has_directory(**id))
        .map(|id| id.0)
        .collect()
}

/// The controller ID that a broker reports to clients. That is its own ID, since every broker forwards
/// requests (KIP-590). While it is fenced, it reports the next broker in `online`, whose endpoint the client
/// knows, or -1 if there is none. Apache Kafka's brokers report any unfenced broker.
pub fn controller(me: BrokerId, online: impl IntoIterator<Item = i32>) -> i32 {
    let next = online.into_iter().min_by_key(|id| (*id < me.0, *id));
    next.unwrap_or(BrokerId::NONE.0)
}

/// Converts broker IDs to integers.
pub fn ids(brokers: &[BrokerId]) -> Vec<i32> {
    brokers.iter().map(|broker| broker.0).collect()
}

#[cfg(test)]
#[path = "metadata_view_test.rs"]
mod tests;

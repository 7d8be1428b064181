//! The replicas of one partition: this broker's log, and the logs of all brokers beside the metadata.

use crate::context::Context;
use controller::{ClusterImage, Partition, Topic};
use inspection::{PartitionReplicas, Replica, ReplicaLog, ReplicaState};
use model::{BrokerId, PartitionIndex, PartitionKey, TopicId, Uuid};
use shard::messages::Message;
use std::collections::BTreeMap;
use tokio::sync::oneshot;

/// This broker's log of the partition, if it is open.
pub(super) async fn local(context: &Context, topic_id: [u8; 16], partition: i32) -> Option<ReplicaLog> {
    let key = PartitionKey { topic: TopicId(Uuid(topic_id)), index: PartitionIndex(partition) };
    let (reply, log) = oneshot::channel();
    context.shards.send(context.shards.shard_of(key), Message::DescribeReplica(key, reply)).await;
    log.await.ok().flatten()
}

/// `logs` has an entry for each broker that responded.
pub(super) fn merge(
    image: &ClusterImage,
    topic: &Topic,
    partition: &Partition,
    mut logs: BTreeMap<i32, Option<ReplicaLog>>,
) -> PartitionReplicas {
    let replica = |id: &BrokerId| Replica {
        broker: id.0,
        rack: image.broker(*id).and_then(|broker| broker.rack.clone()),
        is_fenced: image.broker(*id).is_none_or(|broker| broker.fenced),
        is_in_sync: partition.isr.contains(id),
        is_eligible: partition.elr.contains(id),
        is_adding: partition.adding.contains(id),
        is_removing: partition.removing.contains(id),
        state: match logs.remove(&id.0) {
            Some(Some(log)) => ReplicaState::Open(log),
            Some(None) => ReplicaState::NotOpen,
            None => ReplicaState::Silent,
        },
    };
    PartitionReplicas {
        partition_count: topic.partitions.len(),
        leader: partition.leader.map(|id| id.0),
        leader_epoch: partition.leader_epoch.0,
        partition_epoch: partition.partition_epoch.0,
        replicas: partition.replicas.iter().map(replica).collect(),
    }
}

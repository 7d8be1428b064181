//! Moves leaders and coordinators, with a reassignment and an election of the preferred leader.

use super::Cluster;
use super::inject::Due;
use super::operator::{self, TIMEOUT_MS};
use crate::fault::Kind;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::metadata::{MetadataResponse, MetadataResponsePartition};
use std::collections::BTreeMap;

const OFFSETS: &str = "__consumer_offsets";
const TRANSACTIONS: &str = "__transaction_state";
/// The time in which the other brokers learn of a new leader.
const PROPAGATION_MS: u64 = 5;

/// The new replicas by topic and partition. The first is the new leader.
type Moves = BTreeMap<String, BTreeMap<i32, Vec<i32>>>;

impl Cluster {
    /// Adds one partition to each selected topic. Clients refresh their metadata only every few minutes, so
    /// the leaders move too.
    pub(super) async fn add_partitions(&self, due: &Due) -> Result<(), String> {
        let mut topics = Vec::new();
        for topic in self.operator.metadata().await.ok_or("no broker is up")?.topics {
            let (name, count) = (topic.name.unwrap_or_default(), topic.partitions.len() as i32 + 1);
            if topic.partitions.iter().any(|partition| is_moved(due, &name, partition)) {
                topics.push(CreatePartitionsTopic { name, count, assignments: None });
            }
        }
        let request = CreatePartitionsRequest { topics, timeout_ms: TIMEOUT_MS as i32, validate_only: false };
        let results = self.operator.call_any(&request).await.unwrap_or_default().results;
        results.iter().find(|it| it.error_code == 0).ok_or("no such topic exists, or it cannot grow now")?;
        self.move_leaders(due).await
    }

    /// Returns once the partitions have new leaders.
    pub(super) async fn move_leaders(&self, due: &Due) -> Result<(), String> {
        let metadata = self.operator.metadata().await.ok_or("no broker is up")?;
        let mut moves = Moves::new();
        for (topic, partition) in
            operator::partitions(&metadata).filter(|(topic, it)| is_moved(due, topic, it))
        {
            if let Some(replicas) = self.new_replicas(&metadata, partition) {
                moves.entry(topic.into()).or_default().insert(partition.partition_index, replicas);
            }
        }
        if moves.is_empty() {
            return Err("no such partition exists, or no other broker can lead it".into());
        }
        let topics = Vec::from_iter(moves.keys().map(String::as_str)).join(", ");
        self.announce(due, &format!("leaders move in {topics}"));
        let moved = self.operator.retry(TIMEOUT_MS, || self.try_moves(&moves)).await;
        self.sleep_ms(PROPAGATION_MS).await;
        moved.ok_or_else(|| "the controller did not elect the new leaders in time".into())
    }

    fn new_replicas(
        &self,
        metadata: &MetadataResponse,
        partition: &MetadataResponsePartition,
    ) -> Option<Vec<i32>> {
        let can_lead =
            |id: &i32| *id != partition.leader_id && self.nodes.broker(*id).is_some_and(|it| it.is_up());
        let mut replicas = partition.replica_nodes.clone();
        if replicas.len() == 1 {
            return Some(vec![metadata.brokers.iter().map(|broker| broker.node_id).find(can_lead)?]);
        }
        let next = replicas.iter().position(|id| can_lead(id) && partition.isr_nodes.contains(id))?;
        replicas.rotate_left(next);
        Some(replicas)
    }

    async fn try_moves(&self, moves: &Moves) -> Option<()> {
        let (mut reassignment, mut elected) = (AlterPartitionReassignmentsRequest::default(), Vec::new());
        for (name, partitions) in moves {
            elected.push(TopicPartitions {
                topic: name.clone(),
                partitions: partitions.keys().copied().collect(),
            });
            let partitions = partitions.iter().map(|(index, replicas)| ReassignablePartition {
                partition_index: *index,
                replicas: Some(replicas.clone()),
            });
            reassignment
                .topics
                .push(ReassignableTopic { name: name.clone(), partitions: partitions.collect() });
        }
        self.operator.call_any(&reassignment).await?;
        self.operator
            .call_any(&ElectLeadersRequest { topic_partitions: Some(elected), ..Default::default() })
            .await?;
        let metadata = self.operator.metadata().await?;
        let has_moved = operator::partitions(&metadata).all(|(topic, partition)| {
            let replicas = moves.get(topic).and_then(|moved| moved.get(&partition.partition_index));
            replicas.is_none_or(|replicas| replicas[0] == partition.leader_id)
        });
        has_moved.then_some(())
    }
}

fn is_moved(Due { fault, occasion, .. }: &Due, topic: &str, partition: &MetadataResponsePartition) -> bool {
    let index = partition.partition_index;
    if occasion.is_none() && fault.broker.is_some_and(|id| id != partition.leader_id) {
        return false;
    }
    if fault.kind == Kind::MoveCoordinator {
        let (group, id) = match occasion {
            Some(it) => (&it.group, &it.transactional_id),
            None => (&fault.group, &fault.transactional_id),
        };
        return topic == OFFSETS && (group.is_some() || id.is_none())
            || topic == TRANSACTIONS && group.is_none();
    }
    let is_candidate = match occasion.as_ref().filter(|it| !it.partitions.is_empty()) {
        Some(it) => it.partitions.iter().any(|named| named.0 == topic && named.1 == index),
        None => fault.topic.is_some() || !topic.starts_with('_'),
    };
    is_candidate && fault.selects(topic, index)
}

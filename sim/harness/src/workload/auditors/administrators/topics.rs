//! The administrators' requests for topics. The client's context has the topics that its task may use.

use super::super::{Client, REQUEST_MS, Session, call};
use super::appends::Appender;
use super::targets::is_internal;
use crate::workload::{config_admin, reassigner, topic_admin};
use protocol::messages::describe_topic_partitions::{
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponsePartition, RequestedCursor, TopicRequest,
};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use sim_checkers::checkers::admin::Observed;
use sim_checkers::checkers::admin::admin_responses::{ENTRIES, REPLICAS};
use sim_scenario::scenario::transactions::KEPT;
use std::collections::BTreeSet;

const PARTITIONS_MAX: i32 = 7;
/// Attempts to write to an added partition, whose leader may not know of it yet.
const APPEND_ATTEMPTS: u32 = 5;
const RETRY_MS: u64 = 20;
/// The first Metadata version with authorized operations.
const OPERATIONS_FROM: i16 = 8;
/// The last one with those of the cluster.
const CLUSTER_OPERATIONS_TO: i16 = 10;

/// Adds partitions to a topic, and writes to the last one before any group has been assigned it.
pub(super) async fn add_partitions(
    client: &mut Client,
    session: &mut Session,
    appender: &mut Appender,
) -> Option<()> {
    let topic =
        client.stream.pick(&client.context.topics).filter(|it| it.partitions < PARTITIONS_MAX)?.clone();
    let count = PARTITIONS_MAX.min(topic.partitions + client.stream.between(1, 2) as i32);
    topic_admin::grow(client, session, &topic.name, count).await;
    // The read-back of transactions reads only the initial partitions.
    if topic.name.contains(KEPT) {
        return Some(());
    }
    for _ in 0..APPEND_ATTEMPTS {
        if appender.append(client, &topic.name, count - 1, 1).await.is_some() {
            break;
        }
        client.rest_ms(RETRY_MS).await;
    }
    Some(())
}

/// Sends IncrementalAlterConfigs, or AlterConfigs for a topic whose initial configs are known.
pub(super) async fn alter_configs(client: &mut Client, session: &mut Session) -> Option<()> {
    let topic = client.stream.pick(&client.context.topics)?.clone();
    if is_internal(&topic.name) || client.random_flag() {
        return config_admin::tune(client, session).await.then_some(());
    }
    config_admin::replace(client, session, &topic).await
}

/// Moves a leader without a fault: makes another replica the preferred one, and requests an election.
pub(super) async fn elect_leader(client: &mut Client, session: &mut Session) -> Option<()> {
    let spec = client.stream.pick(&client.context.topics)?.clone();
    let metadata = session.refresh(client).await.ok()?;
    let topic = metadata.topics.iter().find(|it| it.name.as_ref() == Some(&spec.name))?;
    let partition = client.stream.pick(&topic.partitions)?;
    let (index, mut replicas) = (partition.partition_index, partition.replica_nodes.clone());
    // During a reassignment, the list has both the old and the new replicas.
    if replicas.len() == spec.replicas as usize && replicas.len() > 1 {
        replicas.rotate_left(1);
        reassigner::reassign(client, session, &spec.name, index, Some(replicas)).await.then_some(())?;
    }
    let request = ElectLeadersRequest {
        topic_partitions: Some(vec![TopicPartitions { topic: spec.name.clone(), partitions: vec![index] }]),
        timeout_ms: client.stream.between(1, REQUEST_MS) as i32,
        ..Default::default()
    };
    let response = call(client, session, 0, &request).await?;
    let topics = response.replica_election_results.iter();
    let found =
        topics.flat_map(|topic| topic.partition_result.iter().map(|it| (&topic.topic, it.partition_id)));
    client.compare(ENTRIES, "the partitions of ElectLeaders", found.collect(), vec![(&spec.name, index)]);
    Some(())
}

/// Some of the topics, sorted by name.
fn random_names(client: &mut Client) -> BTreeSet<String> {
    let topics = client.context.topics.clone();
    client.random_subset(topics.iter()).into_iter().map(|topic| topic.name.clone()).collect()
}

pub(super) async fn metadata(client: &mut Client, session: &mut Session) -> Option<()> {
    let names = random_names(client);
    let topic = |name: &String| MetadataRequestTopic { name: Some(name.clone()), ..Default::default() };
    let request = MetadataRequest {
        topics: Some(names.iter().map(topic).collect()),
        allow_auto_topic_creation: client.random_flag(),
        include_topic_authorized_operations: client.random_flag(),
        include_cluster_authorized_operations: session.version::<MetadataRequest>() <= CLUSTER_OPERATIONS_TO
            && client.random_flag(),
    };
    let response = call(client, session, OPERATIONS_FROM, &request).await?;
    for topic in response.topics.iter().filter(|topic| topic.error_code == 0) {
        let were_requested = request.include_topic_authorized_operations;
        client.verify_operations("Metadata", were_requested, topic.topic_authorized_operations);
    }
    let found = response.topics.into_iter().filter_map(|topic| topic.name).collect();
    client.compare(ENTRIES, "the topics of Metadata", found, names);
    response.brokers.into_iter().for_each(|it| client.report_admin(Observed::Rack(it.node_id, it.rack)));
    Some(())
}

/// Reads all pages of DescribeTopicPartitions. They must have each partition that the broker has listed.
pub(super) async fn describe_partitions(client: &mut Client, session: &mut Session) -> Option<()> {
    let names = Some(random_names(client)).filter(|names| !names.is_empty())?;
    let known = client.context.topics.iter().filter(|topic| names.contains(&topic.name));
    let known =
        BTreeSet::from_iter(known.flat_map(|it| (0..it.partitions).map(|index| (it.name.clone(), index))));
    let limit = client.stream.between(1, known.len() as u64 + 1) as usize;
    let mut request = DescribeTopicPartitionsRequest {
        topics: names.into_iter().map(|name| TopicRequest { name }).collect(),
        response_partition_limit: limit as i32,
        cursor: None,
    };
    client.stream.shuffle(&mut request.topics);
    let mut found = Vec::new();
    while found.len() <= known.len() {
        let response = call(client, session, 0, &request).await?;
        let size: usize = response.topics.iter().map(|topic| topic.partitions.len()).sum();
        client.verify(ENTRIES, size <= limit, || {
            format!("a page has {size} partitions, above the limit {limit}")
        });
        for topic in response.topics {
            let name = topic.name.unwrap_or_default();
            topic.partitions.iter().for_each(|partition| verify_replicas(client, &name, partition));
            let all = topic.partitions.iter().map(|it| (name.clone(), it.partition_index));
            found.extend(all.filter(|it| known.contains(it)));
        }
        let Some(next) = response.next_cursor else { break };
        request.cursor =
            Some(RequestedCursor { topic_name: next.topic_name, partition_index: next.partition_index });
    }
    client.compare(ENTRIES, "the pages of DescribeTopicPartitions", found, Vec::from_iter(known));
    Some(())
}

fn verify_replicas(client: &Client, topic: &str, partition: &DescribeTopicPartitionsResponsePartition) {
    let (replicas, isr) = (BTreeSet::from_iter(&partition.replica_nodes), &partition.isr_nodes);
    let holds = replicas.len() == partition.replica_nodes.len()
        && replicas.iter().all(|id| client.context.ids.contains(id))
        && isr.iter().all(|id| replicas.contains(id))
        && (partition.leader_id < 0 || isr.contains(&partition.leader_id))
        && partition.eligible_leader_replicas.iter().flatten().all(|id| !isr.contains(id));
    client.verify(REPLICAS, holds, || format!("{topic} has the inconsistent partition {partition:?}"));
}

//! The v3 routes for topics, their partitions, offsets and replicas.

use super::clusters::find_broker;
use super::configs::ConfigEntry;
use super::list::{self, Page};
use super::resource::{Cluster, Reply, ok};
use crate::body::RequestBody;
use crate::error::ApiError;
use crate::extract::Query;
use crate::response::{self, JSON};
use crate::rest::admin::{self, CHANGE_TIMEOUT_MS};
use crate::rest::error;
use crate::rest::json::{self, Scalar};
use axum::http::StatusCode;
use axum::http::header::LOCATION;
use axum::response::IntoResponse;
use client::single;
use model::security::AclOperation;
use protocol::ErrorCode;
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::metadata::{MetadataRequest, MetadataResponsePartition, MetadataResponseTopic};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The only value of `offset_type`.
const OFFSET_TYPE: &str = "earliest_and_latest";

#[derive(Deserialize)]
pub(super) struct OffsetQuery {
    offset_type: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct TopicQuery {
    #[serde(default, alias = "includeAuthorizedOperations")]
    include_authorized_operations: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CreateRequest {
    topic_name: String,
    partitions_count: Option<Scalar<i32>>,
    replication_factor: Option<Scalar<i16>>,
    replicas_assignments: Option<BTreeMap<i32, Vec<i32>>>,
    configs: Option<Vec<ConfigEntry>>,
    validate_only: Option<Scalar<bool>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PartitionsRequest {
    partitions_count: Scalar<i32>,
}

pub(super) async fn list(cluster: Cluster, Query(query): Query<TopicQuery>) -> Reply {
    let topics = cluster.admin().await?.topics(query.include_authorized_operations).await?;
    let (topics, url) = (topics.into_iter().filter(|topic| !topic.is_internal), cluster.url(&["topics"]));
    let page = Page::new(topics, |cluster, topic| describe(cluster, &topic));
    list::of(cluster, "KafkaTopic", url, page).await
}

pub(super) async fn get(cluster: Cluster, Query(query): Query<TopicQuery>) -> Reply {
    let request = MetadataRequest {
        include_topic_authorized_operations: query.include_authorized_operations,
        ..single::one_topic(cluster.topic())
    };
    ok(&describe(&cluster, &cluster.admin().await?.described(request).await?.ok_or_else(unknown_topic)?))
}

pub(super) async fn create(cluster: Cluster, body: RequestBody) -> Reply {
    let request: CreateRequest = json::body(&body)?;
    let (name, validate_only) = (request.topic_name, request.validate_only.is_some_and(|flag| flag.0));
    admin::check_topic_name(&name)?;
    let assignments: Vec<_> = (request.replicas_assignments.into_iter().flatten())
        .map(|(partition_index, broker_ids)| CreatableReplicaAssignment { partition_index, broker_ids })
        .collect();
    let config =
        |entry: ConfigEntry| CreatableTopicConfig { name: entry.name, value: entry.value.map(|text| text.0) };
    // An assignment determines both numbers, and the controller rejects a request that also has them.
    let topic = CreatableTopic {
        name: name.clone(),
        num_partitions: request
            .partitions_count
            .filter(|_| assignments.is_empty())
            .map_or(-1, |count| count.0),
        replication_factor: request
            .replication_factor
            .filter(|_| assignments.is_empty())
            .map_or(-1, |count| count.0),
        assignments,
        configs: request.configs.into_iter().flatten().map(config).collect(),
    };
    let mut admin = cluster.admin().await?;
    let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: CHANGE_TIMEOUT_MS, validate_only };
    let created = admin::only(admin.call(&request).await?.topics)?;
    error::check(created.error_code, created.error_message)?;
    if !validate_only {
        // The topic exists even if the principal may not describe it.
        let _ = admin.await_topic(&name, 1, false).await;
    }
    let mut body =
        describe(&cluster, &MetadataResponseTopic { name: Some(name.clone()), ..Default::default() });
    body["partitions_count"] = created.num_partitions.max(0).into();
    body["replication_factor"] = created.replication_factor.max(0).into();
    let status = if validate_only { StatusCode::OK } else { StatusCode::CREATED };
    Ok(([(LOCATION, cluster.url(&["topics", &name]))], response::json(status, JSON, &body)).into_response())
}

pub(super) async fn add_partitions(cluster: Cluster, body: RequestBody) -> Reply {
    let count = json::body::<PartitionsRequest>(&body)?.partitions_count.0;
    let topic = CreatePartitionsTopic { name: cluster.topic().to_owned(), count, assignments: None };
    let request =
        CreatePartitionsRequest { topics: vec![topic], timeout_ms: CHANGE_TIMEOUT_MS, validate_only: false };
    let mut admin = cluster.admin().await?;
    let result = admin::only(admin.call(&request).await?.results)?;
    error::check(result.error_code, result.error_message)?;
    let topic = admin.await_topic(cluster.topic(), count.unsigned_abs() as usize, false).await?;
    ok(&describe(&cluster, &topic.ok_or_else(unknown_topic)?))
}

pub(super) async fn delete(cluster: Cluster) -> Reply {
    let topic = DeleteTopicState { name: Some(cluster.topic().to_owned()), ..Default::default() };
    let request =
        DeleteTopicsRequest { topics: vec![topic], timeout_ms: CHANGE_TIMEOUT_MS, ..Default::default() };
    let result = admin::only(cluster.admin().await?.call(&request).await?.responses)?;
    error::check(result.error_code, result.error_message)?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

pub(super) async fn partitions(cluster: Cluster) -> Reply {
    let topic = find_topic(&cluster).await?;
    let url = cluster.url(&["topics", cluster.topic(), "partitions"]);
    let page = Page::new(topic.partitions, |cluster, partition| describe_partition(cluster, &partition));
    list::of(cluster, "KafkaPartition", url, page).await
}

pub(super) async fn partition(cluster: Cluster) -> Reply {
    ok(&describe_partition(&cluster, &find_partition(&cluster).await?))
}

pub(super) async fn offsets(cluster: Cluster, Query(query): Query<OffsetQuery>) -> Reply {
    if query.offset_type.is_some_and(|given| given != OFFSET_TYPE) {
        return Err(error::bad_request(format!("offset_type must be {OFFSET_TYPE}")));
    }
    let partition = cluster.topic_partition()?;
    admin::partition(&find_topic(&cluster).await?, partition.partition)
        .ok_or_else(error::partition_not_found)?;
    let mut admin = cluster.cluster_admin().await?;
    let ranges = admin.offset_ranges(std::slice::from_ref(&partition)).await.map_err(error::admin)?;
    let range = admin::only(ranges.into_values().collect())?.map_err(error::admin)?;
    let fields = json!({
        "topic_name": partition.topic,
        "partition_id": partition.partition,
        "earliest_offset": range.start,
        "latest_offset": range.end,
    });
    let index = partition.partition.to_string();
    let path = |last: &[&'static str]| [&["topics", cluster.topic(), "partitions", &index], last].concat();
    let mut resource =
        cluster.resource("KafkaPartitionWithOffsets", &path(&["offset_type", OFFSET_TYPE]), fields);
    resource["metadata"]["self"] = cluster.url(&path(&["offset"])).into();
    ok(&resource)
}

pub(super) async fn replicas(cluster: Cluster) -> Reply {
    let partition = find_partition(&cluster).await?;
    let url =
        cluster.url(&["topics", cluster.topic(), "partitions", cluster.parameter("partition"), "replicas"]);
    let page = Page::new(partition.replica_nodes.clone(), move |cluster, broker| {
        describe_replica(cluster, cluster.topic(), &partition, broker)
    });
    list::of(cluster, "KafkaReplica", url, page).await
}

pub(super) async fn replica(cluster: Cluster) -> Reply {
    let (broker, partition) = (cluster.number("broker")?, find_partition(&cluster).await?);
    match partition.replica_nodes.contains(&broker) {
        true => ok(&describe_replica(&cluster, cluster.topic(), &partition, broker)),
        false => Err(error::not_found()),
    }
}

pub(super) async fn broker_replicas(cluster: Cluster) -> Reply {
    let broker = find_broker(&cluster).await?.node_id;
    let topics = cluster.admin().await?.topics(false).await?;
    let replicas = topics.into_iter().flat_map(move |topic| {
        let name = name(&topic).to_owned();
        let hosted = topic.partitions.into_iter().filter(move |at| at.replica_nodes.contains(&broker));
        hosted.map(move |partition| (name.clone(), partition))
    });
    let url = cluster.url(&["brokers", &broker.to_string(), "partition-replicas"]);
    let page = Page::new(replicas, move |cluster, (topic, partition)| {
        describe_replica(cluster, &topic, &partition, broker)
    });
    list::of(cluster, "KafkaReplica", url, page).await
}

fn unknown_topic() -> ApiError {
    error::kafka(ErrorCode::UnknownTopicOrPartition, None)
}

async fn find_topic(cluster: &Cluster) -> Result<MetadataResponseTopic, ApiError> {
    cluster.admin().await?.topic(cluster.topic()).await?.ok_or_else(unknown_topic)
}

async fn find_partition(cluster: &Cluster) -> Result<MetadataResponsePartition, ApiError> {
    let index = cluster.number("partition")?;
    admin::partition(&find_topic(cluster).await?, index).cloned().ok_or_else(error::not_found)
}

fn name(topic: &MetadataResponseTopic) -> &str {
    topic.name.as_deref().unwrap_or_default()
}

fn describe(cluster: &Cluster, topic: &MetadataResponseTopic) -> Value {
    // Each operation has the bit of its ID. If none were requested, only the sign bit is set.
    let is_allowed =
        |operation: &&AclOperation| topic.topic_authorized_operations >> (**operation as i8) & 1 == 1;
    let name = name(topic);
    let fields = json!({
        "topic_name": name,
        "is_internal": topic.is_internal,
        "replication_factor": topic.partitions.first().map_or(0, |partition| partition.replica_nodes.len()),
        "partitions_count": topic.partitions.len(),
        "partitions": cluster.link(&["topics", name, "partitions"]),
        "configs": cluster.link(&["topics", name, "configs"]),
        "partition_reassignments": cluster.link(&["topics", name, "partitions", "-", "reassignment"]),
        "authorized_operations": AclOperation::ALL.iter().filter(is_allowed).map(ToString::to_string).collect::<Value>(),
    });
    cluster.resource("KafkaTopic", &["topics", name], fields)
}

fn describe_partition(cluster: &Cluster, partition: &MetadataResponsePartition) -> Value {
    let (index, leader) = (partition.partition_index.to_string(), partition.leader_id.to_string());
    let path = ["topics", cluster.topic(), "partitions", &index];
    let below = |rest: &[&str]| cluster.link(&[&path[..], rest].concat());
    let fields = json!({
        "topic_name": cluster.topic(),
        "partition_id": partition.partition_index,
        "leader": (partition.leader_id >= 0).then(|| below(&["replicas", &leader])),
        "replicas": below(&["replicas"]),
        "reassignment": below(&["reassignment"]),
    });
    cluster.resource("KafkaPartition", &path, fields)
}

fn describe_replica(
    cluster: &Cluster,
    topic: &str,
    partition: &MetadataResponsePartition,
    broker: i32,
) -> Value {
    let (index, id) = (partition.partition_index.to_string(), broker.to_string());
    let fields = json!({
        "topic_name": topic,
        "partition_id": partition.partition_index,
        "broker_id": broker,
        "is_leader": partition.leader_id == broker,
        "is_in_sync": partition.isr_nodes.contains(&broker),
        "broker": cluster.link(&["brokers", &id]),
    });
    cluster.resource("KafkaReplica", &["topics", topic, "partitions", &index, "replicas", &id], fields)
}

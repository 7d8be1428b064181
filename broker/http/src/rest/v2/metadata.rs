//! The v2 routes that describe brokers, topics and partitions.

use super::ok;
use crate::error::ApiError;
use crate::extract::Path;
use crate::rest::admin::{self, Admin, TOPIC_RESOURCE};
use crate::rest::{error, reader};
use crate::session::Session;
use axum::response::Response;
use client::consumer::{IsolationLevel, Reset, Start};
use model::time::Duration;
use protocol::messages::metadata::MetadataResponsePartition;
use serde_json::{Value, json};

pub(super) async fn brokers(session: Session) -> Result<Response, ApiError> {
    let cluster = Admin::open(&session).await?.cluster().await?;
    ok(&json!({"brokers": cluster.brokers.iter().map(|broker| broker.node_id).collect::<Value>()}))
}

pub(super) async fn topics(session: Session) -> Result<Response, ApiError> {
    let topics = Admin::open(&session).await?.topics(false).await?;
    ok(&topics.into_iter().filter(|topic| !topic.is_internal).filter_map(|topic| topic.name).collect())
}

pub(super) async fn topic(session: Session, Path(name): Path<String>) -> Result<Response, ApiError> {
    let mut admin = Admin::open(&session).await?;
    let topic = admin.topic(&name).await?.ok_or_else(error::topic_not_found)?;
    let configs = admin.configs((TOPIC_RESOURCE, &name), None).await?;
    let configs: Value = configs.into_iter().map(|config| (config.name, config.value)).collect();
    let partitions: Value = topic.partitions.iter().map(describe).collect();
    ok(&json!({"name": name, "configs": configs, "partitions": partitions}))
}

pub(super) async fn partitions(session: Session, Path(name): Path<String>) -> Result<Response, ApiError> {
    let topic = Admin::open(&session).await?.topic(&name).await?.ok_or_else(error::topic_not_found)?;
    ok(&topic.partitions.iter().map(describe).collect())
}

pub(super) async fn partition(
    session: Session,
    Path((name, index)): Path<(String, String)>,
) -> Result<Response, ApiError> {
    ok(&describe(&find(&session, &name, &index).await?))
}

pub(super) async fn offsets(
    session: Session,
    Path((name, index)): Path<(String, String)>,
) -> Result<Response, ApiError> {
    let partitions = [find(&session, &name, &index).await?.partition_index];
    let mut reader = reader::reader(&session, IsolationLevel::ReadUncommitted, Reset::Error, Duration::ZERO);
    let beginning = reader::locate(&session, &mut reader, (&name, &partitions), Start::Earliest).await?;
    let end = reader::locate(&session, &mut reader, (&name, &partitions), Start::Latest).await?;
    ok(&json!({"beginning_offset": beginning[0], "end_offset": end[0]}))
}

async fn find(session: &Session, name: &str, index: &str) -> Result<MetadataResponsePartition, ApiError> {
    let index = admin::path_number(index)?;
    let topic = Admin::open(session).await?.topic(name).await?.ok_or_else(error::topic_not_found)?;
    admin::partition(&topic, index).cloned().ok_or_else(error::partition_not_found)
}

fn describe(partition: &MetadataResponsePartition) -> Value {
    let replica = |broker: &i32| {
        let (leader, in_sync) = (*broker == partition.leader_id, partition.isr_nodes.contains(broker));
        json!({"broker": broker, "leader": leader, "in_sync": in_sync})
    };
    let replicas: Value = partition.replica_nodes.iter().map(replica).collect();
    json!({"partition": partition.partition_index, "leader": partition.leader_id, "replicas": replicas})
}

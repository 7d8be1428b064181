//! The v3 routes that show the reassignments in progress. Confluent's API has none that starts one.

use super::list::{self, Page};
use super::resource::{Cluster, Reply, ok};
use crate::error::ApiError;
use crate::rest::error;
use client::admin::{Reassignment, TopicPartition};
use serde_json::{Value, json};

pub(super) async fn list(cluster: Cluster) -> Reply {
    let (reassignments, url) = (read(&cluster).await?, url(&cluster, "-"));
    list::of(cluster, "KafkaReassignment", url, Page::new(reassignments, describe)).await
}

pub(super) async fn of_topic(cluster: Cluster) -> Reply {
    let (mut reassignments, url) = (read(&cluster).await?, url(&cluster, cluster.topic()));
    reassignments.retain(|reassignment| reassignment.partition.topic == cluster.topic());
    list::of(cluster, "KafkaReassignment", url, Page::new(reassignments, describe)).await
}

pub(super) async fn get(cluster: Cluster) -> Reply {
    let partition = cluster.topic_partition()?;
    let found = read(&cluster).await?.into_iter().find(|reassignment| reassignment.partition == partition);
    ok(&describe(&cluster, found.ok_or_else(error::not_found)?))
}

async fn read(cluster: &Cluster) -> Result<Vec<Reassignment>, ApiError> {
    cluster.cluster_admin().await?.reassignments().await.map_err(error::admin)
}

fn url(cluster: &Cluster, topic: &str) -> String {
    cluster.url(&["topics", topic, "partitions", "-", "reassignment"])
}

fn describe(cluster: &Cluster, reassignment: Reassignment) -> Value {
    let TopicPartition { topic, partition } = &reassignment.partition;
    let index = partition.to_string();
    let fields = json!({
        "topic_name": topic,
        "partition_id": partition,
        "adding_replicas": reassignment.adding,
        "removing_replicas": reassignment.removing,
        "replicas": cluster.link(&["topics", topic, "partitions", &index, "replicas"]),
    });
    cluster.resource("KafkaReassignment", &["topics", topic, "partitions", &index, "reassignment"], fields)
}

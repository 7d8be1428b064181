//! The v3 routes that describe the cluster and its brokers.

use super::list::{self, Page};
use super::resource::{Cluster, Reply, ok};
use crate::error::ApiError;
use crate::rest::error;
use crate::rest::url::BaseUrl;
use protocol::messages::metadata::MetadataResponseBroker;
use serde_json::{Value, json};

pub(super) async fn list(cluster: Cluster) -> Reply {
    let url = BaseUrl::of(&cluster.session).join(&["v3", "clusters"]);
    let page = Page::new([describe(&cluster).await?], |_, resource| resource);
    list::of(cluster, "KafkaCluster", url, page).await
}

pub(super) async fn get(cluster: Cluster) -> Reply {
    ok(&describe(&cluster).await?)
}

pub(super) async fn brokers(cluster: Cluster) -> Reply {
    let brokers = cluster.admin().await?.cluster().await?.brokers;
    let url = cluster.url(&["brokers"]);
    let page = Page::new(brokers, |cluster, broker| describe_broker(cluster, &broker));
    list::of(cluster, "KafkaBroker", url, page).await
}

pub(super) async fn broker(cluster: Cluster) -> Reply {
    ok(&describe_broker(&cluster, &find_broker(&cluster).await?))
}

/// The broker that the path names.
pub(super) async fn find_broker(cluster: &Cluster) -> Result<MetadataResponseBroker, ApiError> {
    let id = cluster.number("broker")?;
    let brokers = cluster.admin().await?.cluster().await?.brokers;
    brokers.into_iter().find(|broker| broker.node_id == id).ok_or_else(error::not_found)
}

async fn describe(cluster: &Cluster) -> Result<Value, ApiError> {
    let controller = cluster.admin().await?.cluster().await?.controller_id;
    let fields = json!({
        "controller": (controller >= 0).then(|| cluster.link(&["brokers", &controller.to_string()])),
        "acls": cluster.link(&["acls"]),
        "brokers": cluster.link(&["brokers"]),
        "broker_configs": cluster.link(&["broker-configs"]),
        "consumer_groups": cluster.link(&["consumer-groups"]),
        "topics": cluster.link(&["topics"]),
        "partition_reassignments": cluster.link(&["topics", "-", "partitions", "-", "reassignment"]),
    });
    Ok(cluster.resource("KafkaCluster", &[], fields))
}

fn describe_broker(cluster: &Cluster, broker: &MetadataResponseBroker) -> Value {
    let id = broker.node_id.to_string();
    let fields = json!({
        "broker_id": broker.node_id,
        "host": broker.host,
        "port": broker.port,
        "rack": broker.rack,
        "configs": cluster.link(&["brokers", &id, "configs"]),
        "partition_replicas": cluster.link(&["brokers", &id, "partition-replicas"]),
    });
    cluster.resource("KafkaBroker", &["brokers", &id], fields)
}

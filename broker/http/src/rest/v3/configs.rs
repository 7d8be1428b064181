//! The v3 routes for the configs of topics and brokers.

use super::clusters::find_broker;
use super::resource::{self, Cluster, Reply, ok};
use crate::body::RequestBody;
use crate::error::ApiError;
use crate::rest::admin::{self, Admin, BROKER_RESOURCE, TOPIC_RESOURCE};
use crate::rest::error;
use crate::rest::json::{self, Scalar};
use axum::http::StatusCode;
use axum::response::IntoResponse;
use client::Endpoint;
use protocol::messages::describe_configs::{DescribeConfigsResourceResult, DescribeConfigsSynonym};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use serde::Deserialize;
use serde_json::{Value, json};

/// The names of Kafka's config sources, by ID.
const SOURCES: [&str; 7] = [
    "UNKNOWN",
    "DYNAMIC_TOPIC_CONFIG",
    "DYNAMIC_BROKER_CONFIG",
    "DYNAMIC_DEFAULT_BROKER_CONFIG",
    "STATIC_BROKER_CONFIG",
    "DEFAULT_CONFIG",
    "DYNAMIC_BROKER_LOGGER_CONFIG",
];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ConfigEntry {
    pub name: String,
    pub value: Option<Scalar<String>>,
    operation: Option<Operation>,
}

/// The discriminants are those of IncrementalAlterConfigs.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum Operation {
    Set = 0,
    Delete = 1,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AlterRequest {
    data: Vec<ConfigEntry>,
    validate_only: Option<Scalar<bool>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SetRequest {
    value: Option<Scalar<String>>,
}

pub(super) async fn list(cluster: Cluster) -> Reply {
    let configs = cluster.admin().await?.configs((TOPIC_RESOURCE, cluster.topic()), None).await?;
    let data = configs.iter().map(|config| describe_topic_config(&cluster, config));
    resource::list("KafkaTopicConfig", cluster.url(&["topics", cluster.topic(), "configs"]), data)
}

pub(super) async fn get(cluster: Cluster) -> Reply {
    ok(&describe_topic_config(&cluster, &find(&cluster).await?))
}

pub(super) async fn set(cluster: Cluster, body: RequestBody) -> Reply {
    let value = json::body::<SetRequest>(&body)?.value;
    let entry = ConfigEntry { name: find(&cluster).await?.name, value, operation: Some(Operation::Set) };
    change(&cluster, vec![entry], false).await
}

pub(super) async fn reset(cluster: Cluster) -> Reply {
    let entry =
        ConfigEntry { name: find(&cluster).await?.name, value: None, operation: Some(Operation::Delete) };
    change(&cluster, vec![entry], false).await
}

pub(super) async fn alter(cluster: Cluster, body: RequestBody) -> Reply {
    let request: AlterRequest = json::body(&body)?;
    change(&cluster, request.data, request.validate_only.is_some_and(|flag| flag.0)).await
}

/// A broker describes only its own configs.
pub(super) async fn of_broker(cluster: Cluster) -> Reply {
    let broker = find_broker(&cluster).await?;
    let id = broker.node_id.to_string();
    let endpoint = Endpoint { host: broker.host, port: broker.port.try_into().map_err(error::retriable)? };
    let configs =
        Admin::open_to(&cluster.session, &endpoint).await?.configs((BROKER_RESOURCE, &id), None).await?;
    let data = configs.iter().map(|config| {
        let mut fields = describe(config);
        fields["broker_id"] = broker.node_id.into();
        cluster.resource("KafkaBrokerConfig", &["brokers", &id, "configs", &config.name], fields)
    });
    resource::list("KafkaBrokerConfig", cluster.url(&["brokers", &id, "configs"]), data)
}

async fn find(cluster: &Cluster) -> Result<DescribeConfigsResourceResult, ApiError> {
    let configs = cluster.admin().await?.configs((TOPIC_RESOURCE, cluster.topic()), None).await?;
    configs.into_iter().find(|config| config.name == cluster.parameter("name")).ok_or_else(error::not_found)
}

async fn change(cluster: &Cluster, entries: Vec<ConfigEntry>, validate_only: bool) -> Reply {
    let config = |entry: ConfigEntry| AlterableConfig {
        name: entry.name,
        config_operation: entry.operation.unwrap_or(Operation::Set) as i8,
        value: entry.value.map(|text| text.0),
    };
    let resource = AlterConfigsResource {
        resource_type: TOPIC_RESOURCE,
        resource_name: cluster.topic().to_owned(),
        configs: entries.into_iter().map(config).collect(),
    };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource], validate_only };
    let result = admin::only(cluster.admin().await?.call(&request).await?.responses)?;
    error::check(result.error_code, result.error_message)?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

fn describe_topic_config(cluster: &Cluster, config: &DescribeConfigsResourceResult) -> Value {
    let mut fields = describe(config);
    fields["topic_name"] = cluster.topic().into();
    cluster.resource("KafkaTopicConfig", &["topics", cluster.topic(), "configs", &config.name], fields)
}

fn describe(config: &DescribeConfigsResourceResult) -> Value {
    let source = |id: i8| usize::try_from(id).ok().and_then(|id| SOURCES.get(id)).unwrap_or(&SOURCES[0]);
    let synonym = |synonym: &DescribeConfigsSynonym| json!({"name": synonym.name, "value": synonym.value, "source": source(synonym.source)});
    json!({
        "name": config.name,
        "value": config.value,
        "is_default": *source(config.config_source) == "DEFAULT_CONFIG",
        "is_read_only": config.read_only,
        "is_sensitive": config.is_sensitive,
        "source": source(config.config_source),
        "synonyms": config.synonyms.iter().map(synonym).collect::<Value>(),
    })
}

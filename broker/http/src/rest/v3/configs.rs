//! The v3 routes for the configs of one topic, of one broker, and for the defaults of all brokers.
//!
//! A broker omits the value of a sensitive config from its response, so no route can reveal one.

use super::clusters::find_broker;
use super::list::{self, Page};
use super::resource::{Cluster, Reply, ok};
use crate::SessionRuntime;
use crate::body::RequestBody;
use crate::error::ApiError;
use crate::rest::admin::{self, Admin, BROKER_RESOURCE, TOPIC_RESOURCE};
use crate::rest::error;
use crate::rest::json::{self, Scalar};
use axum::http::StatusCode;
use axum::response::IntoResponse;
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
pub(super) struct AlterRequest {
    data: Vec<ConfigEntry>,
    validate_only: Option<Scalar<bool>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SetRequest {
    value: Option<Scalar<String>>,
}

/// The resource that has the configs.
pub(super) enum Owner {
    Topic(String),
    Broker(i32),
    /// The dynamic defaults of all brokers, which Confluent calls cluster configs. Only those that are set
    /// are described.
    BrokerDefaults,
}

pub(super) async fn list(cluster: Cluster) -> Reply {
    let owner = Owner::in_path(&cluster).await?;
    let (kind, url) = (owner.kind(), cluster.url(&owner.path(&owner.resource().1)));
    let page = owner.page(&cluster).await?;
    list::of(cluster, kind, url, page).await
}

pub(super) async fn get(cluster: Cluster) -> Reply {
    let owner = Owner::in_path(&cluster).await?;
    ok(&owner.describe(&cluster, &find(&cluster, &owner).await?))
}

pub(super) async fn set(cluster: Cluster, body: RequestBody) -> Reply {
    let value = json::body::<SetRequest>(&body)?.value;
    let owner = Owner::in_path(&cluster).await?;
    let name = match owner {
        Owner::BrokerDefaults => cluster.parameter("name").to_owned(),
        _ => find(&cluster, &owner).await?.name,
    };
    change(&cluster, &owner, vec![ConfigEntry { name, value, operation: Some(Operation::Set) }], false).await
}

pub(super) async fn reset(cluster: Cluster) -> Reply {
    let owner = Owner::in_path(&cluster).await?;
    let name = find(&cluster, &owner).await?.name;
    let entry = ConfigEntry { name, value: None, operation: Some(Operation::Delete) };
    change(&cluster, &owner, vec![entry], false).await
}

/// The controller checks the names. So this route can also add a config with a listener's prefix, which a
/// broker describes only once it is set.
pub(super) async fn alter(cluster: Cluster, body: RequestBody) -> Reply {
    let request: AlterRequest = json::body(&body)?;
    let owner = Owner::in_path(&cluster).await?;
    apply(&cluster, &owner, request).await
}

pub(super) async fn apply(cluster: &Cluster, owner: &Owner, request: AlterRequest) -> Reply {
    change(cluster, owner, request.data, request.validate_only.is_some_and(|flag| flag.0)).await
}

async fn find(cluster: &Cluster, owner: &Owner) -> Result<DescribeConfigsResourceResult, ApiError> {
    let configs = owner.configs(cluster).await?;
    configs.into_iter().find(|config| config.name == cluster.parameter("name")).ok_or_else(error::not_found)
}

async fn change(cluster: &Cluster, owner: &Owner, entries: Vec<ConfigEntry>, validate_only: bool) -> Reply {
    let request = IncrementalAlterConfigsRequest { resources: vec![owner.changes(entries)], validate_only };
    let result = admin::only(owner.admin(cluster).await?.call(&request).await?.responses)?;
    error::check(result.error_code, result.error_message)?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

impl Owner {
    async fn in_path(cluster: &Cluster) -> Result<Owner, ApiError> {
        Ok(if cluster.has_parameter("topic") {
            Owner::Topic(cluster.topic().to_owned())
        } else if cluster.has_parameter("broker") {
            Owner::Broker(find_broker(cluster).await?.node_id)
        } else {
            Owner::BrokerDefaults
        })
    }

    /// Kafka's resource type and name.
    fn resource(&self) -> (i8, String) {
        match self {
            Owner::Topic(name) => (TOPIC_RESOURCE, name.clone()),
            Owner::Broker(id) => (BROKER_RESOURCE, id.to_string()),
            Owner::BrokerDefaults => (BROKER_RESOURCE, String::new()),
        }
    }

    fn kind(&self) -> &'static str {
        match self {
            Owner::Topic(_) => "KafkaTopicConfig",
            Owner::Broker(_) => "KafkaBrokerConfig",
            Owner::BrokerDefaults => "KafkaClusterConfig",
        }
    }

    /// The path of the configs. `name` is that of [`Owner::resource`].
    fn path<'a>(&self, name: &'a str) -> Vec<&'a str> {
        match self {
            Owner::Topic(_) => vec!["topics", name, "configs"],
            Owner::Broker(_) => vec!["brokers", name, "configs"],
            Owner::BrokerDefaults => vec!["broker-configs"],
        }
    }

    /// A broker describes only its own configs, and responds to a change when it has applied it.
    async fn admin(&self, cluster: &Cluster) -> Result<Admin, ApiError> {
        match self {
            Owner::Broker(id) => {
                Admin::open_to(&cluster.session, &SessionRuntime::broker_endpoint(*id)).await
            }
            Owner::Topic(_) | Owner::BrokerDefaults => cluster.admin().await,
        }
    }

    async fn configs(&self, cluster: &Cluster) -> Result<Vec<DescribeConfigsResourceResult>, ApiError> {
        let (resource_type, name) = self.resource();
        self.admin(cluster).await?.configs((resource_type, &name), None).await
    }

    /// All configs, as a page of a list.
    pub async fn page(self, cluster: &Cluster) -> Result<Page, ApiError> {
        let configs = self.configs(cluster).await?;
        Ok(Page::new(configs, move |cluster, config| self.describe(cluster, &config)))
    }

    pub fn changes(&self, entries: Vec<ConfigEntry>) -> AlterConfigsResource {
        let config = |entry: ConfigEntry| AlterableConfig {
            name: entry.name,
            config_operation: entry.operation.unwrap_or(Operation::Set) as i8,
            value: entry.value.map(|text| text.0),
        };
        let (resource_type, resource_name) = self.resource();
        AlterConfigsResource {
            resource_type,
            resource_name,
            configs: entries.into_iter().map(config).collect(),
        }
    }

    pub fn describe(&self, cluster: &Cluster, config: &DescribeConfigsResourceResult) -> Value {
        let (mut fields, name) = (describe(config), self.resource().1);
        match self {
            Owner::Topic(name) => fields["topic_name"] = name.as_str().into(),
            Owner::Broker(id) => fields["broker_id"] = (*id).into(),
            Owner::BrokerDefaults => fields["config_type"] = "BROKER".into(),
        }
        let mut path = self.path(&name);
        path.push(&config.name);
        cluster.resource(self.kind(), &path, fields)
    }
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

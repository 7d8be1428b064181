//! Describes and changes the configs of topics, brokers, loggers and groups.

use super::routing::KEYS_PER_REQUEST;
use super::{Admin, AdminError, TOPIC_RESOURCE, check};
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use protocol::Request;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};
use std::collections::BTreeMap;
use std::fmt;

/// Something that has configs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConfigResource {
    /// A topic.
    Topic(String),
    /// One broker.
    Broker(i32),
    /// The dynamic defaults of all brokers.
    BrokerDefaults,
    /// The log levels of one broker.
    BrokerLoggers(i32),
    /// A group.
    Group(String),
    /// A client metrics subscription.
    Subscription(String),
}

impl ConfigResource {
    /// Kafka's resource type and name.
    pub(super) fn on_wire(&self) -> (i8, String) {
        match self {
            ConfigResource::Topic(name) => (TOPIC_RESOURCE, name.clone()),
            ConfigResource::Broker(id) => (4, id.to_string()),
            ConfigResource::BrokerDefaults => (4, String::new()),
            ConfigResource::BrokerLoggers(id) => (8, id.to_string()),
            ConfigResource::Group(name) => (32, name.clone()),
            ConfigResource::Subscription(name) => (16, name.clone()),
        }
    }

    /// The only broker that accepts requests for this resource, if there is one.
    fn broker(&self) -> Option<i32> {
        match self {
            ConfigResource::Broker(id) | ConfigResource::BrokerLoggers(id) => Some(*id),
            _ => None,
        }
    }
}

impl fmt::Display for ConfigResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConfigResource::Topic(name) => write!(f, "topic {name}"),
            ConfigResource::Broker(id) => write!(f, "broker {id}"),
            ConfigResource::BrokerDefaults => f.write_str("the broker defaults"),
            ConfigResource::BrokerLoggers(id) => write!(f, "the loggers of broker {id}"),
            ConfigResource::Group(name) => write!(f, "group {name}"),
            ConfigResource::Subscription(name) => write!(f, "subscription {name}"),
        }
    }
}

/// The origin of a config's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigSource {
    /// It is set on the topic.
    Topic,
    /// It is set dynamically on the broker.
    Broker,
    /// It is set dynamically for all brokers.
    BrokerDefaults,
    /// It is in the broker's startup settings.
    Static,
    /// It is the built-in default.
    Default,
    /// It is a log level.
    BrokerLogger,
    /// It is set on the group.
    Group,
    /// It is set on the client metrics subscription.
    Subscription,
    /// The broker reported a source that this client does not know.
    Unknown,
}

impl ConfigSource {
    fn from_wire(source: i8) -> ConfigSource {
        match source {
            1 => ConfigSource::Topic,
            2 => ConfigSource::Broker,
            3 => ConfigSource::BrokerDefaults,
            4 => ConfigSource::Static,
            5 => ConfigSource::Default,
            6 => ConfigSource::BrokerLogger,
            7 => ConfigSource::Subscription,
            8 => ConfigSource::Group,
            _ => ConfigSource::Unknown,
        }
    }

    /// A short name in lower case, for output.
    pub fn name(self) -> &'static str {
        match self {
            ConfigSource::Topic => "topic",
            ConfigSource::Broker => "broker",
            ConfigSource::BrokerDefaults => "broker-defaults",
            ConfigSource::Static => "static",
            ConfigSource::Default => "default",
            ConfigSource::BrokerLogger => "logger",
            ConfigSource::Group => "group",
            ConfigSource::Subscription => "subscription",
            ConfigSource::Unknown => "unknown",
        }
    }
}

/// A config and its current value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigEntry {
    /// The config's name.
    pub name: String,
    /// The value, or `None` if it is unset or sensitive.
    pub value: Option<String>,
    /// The value of the next lower source, in this config's unit.
    pub inherited: Option<String>,
    /// The origin of the value.
    pub source: ConfigSource,
    /// Whether a change needs a restart.
    pub is_read_only: bool,
    /// Whether the broker hides the value.
    pub is_sensitive: bool,
    /// The broker's description of the config.
    pub documentation: Option<String>,
}

impl ConfigEntry {
    /// Whether the value is set on `resource` itself, so that deleting the config there changes it.
    pub fn is_set_on(&self, resource: &ConfigResource) -> bool {
        self.source
            == match resource {
                ConfigResource::Topic(_) => ConfigSource::Topic,
                ConfigResource::Broker(_) => ConfigSource::Broker,
                ConfigResource::BrokerDefaults => ConfigSource::BrokerDefaults,
                ConfigResource::BrokerLoggers(_) => ConfigSource::BrokerLogger,
                ConfigResource::Group(_) => ConfigSource::Group,
                ConfigResource::Subscription(_) => ConfigSource::Subscription,
            }
    }
}

/// A change of one config. Its fields are the config's name and a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConfigChange {
    /// Sets the value.
    Set(String, String),
    /// Returns to the inherited value.
    Delete(String),
    /// Adds items to a list.
    Append(String, String),
    /// Removes items from a list.
    Subtract(String, String),
}

impl ConfigChange {
    /// The config's name.
    pub fn name(&self) -> &str {
        use ConfigChange::{Append, Delete, Set, Subtract};
        let (Set(name, _) | Delete(name) | Append(name, _) | Subtract(name, _)) = self;
        name
    }

    fn on_wire(&self) -> AlterableConfig {
        let (config_operation, name, value) = match self {
            ConfigChange::Set(name, value) => (0, name, Some(value)),
            ConfigChange::Delete(name) => (1, name, None),
            ConfigChange::Append(name, value) => (2, name, Some(value)),
            ConfigChange::Subtract(name, value) => (3, name, Some(value)),
        };
        AlterableConfig { name: name.clone(), config_operation, value: value.cloned() }
    }
}

impl Admin {
    /// All configs of a resource, sorted by name.
    pub fn describe_configs<'a>(
        &'a mut self,
        resource: &'a ConfigResource,
    ) -> BoxFuture<'a, Result<Vec<ConfigEntry>, AdminError>> {
        Box::pin(async move {
            let (resource_type, resource_name) = resource.on_wire();
            let request = DescribeConfigsRequest {
                resources: vec![DescribeConfigsResource {
                    resource_type,
                    resource_name,
                    configuration_keys: None,
                }],
                include_synonyms: true,
                include_documentation: true,
            };
            let response = match resource.broker() {
                Some(broker) => self.call_broker(broker, request).await?,
                None => self.call(&request).await?,
            };
            let result = response.results.into_iter().next().ok_or_else(AdminError::omitted)?;
            check(result.error_code, result.error_message)?;
            let entries = result.configs.into_iter().map(|config| ConfigEntry {
                inherited: inherited(&config),
                name: config.name,
                value: config.value,
                source: ConfigSource::from_wire(config.config_source),
                is_read_only: config.read_only,
                is_sensitive: config.is_sensitive,
                documentation: config.documentation,
            });
            let mut entries: Vec<ConfigEntry> = entries.collect();
            entries.sort_unstable_by(|a, b| a.name.cmp(&b.name));
            Ok(entries)
        })
    }

    /// The values of a few configs for many topics, by topic and key. A topic that the broker does not
    /// describe is left out.
    pub async fn topic_config_values(
        &mut self,
        topics: &[String],
        keys: &[&str],
    ) -> Result<BTreeMap<String, BTreeMap<String, String>>, AdminError> {
        let keys = keys.iter().map(ToString::to_string).collect();
        self.many_topic_configs(topics, Some(keys), |_| true).await
    }

    /// The configs that are set on each topic itself, by topic and key. A topic that the broker does not
    /// describe is left out.
    pub async fn topic_overrides(
        &mut self,
        topics: &[String],
    ) -> Result<BTreeMap<String, BTreeMap<String, String>>, AdminError> {
        self.many_topic_configs(topics, None, |source| source == ConfigSource::Topic).await
    }

    async fn many_topic_configs(
        &mut self,
        topics: &[String],
        keys: Option<Vec<String>>,
        is_wanted: fn(ConfigSource) -> bool,
    ) -> Result<BTreeMap<String, BTreeMap<String, String>>, AdminError> {
        let mut values = BTreeMap::new();
        for batch in topics.chunks(KEYS_PER_REQUEST) {
            let resource = |name: &String| DescribeConfigsResource {
                resource_type: TOPIC_RESOURCE,
                resource_name: name.clone(),
                configuration_keys: keys.clone(),
            };
            let resources = batch.iter().map(resource).collect();
            let response = self.call(&DescribeConfigsRequest { resources, ..Default::default() }).await?;
            for topic in response.results.into_iter().filter(|topic| topic.error_code == 0) {
                let wanted = topic
                    .configs
                    .into_iter()
                    .filter(|config| is_wanted(ConfigSource::from_wire(config.config_source)));
                values.insert(
                    topic.resource_name,
                    wanted.filter_map(|config| Some((config.name, config.value?))).collect_by_insert(),
                );
            }
        }
        Ok(values)
    }

    /// Applies all changes to a resource, or none. With `validate_only`, the broker only checks them.
    pub fn alter_configs<'a>(
        &'a mut self,
        resource: &'a ConfigResource,
        changes: &'a [ConfigChange],
        validate_only: bool,
    ) -> BoxFuture<'a, Result<(), AdminError>> {
        Box::pin(async move {
            let request =
                IncrementalAlterConfigsRequest { resources: vec![altered(resource, changes)], validate_only };
            let Some(broker) = resource.broker() else {
                return check_altered(self.call_controller(&request, first_error_code).await?.0);
            };
            let mut retries = self.retries();
            loop {
                match check_altered(self.call_broker(broker, request.clone()).await?) {
                    Err(error) if error.is_not_controller() && retries.wait_for_next(&self.runtime).await => {
                    }
                    result => return result,
                }
            }
        })
    }

    /// Changes the configs of many resources in batches, through the connected broker. It stops at the first
    /// error.
    pub(super) async fn alter_through_controller(
        &mut self,
        changes: &[(ConfigResource, Vec<ConfigChange>)],
    ) -> Result<(), AdminError> {
        for batch in changes.chunks(KEYS_PER_REQUEST) {
            let resources = batch.iter().map(|(resource, changes)| altered(resource, changes)).collect();
            let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
            check_altered(self.call_controller(&request, first_error_code).await?.0)?;
        }
        Ok(())
    }

    async fn call_broker<Q: Request>(&mut self, broker: i32, request: Q) -> Result<Q::Response, AdminError> {
        self.call_brokers(vec![(broker, request)]).await.pop().expect("each request has a result")
    }
}

/// A broker may set a topic's `retention.ms` as `log.retention.hours`.
fn inherited(config: &DescribeConfigsResourceResult) -> Option<String> {
    let lower = config.synonyms.get(1)?;
    if lower.name == config.name { lower.value.clone() } else { in_ms(&lower.name, lower.value.as_ref()?) }
}

/// The value of a config in hours or minutes as milliseconds, and any other value as it is.
pub(super) fn in_ms(name: &str, value: &str) -> Option<String> {
    let factor: i64 = match name.rsplit('.').next()? {
        "hours" => 3_600_000,
        "minutes" => 60_000,
        _ => return Some(value.to_owned()),
    };
    Some(value.parse::<i64>().ok()?.saturating_mul(factor).to_string())
}

fn altered(resource: &ConfigResource, changes: &[ConfigChange]) -> AlterConfigsResource {
    let (resource_type, resource_name) = resource.on_wire();
    let configs = changes.iter().map(ConfigChange::on_wire).collect();
    AlterConfigsResource { resource_type, resource_name, configs }
}

fn first_error_code(response: &IncrementalAlterConfigsResponse) -> i16 {
    response.responses.iter().map(|result| result.error_code).find(|code| *code != 0).unwrap_or(0)
}

fn check_altered(response: IncrementalAlterConfigsResponse) -> Result<(), AdminError> {
    if response.responses.is_empty() {
        return Err(AdminError::omitted());
    }
    response.responses.into_iter().try_for_each(|result| check(result.error_code, result.error_message))
}

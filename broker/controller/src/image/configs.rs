//! Config overrides in the metadata log, and the effective configs that they produce.

use super::topic::Topic;
use crate::decision::{ApiError, Reason};
use crate::image::ClusterImage;
use model::BrokerId;
use model::config::{Layers, Overrides, Scope, TopicConfig};
use std::sync::Arc;

/// The type of a config resource (Kafka's `ConfigResource.Type`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ResourceKind {
    /// A topic, by name.
    Topic,
    /// One broker, named by its decimal ID, or all brokers, with an empty name.
    Broker,
    /// A client metrics subscription (KIP-714).
    ClientMetrics,
    /// A group (KIP-848).
    Group,
}

/// A resource that can have configs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConfigResource {
    /// The resource type.
    pub kind: ResourceKind,
    /// The resource name, which is unique within the type.
    pub name: Arc<str>,
}

impl ResourceKind {
    /// The type's code in requests and in ConfigRecord.
    pub fn code(self) -> i8 {
        match self {
            ResourceKind::Topic => 2,
            ResourceKind::Broker => 4,
            ResourceKind::ClientMetrics => 16,
            ResourceKind::Group => 32,
        }
    }

    /// The type with this code, or `None` for a code that records cannot contain.
    pub fn from_code(code: i8) -> Option<ResourceKind> {
        match code {
            2 => Some(ResourceKind::Topic),
            4 => Some(ResourceKind::Broker),
            16 => Some(ResourceKind::ClientMetrics),
            32 => Some(ResourceKind::Group),
            _ => None,
        }
    }
}

impl ResourceKind {
    /// The table that defines the configs of this type.
    pub fn scope(self) -> Scope {
        match self {
            ResourceKind::Topic => Scope::Topic,
            ResourceKind::Broker => Scope::Broker,
            ResourceKind::ClientMetrics => Scope::ClientMetrics,
            ResourceKind::Group => Scope::Group,
        }
    }
}

impl ConfigResource {
    /// A topic.
    pub fn topic(name: &str) -> ConfigResource {
        ConfigResource { kind: ResourceKind::Topic, name: Arc::from(name) }
    }

    /// A group.
    pub fn group(id: &str) -> ConfigResource {
        ConfigResource { kind: ResourceKind::Group, name: Arc::from(id) }
    }

    /// One broker.
    pub fn broker(id: BrokerId) -> ConfigResource {
        ConfigResource { kind: ResourceKind::Broker, name: Arc::from(id.to_string()) }
    }

    /// All brokers.
    pub fn cluster() -> ConfigResource {
        ConfigResource { kind: ResourceKind::Broker, name: Arc::from("") }
    }
}

static NONE: Overrides = Overrides::new();

impl ClusterImage {
    /// All resources that have overrides, sorted by type and name.
    pub fn configured(&self) -> impl Iterator<Item = &ConfigResource> {
        self.configs.keys()
    }

    /// The overrides set on a resource; empty when there are none.
    pub fn overrides(&self, resource: &ConfigResource) -> &Overrides {
        self.configs.get(resource).map_or(&NONE, |configs| configs)
    }

    /// The overrides set on a topic.
    pub fn overrides_of(&self, topic: &Topic) -> &Overrides {
        self.overrides(&ConfigResource { kind: ResourceKind::Topic, name: topic.name.clone() })
    }

    /// The config layers of a topic on `node`: the dynamic configs, then `fixed` from its config file
    /// (`BrokerSettings::given`).
    pub fn layers<'a>(&'a self, topic: &str, node: BrokerId, fixed: &'a Overrides) -> Layers<'a> {
        self.layers_of(&ConfigResource::topic(topic), node, fixed)
    }

    /// The config layers of a group or a client metrics subscription.
    pub fn layers_of<'a>(
        &'a self,
        resource: &ConfigResource,
        node: BrokerId,
        fixed: &'a Overrides,
    ) -> Layers<'a> {
        Layers { own: self.overrides(resource), ..self.layers_below(node, fixed) }
    }

    /// The config layers of a broker, which lie below a topic's own overrides.
    pub fn layers_below<'a>(&'a self, node: BrokerId, fixed: &'a Overrides) -> Layers<'a> {
        let broker = self.overrides(&ConfigResource::broker(node));
        Layers { own: &NONE, broker, cluster: self.overrides(&ConfigResource::cluster()), fixed }
    }

    /// The effective, typed configs of a topic.
    pub fn topic_config(&self, topic: &str, node: BrokerId, fixed: &Overrides) -> TopicConfig {
        TopicConfig::in_force(&self.layers(topic, node, fixed))
    }
}

/// Validates and returns the overrides of a new topic. `layers` are the broker's layers.
pub(crate) fn overrides_of_new_topic(
    configs: &[(String, Option<String>)],
    layers: Layers<'_>,
) -> Result<Overrides, ApiError> {
    let unset: Vec<&str> =
        configs.iter().filter(|(_, value)| value.is_none()).map(|(name, _)| name.as_str()).collect();
    if !unset.is_empty() {
        let message = format!("Null value not supported for topic configs: {}", unset.join(","));
        return Err(ApiError::new(Reason::InvalidConfig, message));
    }
    let set = |(name, value): &(String, Option<String>)| {
        Some((Arc::from(name.as_str()), Arc::from(value.as_deref()?)))
    };
    let overrides: Overrides = configs.iter().filter_map(set).collect();
    check_sizes(&overrides)?;
    TopicConfig::validate(&overrides, layers)
        .map_err(|error| ApiError::new(Reason::InvalidConfig, error.to_string()))?;
    Ok(overrides)
}

/// Checks that all values are short enough to be stored.
pub(crate) fn check_sizes(overrides: &Overrides) -> Result<(), ApiError> {
    if overrides.values().all(|value| value.len() <= VALUE_BYTES_MAX) {
        return Ok(());
    }
    let message = format!(
        "The configuration value cannot be added because it exceeds the maximum value size of \
         {VALUE_BYTES_MAX} bytes."
    );
    Err(ApiError::new(Reason::InvalidConfig, message))
}

/// Maximum size of a stored config value, in bytes.
const VALUE_BYTES_MAX: usize = i16::MAX as usize;

//! Protects the topics in which the cluster keeps its own state. Apache Kafka lets a client delete them.
//!
//! While the cluster [depends](dependency) on such a topic, no request deletes it, adds partitions to it,
//! deletes its records or changes its cleanup. The brokers [keep its records](keep_records) whatever its
//! configs say, because another controller or a broker default may have changed those.

use crate::ConfigResource;
use crate::decision::{ApiError, Reason};
use crate::image::ClusterImage;
use crate::settings::Settings;
use model::config::{Cleanup, Layers, Overrides, TieredTopic, TopicConfig};
use model::{BrokerId, INTERNAL_TOPICS, REMOTE_LOG_METADATA_TOPIC};

const SCHEMAS_TOPIC: &str = "_schemas";
const SHARE_STATE_TOPIC: &str = "__share_group_state";
const REGISTRY_ENABLE: &str = "tidemark.schema.registry.enable";
const DELETION_ENABLE: &str = "tidemark.delete.internal.topics.enable";
const COMPACT: Cleanup = Cleanup { compact: true, delete: false };

/// The records of its own topic that the cluster needs.
#[derive(Clone, Copy)]
enum Needed {
    LastOfEachKey,
    /// All that the topic's owner has not deleted itself.
    All,
}

impl Needed {
    /// `None` for a topic of the users. `fixed` has the node's static configs.
    fn of(name: &str, fixed: &Overrides) -> Option<Needed> {
        match name {
            SHARE_STATE_TOPIC | REMOTE_LOG_METADATA_TOPIC => Some(Needed::All),
            SCHEMAS_TOPIC => is_on(fixed, REGISTRY_ENABLE).then_some(Needed::LastOfEachKey),
            _ => INTERNAL_TOPICS.contains(&name).then_some(Needed::LastOfEachKey),
        }
    }

    /// The topic configs with which any broker keeps these records.
    fn configs(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Needed::LastOfEachKey => &[("cleanup.policy", "compact")],
            Needed::All => &[("cleanup.policy", "delete"), ("retention.bytes", "-1"), ("retention.ms", "-1")],
        }
    }
}

fn is_on(fixed: &Overrides, setting: &str) -> bool {
    Layers::fixed(fixed, &Overrides::new()).broker_value(setting).expect("a default").bool()
}

/// Why the cluster depends on a topic, if it does. `fixed` has the static configs of `node`.
pub fn dependency(image: &ClusterImage, name: &str, node: BrokerId, fixed: &Overrides) -> Option<String> {
    Needed::of(name, fixed)?;
    let topic = image.topic_named(name)?;
    match name {
        REMOTE_LOG_METADATA_TOPIC => {
            let tiered = image.topics().find(|other| {
                let value = image.overrides(&ConfigResource::topic(&other.name)).get(TieredTopic::ENABLE);
                other.id != topic.id && value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
            })?;
            Some(format!("it lists the remote segments of the tiered topic {}", tiered.name))
        }
        // The registry does not use a topic of another shape, which the operator may have to replace.
        SCHEMAS_TOPIC => (topic.partitions.len() == 1
            && image.topic_config(name, node, fixed).cleanup == COMPACT)
            .then(|| {
                format!(
                    "it stores the schemas of the built-in registry, which {REGISTRY_ENABLE}=false turns off"
                )
            }),
        _ => Some("it stores the state of the coordinators of groups or transactions".to_owned()),
    }
}

/// Changes the configs that the logs of a topic obey, so that they keep the records that the cluster needs.
pub fn keep_records(name: &str, fixed: &Overrides, config: &mut TopicConfig) {
    match Needed::of(name, fixed) {
        None => {}
        Some(Needed::LastOfEachKey) => config.cleanup = COMPACT,
        Some(Needed::All) => {
            config.cleanup = Cleanup { compact: false, delete: true };
            (config.retention_ms, config.retention_bytes) = (None, None);
        }
    }
}

/// What a request does to a topic.
#[derive(Clone, Copy)]
pub enum Change<'a> {
    /// Deletes it.
    Delete,
    /// Raises its number of partitions.
    AddPartitions,
    /// Gives it these overrides.
    Configure(&'a Overrides),
}

/// Rejects a change that would lose state of the cluster, or hide it in another partition.
pub fn check(
    image: &ClusterImage,
    name: &str,
    change: Change<'_>,
    settings: &Settings,
) -> Result<(), ApiError> {
    let Some(why) = dependency(image, name, settings.node, &settings.fixed) else { return Ok(()) };
    let (reason, message) = match change {
        Change::Delete if is_on(&settings.fixed, DELETION_ENABLE) => return Ok(()),
        Change::Delete => (
            Reason::InvalidRequest,
            format!("Cannot delete {name}: {why}. Controllers with {DELETION_ENABLE}=true allow it."),
        ),
        Change::AddPartitions => {
            (Reason::InvalidPartitions, format!("Cannot add partitions to {name}: {why}."))
        }
        Change::Configure(after) => {
            let before = image.overrides(&ConfigResource::topic(name));
            let required = Needed::of(name, &settings.fixed).map_or(&[][..], Needed::configs);
            let broken = required.iter().find(|(config, value)| {
                let set = after.get(*config);
                set != before.get(*config) && set.is_none_or(|set| set.trim() != *value)
            });
            let Some((config, value)) = broken else { return Ok(()) };
            (Reason::InvalidConfig, format!("The topic {name} must keep {config}={value}: {why}."))
        }
    };
    Err(ApiError::new(reason, message))
}

#[cfg(test)]
#[path = "protection_test.rs"]
mod tests;

//! IncrementalAlterConfigs (key 44) and AlterConfigs (key 33): dynamic config changes (KIP-226, KIP-339).
//!
//! Each topic, broker, group or subscription is validated and applied atomically, and only changed values
//! produce records. The controller validates broker configs, whichever broker received the request. Kafka
//! leaves that to the target broker, which must receive the request itself.
//!
//! **Two configs affect leader election** (KIP-966). After `min.insync.replicas` is lowered, a leader may
//! commit without the replicas in the ELR, so they are removed from it *before* the config record. When
//! `unclean.leader.election.enable` is set, leaderless partitions elect a leader after the config record.
//! Every prefix of the records is therefore safe. `min.insync.replicas` must be the same on all brokers, or
//! the controller could not compute the ELR.

use crate::brokers::directories;
use crate::decision::{ApiError, Decision, RECORDS_MAX, Reason};
use crate::features;
use crate::image::ClusterImage;
use crate::image::config_copies::config_records;
use crate::image::configs::{ConfigResource, ResourceKind, check_sizes};
use crate::partitions::election;
use crate::partitions::election::Event;
use crate::settings::Settings;
use crate::topics::protection::{self, Change};
use crate::topics::topic_name::check_topic_name;
use model::config::{
    self, BrokerSettings, CleanerSettings, ConfigError, ConnectionLimits, DeadLetterConfig, Kind, Layers,
    Lookup, Overrides, Scope, TopicConfig, lookup,
};
use model::{BrokerId, PartitionIndex, PartitionKey, TopicId};
use records::metadata::{MetadataRecord, PartitionChangeRecord};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(crate) const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";
const UNCLEAN_ELECTION: &str = "unclean.leader.election.enable";

/// An AlterConfigs or IncrementalAlterConfigs request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlterConfigs {
    /// The resources to alter, in request order.
    pub resources: Vec<AlteredResource>,
    /// Whether configs that the request omits are deleted, as in AlterConfigs.
    pub replaces: bool,
    /// Whether to validate the request without applying it.
    pub validate_only: bool,
}

/// The changes to one config resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlteredResource {
    /// The resource type, as [`ResourceKind::code`] numbers it.
    pub kind: i8,
    /// The resource name.
    pub name: String,
    /// The changes to its configs.
    pub configs: Vec<AlteredConfig>,
}

/// The change to one config.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlteredConfig {
    /// The config name.
    pub name: String,
    /// The operation: 0 is SET, 1 is DELETE, 2 is APPEND and 3 is SUBTRACT.
    pub operation: i8,
    /// The value, or the list items to append or subtract.
    pub value: Option<String>,
}

impl AlteredConfig {
    /// The [`AlteredConfig::operation`] that sets the value.
    pub const SET: i8 = 0;
    const DELETE: i8 = 1;
    const APPEND: i8 = 2;
    const SUBTRACT: i8 = 3;

    /// The value of a broker's config after this change to its `current` configs. `None` if that leaves it
    /// unset, or if the change is invalid.
    pub fn broker_value_after(&self, current: &Overrides) -> Option<Arc<str>> {
        let mut configs = current.clone();
        apply(self, Scope::Broker, &mut configs).ok()?;
        configs.remove(self.name.as_str())
    }
}

/// Handles a request. The results are in request order.
pub(crate) fn alter_configs(
    image: &ClusterImage,
    request: &AlterConfigs,
    settings: &Settings,
) -> Decision<Vec<Result<(), ApiError>>> {
    let mut occurrences: BTreeMap<(i8, &str), usize> = BTreeMap::new();
    for resource in &request.resources {
        *occurrences.entry((resource.kind, &resource.name)).or_default() += 1;
    }
    let mut records = Vec::new();
    let mut decide = |requested: &AlteredResource| {
        if occurrences[&(requested.kind, requested.name.as_str())] > 1 {
            return invalid("Each resource must appear at most once.");
        }
        records.extend(alter(image, requested, request.replaces, settings)?);
        Ok(())
    };
    let outcomes = request.resources.iter().map(&mut decide).collect();
    if request.validate_only {
        return Decision::nothing(outcomes);
    }
    let records = with_partition_changes(image, records, settings);
    match records.len() {
        0..=RECORDS_MAX => Decision::atomic(records, outcomes),
        _ => Decision::prefixes(records, outcomes),
    }
}

/// The dead-letter topic that gets more from a group after these changes: a new one, or one that begins to
/// get copies of the records.
pub(crate) fn new_dead_letter_topic(
    image: &ClusterImage,
    requested: &AlteredResource,
    replaces: bool,
    settings: &Settings,
) -> Option<String> {
    if requested.kind != ResourceKind::Group.code() {
        return None;
    }
    let layers = image.layers_of(&ConfigResource::group(&requested.name), settings.node, &settings.fixed);
    let mut own = if replaces { Overrides::new() } else { layers.own.clone() };
    for config in &requested.configs {
        apply(config, Scope::Group, &mut own).ok()?;
    }
    let before = DeadLetterConfig::resolve(&layers);
    let after = DeadLetterConfig::resolve(&Layers { own: &own, ..layers })?;
    let is_covered =
        before.is_some_and(|it| it.topic == after.topic && (it.copies_records || !after.copies_records));
    (!is_covered).then_some(after.topic)
}

/// Validates the changes to one resource and returns their records.
fn alter(
    image: &ClusterImage,
    requested: &AlteredResource,
    replaces: bool,
    settings: &Settings,
) -> Result<Vec<MetadataRecord>, ApiError> {
    let names: BTreeSet<&str> = requested.configs.iter().map(|config| config.name.as_str()).collect();
    if names.len() < requested.configs.len() {
        return invalid("Error due to duplicate config keys");
    }
    let missing_value =
        |config: &&AlteredConfig| config.value.is_none() && config.operation != AlteredConfig::DELETE;
    let missing_value: Vec<&str> =
        requested.configs.iter().filter(missing_value).map(|config| &*config.name).collect();
    if !missing_value.is_empty() {
        return invalid(format!("Null value not supported for : {}", missing_value.join(", ")));
    }
    let Some(kind) = ResourceKind::from_code(requested.kind) else {
        return invalid(format!("Unknown resource type {}", requested.kind));
    };
    // For a broker, Kafka checks the node id, then all operations, and only then any name or value.
    if kind == ResourceKind::Broker {
        node_id(&requested.name)?;
    }
    let is_unknown = |operation: &i8| !(AlteredConfig::SET..=AlteredConfig::SUBTRACT).contains(operation);
    if kind == ResourceKind::Broker
        && let Some(operation) = requested.configs.iter().map(|config| config.operation).find(is_unknown)
    {
        return invalid(format!("Unknown operations type {operation}"));
    }
    let resource = ConfigResource { kind, name: Arc::from(requested.name.as_str()) };
    let before = image.overrides(&resource);
    let mut after = if replaces { Overrides::new() } else { before.clone() };
    for config in &requested.configs {
        apply(config, kind.scope(), &mut after)?;
    }
    check_sizes(&after)?;
    match kind {
        ResourceKind::Topic => check_topic(image, &resource.name, &after, settings)?,
        ResourceKind::Broker => {
            check_assignment_intervals(before, &after, settings)?;
            check_broker(image, &resource.name, &names, before, &after)?;
            check_defaults(image, resource.name.is_empty(), before, &after, settings)?;
        }
        ResourceKind::Group if resource.name.is_empty() => {
            return invalid("Default group resources are not allowed.");
        }
        ResourceKind::Group => {
            let below = image.layers_below(settings.node, &settings.fixed);
            Layers { own: &after, ..below }.check_group().map_err(misconfigured)?
        }
        ResourceKind::ClientMetrics if resource.name.is_empty() => {
            return invalid("Subscription name can't be empty");
        }
        ResourceKind::ClientMetrics => {
            // As in Kafka, an unknown name or an out-of-range number is INVALID_REQUEST.
            let is_request_error = |error: &ConfigError| match error {
                ConfigError::Unknown { .. } => true,
                ConfigError::Invalid { value, .. } => value.parse::<i32>().is_ok(),
                ConfigError::Conflict(_) => false,
            };
            config::check_own(kind.scope(), &after).map_err(|error| match is_request_error(&error) {
                true => ApiError::new(Reason::InvalidRequest, error.to_string()),
                false => misconfigured(error),
            })?;
        }
    }
    Ok(differences(image, &resource, &after))
}

/// Applies one operation to `configs`.
fn apply(config: &AlteredConfig, scope: Scope, configs: &mut Overrides) -> Result<(), ApiError> {
    let AlteredConfig { name, operation, value } = config;
    let value = value.as_deref().unwrap_or_default();
    let members = match *operation {
        AlteredConfig::SET => {
            configs.insert(Arc::from(name.as_str()), Arc::from(value));
            return Ok(());
        }
        AlteredConfig::DELETE => {
            configs.remove(name.as_str());
            return Ok(());
        }
        AlteredConfig::APPEND | AlteredConfig::SUBTRACT => {
            if matches!(lookup(scope, name), Lookup::KafkaOnly) {
                return invalid(format!("Configuration {name} is not supported"));
            }
            let Some(default) = list_default(scope, name) else {
                let verb = if *operation == AlteredConfig::APPEND { "APPEND" } else { "SUBTRACT" };
                let message = format!("Can't {verb} to key {name} because its type is not LIST.");
                return Err(ApiError::new(Reason::InvalidConfig, message));
            };
            let members = configs.get(name.as_str()).map_or(default, |text| text);
            let mut members: Vec<&str> = members.split(',').filter(|member| !member.is_empty()).collect();
            // Like Java's `split`, which drops trailing empty members unless the whole value is empty.
            let listed = value.trim_end_matches(',');
            for member in listed.split(',').filter(|_| !listed.is_empty() || value.is_empty()) {
                let at = members.iter().position(|known| *known == member);
                match (*operation, at) {
                    (AlteredConfig::APPEND, None) => members.push(member),
                    (AlteredConfig::SUBTRACT, Some(at)) => drop(members.remove(at)),
                    _ => {}
                }
            }
            members.join(",")
        }
        other => return invalid(format!("Unknown operations type {other}")),
    };
    configs.insert(Arc::from(name.as_str()), Arc::from(members));
    Ok(())
}

/// The default value of a list config, or `None` if the config is not a list. As in Kafka, no group config
/// counts as one.
fn list_default(scope: Scope, name: &str) -> Option<&'static str> {
    match lookup(scope, name) {
        Lookup::Known(entry) if entry.kind == Kind::List && scope != Scope::Group => {
            Some(entry.default.unwrap_or_default())
        }
        _ => None,
    }
}

fn check_topic(
    image: &ClusterImage,
    name: &str,
    configs: &Overrides,
    settings: &Settings,
) -> Result<(), ApiError> {
    if name.is_empty() {
        return invalid("Default topic resources are not allowed.");
    }
    check_topic_name(name)?;
    let below = image.layers_below(settings.node, &settings.fixed);
    TopicConfig::validate(configs, below).map_err(misconfigured)?;
    let before = image.overrides(&ConfigResource::topic(name));
    model::config::TieredTopic::check_change(before, &Layers { own: configs, ..below })
        .map_err(misconfigured)?;
    if image.topic_named(name).is_none() {
        let message = format!("The topic '{name}' does not exist.");
        return Err(ApiError::new(Reason::UnknownTopicOrPartition, message));
    }
    protection::check(image, name, Change::Configure(configs), settings)
}

/// The broker that a resource names, or `None` for the default of all brokers.
fn node_id(name: &str) -> Result<Option<BrokerId>, ApiError> {
    match name.parse() {
        Ok(id) => Ok(Some(BrokerId(id))),
        Err(_) if name.is_empty() => Ok(None),
        Err(_) => invalid(format!("Node id must be an integer, but it is: {name}")),
    }
}

/// Validates the changed configs of one broker or of the cluster default. Unchanged values are not checked,
/// because other software may have written them to the log.
fn check_broker(
    image: &ClusterImage,
    name: &str,
    named: &BTreeSet<&str>,
    before: &Overrides,
    after: &Overrides,
) -> Result<(), ApiError> {
    let id = node_id(name)?;
    let changed = after.iter().filter(|(name, text)| before.get(*name) != Some(text));
    let changed: Overrides = changed.map(|(name, text)| (name.clone(), text.clone())).collect();
    config::check_dynamic(&changed, id.is_none())
        .map_err(|error| ApiError::new(Reason::InvalidRequest, error.to_string()))?;
    crate::balancing::requests::check(image, id, &changed)?;
    if changed.contains_key(BrokerSettings::CORDONED_LOG_DIRS) && !directories::has_cordons(image) {
        let message = "cordoned.log.dirs requires metadata.version 4.3-IV0 or later.";
        return Err(ApiError::new(Reason::InvalidConfig, message));
    }
    if image.feature_level(features::ELIGIBLE_LEADER_REPLICAS) > 0 {
        let removed = before.contains_key(MIN_INSYNC_REPLICAS) && !after.contains_key(MIN_INSYNC_REPLICAS);
        let touched = removed || named.contains(MIN_INSYNC_REPLICAS);
        let message = match id {
            Some(_) if touched => "Broker-level min.insync.replicas cannot be altered while ELR is enabled.",
            None if removed => "Cluster-level min.insync.replicas cannot be removed while ELR is enabled.",
            _ => return check_node(image, id),
        };
        return Err(ApiError::new(Reason::InvalidConfig, message));
    }
    check_node(image, id)
}

/// Rejects a change that makes the topic defaults inconsistent, which would prevent creating or altering any
/// topic, or that leaves the log cleaners too little memory.
fn check_defaults(
    image: &ClusterImage,
    is_cluster_default: bool,
    before: &Overrides,
    after: &Overrides,
    settings: &Settings,
) -> Result<(), ApiError> {
    let (none, below) = (Overrides::new(), image.layers_below(settings.node, &settings.fixed));
    let layers = |set| {
        if is_cluster_default { Layers { cluster: set, ..below } } else { Layers { broker: set, ..below } }
    };
    if cleaners_lack_memory(&layers(after)) && !cleaners_lack_memory(&layers(before)) {
        return invalid("log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread.");
    }
    let with = |set| {
        let layers = layers(set);
        ConnectionLimits::of(&layers).check()?;
        TopicConfig::validate(&none, layers)
    };
    match with(after) {
        Err(error) if with(before).is_ok() => invalid(error.to_string()),
        _ => Ok(()),
    }
}

/// Whether several cleaners share the dedupe buffer and get at most 1 MiB each, which Kafka rejects.
fn cleaners_lack_memory(layers: &Layers<'_>) -> bool {
    let threads = CleanerSettings::threads(layers) as u64;
    threads > 1 && CleanerSettings::resolve(layers).memory_bytes / threads <= 1 << 20
}

/// Rejects a new default of a group's assignment interval that is outside the bounds for groups.
fn check_assignment_intervals(
    before: &Overrides,
    after: &Overrides,
    settings: &Settings,
) -> Result<(), ApiError> {
    for kind in ["consumer", "share", "streams"] {
        let name = &*format!("group.{kind}.assignment.interval.ms");
        let changed = after.get(name).filter(|text| before.get(name) != Some(text));
        let Some(value) = changed.and_then(|text| text.trim().parse::<i64>().ok()) else { continue };
        let [min, max] = ["min", "max"].map(|side| {
            let bound = format!("group.{kind}.{side}.assignment.interval.ms");
            Layers::fixed(&settings.fixed, &Overrides::new())
                .broker_value(&bound)
                .expect("a default")
                .number()
        });
        if !(min..=max).contains(&value) {
            return invalid(format!("{name} must be between {min} and {max}."));
        }
    }
    Ok(())
}

fn check_node(image: &ClusterImage, id: Option<BrokerId>) -> Result<(), ApiError> {
    match id {
        Some(id) if image.broker(id).is_none() && image.controller(id).is_none() => {
            Err(ApiError::new(Reason::BrokerIdNotRegistered, format!("No node with id {id} found.")))
        }
        _ => Ok(()),
    }
}

/// Returns a record for each config whose value changes.
fn differences(image: &ClusterImage, resource: &ConfigResource, after: &Overrides) -> Vec<MetadataRecord> {
    let (before, topic) = (image.overrides(resource), image.topic_id_of(resource));
    let names: BTreeSet<&Arc<str>> = before.keys().chain(after.keys()).collect();
    let changed = names.into_iter().filter(|name| before.get(*name) != after.get(*name));
    changed.flat_map(|name| config_records(resource, topic, name, after.get(name).map(|it| &**it))).collect()
}

/// Adds the partition changes that the config records cause, ordered so that every prefix is safe.
pub(crate) fn with_partition_changes(
    image: &ClusterImage,
    configs: Vec<MetadataRecord>,
    settings: &Settings,
) -> Vec<MetadataRecord> {
    let affects_elections = |record: &MetadataRecord| match record {
        MetadataRecord::Config(config) => [MIN_INSYNC_REPLICAS, UNCLEAN_ELECTION].contains(&&*config.name),
        _ => false,
    };
    if !configs.iter().any(affects_elections) {
        return configs;
    }
    let after = image.after(&configs);
    let leader = |change: &PartitionChangeRecord| {
        let key =
            PartitionKey { topic: TopicId(change.topic_id), index: PartitionIndex(change.partition_id) };
        image.partition(key).and_then(|partition| partition.leader)
    };
    let elects = |record: &MetadataRecord| match record {
        MetadataRecord::PartitionChange(change) => {
            change.leader >= 0 && leader(change) != Some(BrokerId(change.leader))
        }
        _ => false,
    };
    let changes = election::changes(&after, Event::ConfigsChanged, settings);
    let (elected, mut records): (Vec<_>, Vec<_>) = changes.into_iter().partition(elects);
    records.extend(configs);
    records.extend(elected);
    records
}

fn invalid<T>(message: impl Into<String>) -> Result<T, ApiError> {
    Err(ApiError::new(Reason::InvalidRequest, message))
}

fn misconfigured(error: ConfigError) -> ApiError {
    ApiError::new(Reason::InvalidConfig, error.to_string())
}

#[cfg(test)]
#[path = "alter_configs_test.rs"]
mod tests;

//! The default of `min.insync.replicas`: 2 for a topic with three or more replicas, and otherwise 1.
//!
//! The default is stored as ordinary configs, so that a leader or a controller of Apache Kafka or of an older
//! release applies it too:
//!
//! | config | value |
//! |---|---|
//! | of the cluster | 1 until three brokers are registered, and then 2 |
//! | of a topic with two replicas | 1, while the cluster has 2 |
//! | of a topic with three or more | 2, for the moment until the cluster has 2 |
//! | of a topic with its own `min.isr` setting | 1 or 2, whatever the cluster has |
//!
//! A topic with one replica needs none, because the replication factor caps the value.
//!
//! **A default is written with a leading zero.** Every node parses `02` as 2. A value that an operator sets
//! replaces that mark in the same record, whichever software is the controller, and this module never changes
//! a value without the mark. A second config could not do that, and Kafka rejects unknown ones on a topic.

use crate::alter_configs::{MIN_INSYNC_REPLICAS, with_partition_changes};
use crate::decision::Decision;
use crate::image::ClusterImage;
use crate::image::configs::ConfigResource;
use crate::image::topic::Topic;
use crate::settings::Settings;
use balancer::DEFAULT_FACTOR_MAX;
use records::metadata::{ConfigRecord, MetadataRecord};
use std::collections::BTreeSet;

const ONE: &str = "01";
const TWO: &str = "02";

/// The topics for which Kafka has a `min.isr` setting. The cluster's value never applies to them.
const WITH_OWN_SETTING: [&str; 3] = ["__remote_log_metadata", "__share_group_state", "__transaction_state"];

/// The stored form of the default for this number of replicas.
pub fn default_min_isr(replicas: usize) -> &'static str {
    if replicas >= DEFAULT_FACTOR_MAX { TWO } else { ONE }
}

/// The number in a stored default, for clients. `None` for every other config and value.
pub fn shown_default<'a>(name: &str, value: &'a str) -> Option<&'a str> {
    (name == MIN_INSYNC_REPLICAS && is_default(value)).then(|| &value[1..])
}

fn is_default(value: &str) -> bool {
    [ONE, TWO].contains(&value)
}

fn stored<'a>(image: &'a ClusterImage, resource: &ConfigResource) -> Option<&'a str> {
    image.overrides(resource).get(MIN_INSYNC_REPLICAS).map(|value| &**value)
}

/// The value that the cluster is to have. It never returns to 1, because topics keep their replicas.
fn cluster_target<'a>(image: &'a ClusterImage, settings: &'a Settings) -> Option<&'a str> {
    match (stored(image, &ConfigResource::cluster()), settings.fixed.get(MIN_INSYNC_REPLICAS)) {
        (Some(ONE | TWO), Some(given)) => Some(given),
        (Some(ONE), None) => Some(default_min_isr(image.broker_count())),
        (other, _) => other,
    }
}

/// The override that gives a topic with `factor` replicas its default, where the cluster has `cluster`.
fn needed_override(cluster: Option<&str>, factor: usize) -> Option<&'static str> {
    let needed = default_min_isr(factor);
    cluster.is_some_and(|value| is_default(value) && value != needed && factor > 1).then_some(needed)
}

/// The override of a new topic for which the client has set no value.
pub(super) fn of_new_topic(image: &ClusterImage, factor: usize) -> Option<&'static str> {
    needed_override(stored(image, &ConfigResource::cluster()), factor)
}

/// The record that corrects a topic's override. The partition with the most replicas decides.
fn topic_change(image: &ClusterImage, topic: &Topic, cluster: Option<&str>) -> Option<ConfigRecord> {
    let resource = ConfigResource::topic(&topic.name);
    let own = stored(image, &resource);
    if !own.or(cluster).is_some_and(is_default) {
        return None;
    }
    let factor = topic.partitions.values().map(|partition| partition.replication_factor()).max()?;
    let needed = match own.is_some() && WITH_OWN_SETTING.contains(&&*topic.name) {
        true => Some(default_min_isr(factor)),
        false => needed_override(cluster, factor),
    };
    (needed != own).then(|| record(&resource, needed))
}

fn record(resource: &ConfigResource, value: Option<&str>) -> ConfigRecord {
    ConfigRecord {
        resource_type: resource.kind.code(),
        resource_name: resource.name.to_string(),
        name: MIN_INSYNC_REPLICAS.to_owned(),
        value: value.map(str::to_owned),
    }
}

/// Whether `update` would write records. `earlier` is an image for which it would not. Only the topics that
/// have changed since then are examined.
pub fn min_isr_is_outdated(
    image: &ClusterImage,
    earlier: Option<&ClusterImage>,
    settings: &Settings,
) -> bool {
    let cluster = stored(image, &ConfigResource::cluster());
    if cluster != cluster_target(image, settings) {
        return true;
    }
    let is_outdated = |topic: &Topic| topic_change(image, topic, cluster).is_some();
    let Some(earlier) = earlier.filter(|earlier| stored(earlier, &ConfigResource::cluster()) == cluster)
    else {
        return image.topics().any(|topic| is_outdated(topic));
    };
    let changes = image.changes_since(earlier);
    let (moved, configured) = (changes.partitions.iter(), changes.configs.iter());
    let names = BTreeSet::from_iter(moved.map(|it| &it.topic).chain(configured.map(|it| &it.name)));
    names.into_iter().filter_map(|name| image.topic_named(name)).any(|topic| is_outdated(topic))
}

/// Brings all stored defaults up to date. New overrides precede the cluster's value and removals follow it,
/// so that no prefix gives a topic a value that it has neither before nor afterwards.
pub(crate) fn update(image: &ClusterImage, settings: &Settings) -> Decision<()> {
    let (resource, cluster) = (ConfigResource::cluster(), cluster_target(image, settings));
    let changes = image.topics().filter_map(|topic| topic_change(image, topic, cluster));
    let (mut configs, removals): (Vec<_>, Vec<_>) = changes.partition(|change| change.value.is_some());
    configs.extend((cluster != stored(image, &resource)).then(|| record(&resource, cluster)));
    let configs = configs.into_iter().chain(removals).map(MetadataRecord::Config).collect();
    Decision::prefixes(with_partition_changes(image, configs, settings), ())
}

#[cfg(test)]
#[path = "default_min_isr_test.rs"]
mod tests;

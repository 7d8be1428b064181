//! The broker's warnings about dynamic configs that have no effect, and about static settings that they
//! override.
//!
//! The broker checks the metadata image and not the requests. So it reports a config when a client sets it,
//! at every start, and also when an Apache Kafka controller has accepted it.

use controller::{ClusterImage, ConfigResource, ResourceKind, shown_default};
use model::config::{BrokerSettings, Layers, Lookup, Overrides, Scope, is_ignored, lookup};
use tracing::warn;

/// The most configs that one warning names. It counts the rest.
const NAMED_MAX: usize = 20;

/// Warns about the ignored configs that `image` sets on the `changed` resources and `before` did not.
pub(crate) fn report(
    settings: &BrokerSettings,
    before: &ClusterImage,
    image: &ClusterImage,
    changed: &[ConfigResource],
) {
    let ignored = newly_ignored(settings, before, image, changed);
    if !ignored.is_empty() {
        let named = ignored[..ignored.len().min(NAMED_MAX)].join(", ");
        warn!(count = ignored.len(), "dynamic configs that are stored and ignored: {named}");
    }
    if changed.iter().any(|resource| resource.kind == ResourceKind::Broker) {
        let known = overridden(settings, before);
        let mut names = overridden(settings, image);
        names.retain(|name| !known.contains(name));
        if !names.is_empty() {
            warn!("static settings that a dynamic broker config overrides: {}", names.join(", "));
        }
    }
}

/// The node's static settings for which a dynamic config gives another value. The first controller stores
/// `min.insync.replicas` as one, so a later edit of the file changes nothing. But a controller's setting
/// replaces a stored default.
fn overridden<'a>(settings: &'a BrokerSettings, image: &ClusterImage) -> Vec<&'a str> {
    let none = Overrides::new();
    let (fixed, all) =
        (Layers::fixed(&settings.given, &none), image.layers_below(settings.node_id, &settings.given));
    let names = settings.given.keys().map(|name| &**name);
    let is_known = |name: &&str| matches!(lookup(Scope::Broker, name), Lookup::Known(_));
    let is_replaced = |name: &&str| {
        let stored = all.cluster.get(*name);
        settings.roles.controller && stored.is_some_and(|text| shown_default(name, text).is_some())
    };
    names
        .filter(is_known)
        .filter(|name| !is_replaced(name))
        .filter(|name| fixed.broker_value(name) != all.broker_value(name))
        .collect()
}

fn newly_ignored(
    settings: &BrokerSettings,
    before: &ClusterImage,
    image: &ClusterImage,
    changed: &[ConfigResource],
) -> Vec<String> {
    let mut ignored = Vec::new();
    for resource in changed {
        let owner = match resource.kind {
            ResourceKind::Topic => format!("topic {}", resource.name),
            ResourceKind::Group => format!("group {}", resource.name),
            ResourceKind::ClientMetrics => format!("client metrics subscription {}", resource.name),
            ResourceKind::Broker if resource.name.is_empty() => "all brokers".to_owned(),
            ResourceKind::Broker if *resource == ConfigResource::broker(settings.node_id) => {
                "this broker".to_owned()
            }
            ResourceKind::Broker => continue,
        };
        let (scope, old) = (resource.kind.scope(), before.overrides(resource));
        for (name, text) in
            image.overrides(resource).iter().filter(|(name, text)| old.get(*name) != Some(text))
        {
            if is_ignored(scope, name, text) {
                ignored.push(format!("{name} ({owner})"));
            } else if scope == Scope::Broker && exceeds_connections_at_start(settings, name, text) {
                ignored.push(format!(
                    "{name} above {}, its value at the start ({owner})",
                    settings.connections_max
                ));
            }
        }
    }
    ignored
}

/// Whether the config raises `max.connections` above the number for which the broker reserved file
/// descriptors.
fn exceeds_connections_at_start(settings: &BrokerSettings, name: &str, text: &str) -> bool {
    let (Lookup::Known(entry), "max.connections") = (lookup(Scope::Broker, name), name) else { return false };
    entry.parse(text).is_ok_and(|value| value.number() > i64::from(settings.connections_max))
}

#[cfg(test)]
#[path = "ignored_configs_test.rs"]
mod tests;

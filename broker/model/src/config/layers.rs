//! Resolves a config from five layers: the first layer that sets it wins (KIP-226).

use super::entry::{self, Change, Entry, Kind, Lookup, Scope, Unit};
use super::java;
use super::security_names::{HIDDEN, listener_entry};
use super::value::{ConfigError, Value, trim};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Explicitly set configs, by name: topic or group overrides, or a broker's dynamic or static configs.
pub type Overrides = BTreeMap<Arc<str>, Arc<str>>;

/// Which layer a value comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// Set on the topic.
    Topic,
    /// Set dynamically for this broker.
    Broker,
    /// Set dynamically for all brokers.
    Cluster,
    /// Set in the broker's file or on its command line.
    Static,
    /// Not set: the default applies.
    Default,
    /// Set on the client metrics subscription.
    ClientMetrics,
    /// Set on the group.
    Group,
}

impl Source {
    /// The number in CreateTopics and DescribeConfigs responses (field `ConfigSource`).
    pub fn code(self) -> i8 {
        match self {
            Source::Topic => 1,
            Source::Broker => 2,
            Source::Cluster => 3,
            Source::Static => 4,
            Source::Default => 5,
            Source::ClientMetrics => 7,
            Source::Group => 8,
        }
    }
}

/// The layers that override the table's defaults, as seen by one node.
#[derive(Clone, Copy, Debug)]
pub struct Layers<'a> {
    /// The overrides of the topic, group or subscription, keyed by its own config names.
    pub own: &'a Overrides,
    /// This broker's dynamic configs. This layer and the next two are keyed by broker config name.
    pub broker: &'a Overrides,
    /// The dynamic configs of all brokers.
    pub cluster: &'a Overrides,
    /// The broker's static configs: `BrokerSettings::given`.
    pub fixed: &'a Overrides,
}

/// A config as CreateTopics and DescribeConfigs list it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigEntry {
    /// The config's name.
    pub name: &'static str,
    /// Its text, or none when it is unset and has no default.
    pub value: Option<String>,
    /// Where the value comes from.
    pub source: Source,
    /// Its type.
    pub kind: Kind,
    /// Whether a change requires a restart. Always false for topic configs.
    pub read_only: bool,
    /// Whether the config is a password. Its `value` is then `None`.
    pub sensitive: bool,
}

/// One entry of a config's synonym list in a DescribeConfigs response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigSynonym {
    /// The config's own name, or the name of a broker config that supplies its default.
    pub name: &'static str,
    /// The value, in the unit of the config called `name`. `[hidden]` for a password.
    pub value: String,
    /// The layer where it is set.
    pub source: Source,
}

/// A config that is set with a listener's prefix, as DescribeConfigs lists it.
#[derive(Clone, Debug)]
pub struct ListenerConfig {
    /// The name with its prefix.
    pub name: Arc<str>,
    /// The row of the config without the prefix.
    pub entry: &'static Entry,
    /// The value in each layer that sets this name, in order of precedence. `None` for a password.
    pub values: Vec<(Option<String>, Source)>,
}

impl<'a> Layers<'a> {
    /// Layers with static broker configs only. `none` must be empty.
    pub fn fixed(fixed: &'a Overrides, none: &'a Overrides) -> Layers<'a> {
        Layers { own: none, broker: none, cluster: none, fixed }
    }

    /// The text of a topic's or group's config and the layer it comes from; no text when it is unset and has
    /// no default.
    pub fn resolve(&self, entry: &Entry) -> (Option<Cow<'a, str>>, Source) {
        assert_ne!(entry.scope, Scope::Broker, "{} is a broker's config", entry.name);
        if let Some(text) = self.own.get(entry.name) {
            return (Some(Cow::Borrowed(text)), own_source(entry.scope));
        }
        for (layer, source) in self.broker_layers() {
            for synonym in entry.synonyms {
                if let Some(text) = layer.get(synonym.name) {
                    return (Some(in_topic_unit(text, synonym)), source);
                }
            }
        }
        (entry.default.map(Cow::Borrowed), Source::Default)
    }

    /// The value of a topic config, or none when it is unset and has no default.
    pub(super) fn value(&self, name: &str) -> Result<Option<Value>, ConfigError> {
        let entry = entry::row(Scope::Topic, name);
        self.resolve(entry).0.map(|text| entry.parse(&text)).transpose()
    }

    /// The value of a topic config from the first layer where it is valid. Kafka or an older version may have
    /// stored invalid values in the metadata log.
    pub(super) fn valid(&self, name: &str) -> Option<Value> {
        let entry = entry::row(Scope::Topic, name);
        let below = self.broker_layers().into_iter().flat_map(|(layer, _)| {
            let text = |synonym: &'a entry::Synonym| {
                layer.get(synonym.name).map(|text| in_topic_unit(text, synonym))
            };
            entry.synonyms.iter().filter_map(text)
        });
        let own = self.own.get(entry.name).map(|text| Cow::Borrowed(&**text));
        let mut texts = own.into_iter().chain(below).chain(entry.default.map(Cow::Borrowed));
        texts.find_map(|text| entry.parse(&text).ok())
    }

    /// The current value of a broker config, or `None` if it is unset and has no default. Invalid values that
    /// other software stored in the metadata log are skipped.
    pub fn broker_value(&self, name: &str) -> Option<Value> {
        let entry = entry::row(Scope::Broker, name);
        let set = self.broker_layers().into_iter().filter_map(|(layer, _)| layer.get(name));
        let mut values =
            set.map(|text| &**text).chain(entry.default).filter_map(|text| entry.parse(text).ok());
        values.next()
    }

    /// The first valid value of a broker config that is set with `prefix`.
    pub(super) fn prefixed_value(&self, prefix: &str, config: &str) -> Option<Value> {
        let (entry, name) = (entry::row(Scope::Broker, config), format!("{prefix}{config}"));
        self.broker_layers().into_iter().find_map(|(layer, _)| entry.parse(layer.get(&*name)?).ok())
    }

    /// Every setting that applies to a config, in order of precedence. Below the topic or group layer, the
    /// entries use the names of the broker configs that supply the default. As in Kafka, these start at the
    /// primary name: variants in hours or minutes are listed only after it, never on their own.
    pub fn synonyms(&self, entry: &'static Entry) -> Vec<ConfigSynonym> {
        let names = broker_names(entry);
        let set = self.broker_layers().into_iter().flat_map(|(layer, source)| {
            let set = move |name: &&'static str| {
                Some(ConfigSynonym {
                    name,
                    value: visible(entry, layer.get(*name)?).unwrap_or(HIDDEN).to_owned(),
                    source,
                })
            };
            names.iter().filter_map(set).collect::<Vec<_>>()
        });
        let default = names.iter().filter_map(|name| {
            let value = match entry::lookup(Scope::Broker, name) {
                Lookup::Known(broker) => broker.default,
                Lookup::KafkaOnly | Lookup::Unknown => entry.default,
            };
            Some(ConfigSynonym { name, value: value?.to_owned(), source: Source::Default })
        });
        let first = if entry.scope == Scope::Broker { Some(entry.name) } else { names.first().copied() };
        let below = set.chain(default).skip_while(|synonym| Some(synonym.name) != first);
        let own = self.own.get(entry.name).filter(|_| entry.scope != Scope::Broker);
        let own = own.map(|text| ConfigSynonym {
            name: entry.name,
            value: text.to_string(),
            source: own_source(entry.scope),
        });
        own.into_iter().chain(below).collect()
    }

    fn broker_layers(&self) -> [(&'a Overrides, Source); 3] {
        [(self.broker, Source::Broker), (self.cluster, Source::Cluster), (self.fixed, Source::Static)]
    }

    /// Every config of the broker by name, as DescribeConfigs lists them.
    pub fn broker_entries(&self) -> Vec<ConfigEntry> {
        let is_set = |name: &str| self.broker_layers().iter().any(|(layer, _)| layer.contains_key(name));
        let listed = |entry: &&'static Entry| !entry.internal || is_set(entry.name);
        let describe = |entry: &'static Entry| {
            let first = self.synonyms(entry).into_iter().next();
            let (value, source) = first.map_or((None, Source::Default), |it| (Some(it.value), it.source));
            broker_entry(entry, value, source)
        };
        entry::table(Scope::Broker).iter().filter(listed).map(describe).collect()
    }

    /// The configs that are set with a listener's prefix, sorted by name.
    pub fn listener_entries(&self) -> Vec<ListenerConfig> {
        let layers = self.broker_layers();
        let names: BTreeSet<&Arc<str>> = layers.iter().flat_map(|(layer, _)| layer.keys()).collect();
        let describe = |name: &Arc<str>| {
            let entry = listener_entry(name)?;
            let value = |(layer, source): &(&Overrides, Source)| {
                Some((visible(entry, layer.get(name)?).map(str::to_owned), *source))
            };
            Some(ListenerConfig {
                name: name.clone(),
                entry,
                values: layers.iter().filter_map(value).collect(),
            })
        };
        names.into_iter().filter_map(describe).collect()
    }

    /// The cluster-wide dynamic configs, sorted by name, as DescribeConfigs lists them.
    pub fn cluster_entries(&self) -> Vec<ConfigEntry> {
        let set = |entry: &'static Entry| Some((entry, self.cluster.get(entry.name)?.to_string()));
        let set = entry::table(Scope::Broker).iter().filter_map(set);
        set.map(|(entry, value)| broker_entry(entry, Some(value), Source::Cluster)).collect()
    }

    /// Every topic config by name, as CreateTopics (KIP-525) and DescribeConfigs list them; internal ones
    /// only when the topic sets them.
    pub fn entries(&self) -> Vec<ConfigEntry> {
        self.own_entries(Scope::Topic)
    }

    /// Every config of a topic, group or subscription, sorted by name. Internal configs are listed only if
    /// set.
    pub fn own_entries(&self, scope: Scope) -> Vec<ConfigEntry> {
        let listed = |entry: &&Entry| !entry.internal || self.own.contains_key(entry.name);
        let describe = |entry: &'static Entry| {
            let (value, source) = self.resolve(entry);
            let value = value.map(Cow::into_owned);
            ConfigEntry {
                name: entry.name,
                value,
                source,
                kind: entry.kind,
                read_only: false,
                sensitive: false,
            }
        };
        entry::table(scope).iter().filter(listed).map(describe).collect()
    }
}

/// The topic's own override, if it is valid. It takes precedence over all other layers.
pub(super) fn own_value(own: &Overrides, name: &str) -> Option<Value> {
    let text = own.get(name)?;
    entry::row(Scope::Topic, name).parse(text).ok()
}

/// The source of a config that is set on the resource itself.
fn own_source(scope: Scope) -> Source {
    match scope {
        Scope::Topic => Source::Topic,
        Scope::Group => Source::Group,
        Scope::ClientMetrics => Source::ClientMetrics,
        Scope::Broker => panic!("broker configs have separate layers"),
    }
}

/// The names of the broker configs that apply to `entry`, including variants in other units.
fn broker_names(entry: &'static Entry) -> Vec<&'static str> {
    let names = |of: &Entry| of.synonyms.iter().map(|synonym| synonym.name).collect::<Vec<_>>();
    match entry.scope {
        Scope::Broker => {
            let mut families = entry::table(Scope::Topic).iter().map(names);
            families.find(|family| family.contains(&entry.name)).unwrap_or_else(|| vec![entry.name])
        }
        // If there is no broker config, Kafka reports the default under the group config's own name.
        Scope::Group if entry.synonyms.is_empty() => vec![entry.name],
        Scope::Topic | Scope::Group | Scope::ClientMetrics => names(entry),
    }
}

fn broker_entry(entry: &'static Entry, value: Option<String>, source: Source) -> ConfigEntry {
    let read_only = entry.change == Change::Restart;
    let sensitive = entry.kind == Kind::Password;
    let value = value.filter(|_| !sensitive);
    ConfigEntry { name: entry.name, value, source, kind: entry.kind, read_only, sensitive }
}

/// The text, unless the config is a password.
fn visible<'a>(entry: &Entry, text: &'a str) -> Option<&'a str> {
    (entry.kind != Kind::Password).then_some(text)
}

/// Converts hours and minutes to milliseconds. Any negative value means "no limit". Non-numeric text is
/// returned unchanged, so that validation rejects it.
fn in_topic_unit<'a>(text: &'a str, synonym: &entry::Synonym) -> Cow<'a, str> {
    let is_negative = || java::integer::<i64>(trim(text)).is_some_and(|n| n < 0);
    let factor = match synonym.unit {
        Unit::Same if synonym.name == "log.retention.ms" && is_negative() => return Cow::Borrowed("-1"),
        Unit::Same => return Cow::Borrowed(text),
        Unit::Minutes => 60_000,
        Unit::Hours => 3_600_000,
    };
    match java::integer::<i32>(trim(text)) {
        Some(n) if n < 0 => Cow::Borrowed("-1"),
        Some(n) => Cow::Owned((i64::from(n) * factor).to_string()),
        None => Cow::Borrowed(text),
    }
}

#[cfg(test)]
#[path = "layers_test.rs"]
mod tests;

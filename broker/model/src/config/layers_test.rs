//! Tests that a config's synonym list is consistent with its resolved value.

use super::*;
use crate::config::{Lookup, lookup};

fn overrides(pairs: &[(&str, &str)]) -> Overrides {
    pairs.iter().map(|(name, value)| (Arc::from(*name), Arc::from(*value))).collect()
}

fn entry(scope: Scope, name: &str) -> &'static Entry {
    let Lookup::Known(entry) = lookup(scope, name) else { panic!("{name}") };
    entry
}

/// Covers every config and every combination of layers. Configs with variants in hours or minutes are
/// excluded, because their lists start with the milliseconds variant.
#[test]
fn first_synonym_matches_the_resolved_value_and_source() {
    for scope in [Scope::Topic, Scope::Broker, Scope::Group, Scope::ClientMetrics] {
        for entry in entry::table(scope).iter().filter(|entry| broker_names(entry).len() <= 1) {
            // A group config with no broker default is listed under its own name, which is not a broker
            // config.
            let own_name = scope == Scope::Group && entry.synonyms.is_empty();
            let names = if own_name { Vec::new() } else { broker_names(entry) };
            for which in 0..16u32 {
                let set = |bit: u32, names: &[&str]| match which >> bit & 1 {
                    1 => overrides(&names.iter().map(|name| (*name, "1")).collect::<Vec<_>>()),
                    _ => Overrides::new(),
                };
                let (own, broker, cluster, fixed) =
                    (set(0, &[entry.name]), set(1, &names), set(2, &names), set(3, &names));
                let layers = Layers { own: &own, broker: &broker, cluster: &cluster, fixed: &fixed };
                let first = layers.synonyms(entry).into_iter().next();
                let listed = match scope {
                    Scope::Broker => layers.broker_entries(),
                    scope => layers.own_entries(scope),
                };
                let listed = listed.into_iter().find(|config| config.name == entry.name);
                let Some(listed) = listed else { continue };
                let source = first.as_ref().map_or(Source::Default, |synonym| synonym.source);
                assert_eq!(listed.source, source, "{} {which:04b}", entry.name);
                let value = first.map(|synonym| synonym.value).or(entry.default.map(str::to_owned));
                let value = value.filter(|_| entry.kind != Kind::Password);
                assert_eq!(listed.value, value, "{} {which:04b}", entry.name);
            }
        }
    }
}

#[test]
fn broker_value_skips_invalid_layers() {
    let none = Overrides::new();
    let broker = overrides(&[("producer.id.expiration.ms", "never")]);
    let cluster = overrides(&[("producer.id.expiration.ms", "5")]);
    let layers = Layers { own: &none, broker: &broker, cluster: &cluster, fixed: &none };
    assert_eq!(layers.broker_value("producer.id.expiration.ms"), Some(Value::Number(5)));
    assert_eq!(Layers::fixed(&none, &none).broker_value("num.partitions"), Some(Value::Number(1)));
    assert_eq!(Layers::fixed(&none, &none).broker_value("log.retention.ms"), None);
}

#[test]
fn synonyms_are_ordered_by_layer_then_precedence() {
    let none = Overrides::new();
    let topic = overrides(&[("retention.ms", "5")]);
    let broker = overrides(&[("log.retention.minutes", "7")]);
    let fixed = overrides(&[("log.retention.hours", "9"), ("log.retention.ms", "8")]);
    let layers = Layers { own: &topic, broker: &broker, cluster: &none, fixed: &fixed };
    let synonyms = layers.synonyms(entry(Scope::Topic, "retention.ms"));
    let synonyms: Vec<_> = synonyms.iter().map(|it| (it.name, it.value.as_str(), it.source)).collect();
    let expected = [
        ("retention.ms", "5", Source::Topic),
        ("log.retention.ms", "8", Source::Static),
        ("log.retention.hours", "9", Source::Static),
        ("log.retention.hours", "168", Source::Default),
    ];
    assert_eq!(synonyms, expected);
    let synonyms = |name, layers: &Layers<'_>| layers.synonyms(entry(Scope::Broker, name)).len();
    assert_eq!((synonyms("log.retention.ms", &layers), synonyms("log.retention.minutes", &layers)), (3, 4));
    let hours = Layers { own: &none, ..Layers::fixed(&fixed, &none) };
    assert_eq!(
        synonyms("log.roll.ms", &hours),
        0,
        "the hours variant is listed only after the milliseconds variant"
    );
    assert_eq!(synonyms("log.roll.hours", &hours), 1);
}

#[test]
fn cluster_entries_list_only_known_cluster_wide_configs() {
    let none = Overrides::new();
    let cluster = overrides(&[("message.max.bytes", "6000"), ("no.such.config", "1")]);
    let fixed = overrides(&[("log.roll.hours", "1")]);
    let layers = Layers { own: &none, broker: &none, cluster: &cluster, fixed: &fixed };
    let entries = layers.cluster_entries();
    assert_eq!(entries.len(), 1);
    let synonyms = (entries[0].name, entries[0].value.as_deref(), entries[0].source, entries[0].read_only);
    assert_eq!(synonyms, ("message.max.bytes", Some("6000"), Source::Cluster, false));
}

#[test]
fn internal_broker_config_is_listed_only_when_set() {
    let name = "producer.id.expiration.check.interval.ms";
    let (none, fixed) = (Overrides::new(), overrides(&[(name, "5")]));
    let listed = |fixed| Layers::fixed(fixed, &none).broker_entries().iter().any(|entry| entry.name == name);
    assert_eq!((listed(&none), listed(&fixed)), (false, true));
}

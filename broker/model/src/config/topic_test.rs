//! Tests the config table against Kafka's values, and the resolution of topic configs from layers.

use super::super::layers::Source;
use super::super::{Kind, Lookup, lookup, table};
use super::*;
use std::sync::Arc;

fn overrides(pairs: &[(&str, &str)]) -> Overrides {
    pairs.iter().map(|(name, value)| (Arc::from(*name), Arc::from(*value))).collect()
}

fn assert_rejected(pairs: &[(&str, &str)], message: &str) {
    let none = Overrides::new();
    let error = TopicConfig::validate(&overrides(pairs), Layers::fixed(&none, &none)).unwrap_err();
    assert_eq!(error.to_string(), message);
}

#[test]
fn tables_are_sorted_and_defaults_are_valid() {
    for scope in [Scope::Broker, Scope::Topic, Scope::Group, Scope::ClientMetrics] {
        let entries = table(scope);
        assert!(entries.windows(2).all(|pair| pair[0].name < pair[1].name), "{scope:?}");
        for entry in entries {
            assert_eq!(entry.scope, scope, "{}", entry.name);
            assert!(entry.default.is_none_or(|text| entry.parse(text).is_ok()), "{}", entry.name);
        }
    }
}

#[test]
fn every_synonym_of_a_topic_config_is_a_broker_config_with_the_same_default() {
    for entry in table(Scope::Topic) {
        for synonym in entry.synonyms {
            let Lookup::Known(broker) = lookup(Scope::Broker, synonym.name) else {
                panic!("{} of {}", synonym.name, entry.name);
            };
            assert_eq!(broker.effect, entry.effect, "{}", synonym.name);
            if let Some(text) = broker.default {
                let given = overrides(&[(synonym.name, text)]);
                let none = Overrides::new();
                let layers = Layers::fixed(&given, &none);
                let (value, source) = layers.resolve(entry);
                assert_eq!((value.as_deref(), source), (entry.default, Source::Static), "{}", synonym.name);
            }
        }
    }
}

#[test]
fn defaults_match_kafka_except_for_durability() {
    let config = TopicConfig::defaults();
    assert_eq!(config.durability(), Durability::Durable);
    assert_eq!(config.flush_messages, 1);
    assert_eq!(config.segment_bytes, 1 << 30);
    assert_eq!(config.segment_ms, 7 * 24 * 3_600_000);
    assert_eq!(config.segment_index_bytes, 10 << 20);
    assert_eq!(config.index_interval_bytes, 4096);
    assert_eq!(config.max_message_bytes, (1 << 20) + 12);
    assert_eq!(config.retention_ms, Some(7 * 24 * 3_600_000));
    assert_eq!(config.retention_bytes, None);
    assert_eq!(config.cleanup, Cleanup { compact: false, delete: true });
    assert_eq!(config.compression, CompressionType::Producer);
    assert_eq!(config.timestamp_type, TimestampType::CreateTime);
    assert_eq!(config.timestamp_before_max_ms, i64::MAX as u64);
    assert_eq!(config.min_insync_replicas, 1);
    assert_eq!(config.min_cleanable_dirty_ratio, 0.5);
    assert!(!config.unclean_leader_election);
}

#[test]
fn first_layer_that_sets_a_config_wins() {
    let topic = overrides(&[("segment.bytes", "1048577")]);
    let broker = overrides(&[("log.segment.bytes", "1048578"), ("log.roll.hours", "1")]);
    let cluster = overrides(&[("log.roll.ms", "7"), ("log.flush.interval.messages", "9")]);
    let fixed = overrides(&[("log.flush.interval.messages", "1"), ("log.retention.minutes", "2")]);
    let layers = Layers { own: &topic, broker: &broker, cluster: &cluster, fixed: &fixed };
    let entries = layers.entries();
    let entry = |name: &str| {
        let entry = entries.iter().find(|entry| entry.name == name).unwrap();
        (entry.value.as_deref().unwrap(), entry.source)
    };
    assert_eq!(entry("segment.bytes"), ("1048577", Source::Topic));
    assert_eq!(entry("segment.ms"), ("3600000", Source::Broker));
    assert_eq!(entry("flush.messages"), ("9", Source::Cluster));
    assert_eq!(entry("retention.ms"), ("120000", Source::Static));
    assert_eq!(entry("cleanup.policy"), ("delete", Source::Default));
    let config = TopicConfig::resolve(&layers).unwrap();
    assert_eq!((config.segment_bytes, config.segment_ms), (1048577, 3_600_000));
    assert_eq!((config.durability(), config.retention_ms), (Durability::PageCache, Some(120_000)));
}

#[test]
fn invalid_value_is_skipped_without_affecting_other_configs() {
    let topic =
        overrides(&[("cleanup.policy", "compact"), ("retention.ms", "never"), ("min.insync.replicas", "2")]);
    let cluster = overrides(&[("log.roll.ms", "-1"), ("log.retention.ms", "7")]);
    let fixed = overrides(&[("log.roll.hours", "2")]);
    let none = Overrides::new();
    let layers = Layers { own: &topic, broker: &none, cluster: &cluster, fixed: &fixed };
    let config = TopicConfig::in_force(&layers);
    assert_eq!((config.segment_ms, config.retention_ms), (2 * 3_600_000, Some(7)));
    assert_eq!((config.cleanup.compact, config.min_insync_replicas), (true, 2));
    assert_eq!(ElectionConfig::resolve(&layers).min_insync_replicas, 2);
}

#[test]
fn valid_broker_default_is_a_valid_topic_value() {
    let none = Overrides::new();
    for entry in table(Scope::Topic) {
        for synonym in entry.synonyms {
            let Lookup::Known(broker) = lookup(Scope::Broker, synonym.name) else {
                panic!("{}", synonym.name)
            };
            for text in
                ["-9223372036854775808", "-3", "-2", "-1", "0", "1", "3", "2147483647", "0.5", "gzip", ""]
            {
                let given = overrides(&[(synonym.name, text)]);
                let layers = Layers::fixed(&given, &none);
                assert!(
                    broker.parse(text).is_err() || layers.value(entry.name).is_ok(),
                    "{} = {text}",
                    synonym.name
                );
            }
        }
    }
}

#[test]
fn listing_has_kafka_4_4_configs_and_hides_unset_internal_ones() {
    let none = Overrides::new();
    let names = |layers: &Layers| Vec::from_iter(layers.entries().iter().map(|entry| entry.name));
    let rows = include_str!("../../testdata/kafka-4.4.0-configs.tsv").lines();
    let kafka = Vec::from_iter(rows.filter_map(|row| row.strip_prefix("topic\t")?.split('\t').next()));
    let public = Vec::from_iter(kafka.iter().copied().filter(|name| *name != "internal.segment.bytes"));
    assert_eq!(names(&Layers::fixed(&none, &none)), public);
    let with = overrides(&[("internal.segment.bytes", "4096")]);
    let layers = Layers { own: &with, ..Layers::fixed(&none, &none) };
    assert_eq!(names(&layers), kafka);
    assert_eq!(TopicConfig::resolve(&layers).unwrap().segment_bytes, 4096);
}

#[test]
fn validation_errors_use_kafka_messages() {
    assert_rejected(&[("no.such.config", "1")], "Unknown topic config name: no.such.config");
    assert_rejected(&[("log.segment.bytes", "1048576")], "Unknown topic config name: log.segment.bytes");
    assert_rejected(
        &[("segment.bytes", "many")],
        "Invalid value many for configuration segment.bytes: Not a number of type INT",
    );
    assert_rejected(
        &[("segment.bytes", "2147483648")],
        "Invalid value 2147483648 for configuration segment.bytes: Not a number of type INT",
    );
    assert_rejected(
        &[("segment.bytes", "10")],
        "Invalid value 10 for configuration segment.bytes: Value must be at least 1048576",
    );
    assert_rejected(
        &[("min.cleanable.dirty.ratio", "1.5")],
        "Invalid value 1.5 for configuration min.cleanable.dirty.ratio: Value must be no more than 1",
    );
    assert_rejected(
        &[("compression.gzip.level", "0")],
        "Invalid value 0 for configuration compression.gzip.level: Value must be between 1 and 9 or equal to -1",
    );
    assert_rejected(
        &[("preallocate", "yes")],
        "Invalid value yes for configuration preallocate: Expected value to be either true or false",
    );
    assert_rejected(
        &[("message.timestamp.type", "Whenever")],
        "Invalid value Whenever for configuration message.timestamp.type: String must be one of: CreateTime, \
         LogAppendTime",
    );
    assert_rejected(
        &[("cleanup.policy", "delete,shred")],
        "Invalid value shred for configuration cleanup.policy: String must be one of: compact, delete",
    );
    assert_rejected(
        &[("cleanup.policy", "delete,")],
        "Configuration 'cleanup.policy' values must not be empty.",
    );
    assert_rejected(
        &[("min.compaction.lag.ms", "5"), ("max.compaction.lag.ms", "4")],
        "conflict topic config setting min.compaction.lag.ms (5) > max.compaction.lag.ms (4)",
    );
    assert_rejected(
        &[("remote.storage.enable", "true")],
        "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log \
         storage.",
    );
}

#[test]
fn values_parse_as_in_java() {
    let none = Overrides::new();
    let given = overrides(&[
        ("segment.bytes", " +1048576\t"),
        ("preallocate", "TRUE"),
        ("cleanup.policy", " compact , delete "),
        ("leader.replication.throttled.replicas", "0:1,1:2"),
        ("follower.replication.throttled.replicas", "*"),
        ("retention.ms", "-1"),
    ]);
    let config = TopicConfig::validate(&given, Layers::fixed(&none, &none)).unwrap();
    assert_eq!((config.segment_bytes, config.preallocate, config.retention_ms), (1 << 20, true, None));
    assert_eq!(config.cleanup, Cleanup { compact: true, delete: true });
    let kept_for_ever = overrides(&[("cleanup.policy", "")]);
    let config = TopicConfig::validate(&kept_for_ever, Layers::fixed(&none, &none)).unwrap();
    assert_eq!(config.cleanup, Cleanup { compact: false, delete: false });
}

#[test]
fn type_codes_match_kafka() {
    let kinds = [Kind::Bool, Kind::Text, Kind::Int, Kind::Short, Kind::Long, Kind::Double, Kind::List];
    assert_eq!(kinds.map(Kind::code), [1, 2, 3, 4, 5, 6, 7]);
}

//! Tests the table of unsupported settings against the names in Apache Kafka 4.4.0's `ConfigDef`.

use super::*;
use crate::config::{BrokerSettings, Lookup, Scope, lookup};

fn kafka_names() -> impl Iterator<Item = &'static str> {
    let rows = include_str!("../../testdata/kafka-4.4.0-configs.tsv").lines();
    rows.filter_map(|row| row.strip_prefix("broker\t")?.split('\t').next())
}

const TLS: (&str, &str) = ("listeners", "SSL://:9093");

fn error(pairs: &[(&str, &str)]) -> String {
    BrokerSettings::from_pairs(pairs.iter().copied()).err().map(|error| error.to_string()).unwrap_or_default()
}

#[test]
fn every_config_of_kafka_is_implemented_or_classified() {
    for name in kafka_names() {
        assert!(!matches!(lookup(Scope::Broker, name), Lookup::Unknown), "{name}");
    }
}

#[test]
fn each_name_has_one_row() {
    for (origin, treatment, name) in rows() {
        assert_eq!(row(name), Some((origin, treatment)), "{name}");
        let is_implemented = matches!(lookup(Scope::Broker, name), Lookup::Known(_));
        assert_eq!(is_implemented, name == "authorizer.class.name", "{name}");
        assert!(matches!(lookup(Scope::Topic, name), Lookup::Unknown), "{name}");
    }
}

#[test]
fn custom_class_is_refused_unless_its_feature_cannot_be_used() {
    let classes = kafka_names().filter(|name| name.ends_with(".class") || name.ends_with(".class.name"));
    let ignored: Vec<&str> =
        classes.filter(|name| !error(&[(name, "com.example.Own")]).contains(name)).collect();
    let expected = [
        "group.share.dlq.manager.class.name",
        "group.streams.topology.description.plugin.class",
        "remote.log.metadata.manager.class.name",
        "remote.log.storage.manager.class.name",
    ];
    assert_eq!(ignored, expected);
    assert_eq!(error(&[("create.topic.policy.class.name", " ")]), "");
}

#[test]
fn protection_is_refused_only_where_it_would_apply() {
    let authorizer = ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    for (setting, refused_with, accepted_with) in [
        (("ssl.provider", "BCJSSE"), TLS, authorizer),
        (("listener.name.ssl.ssl.trustmanager.algorithm", "SPIFFE"), TLS, authorizer),
        (("ssl.crl.location", "/crl.pem"), TLS, authorizer),
        (("kafka_enable_authorization", "true"), TLS, authorizer),
        (("redpanda.enable_sasl", "true"), TLS, ("redpanda.enable_sasl", "False")),
        (("confluent.tier.enable", "true"), TLS, ("confluent.tier.enable", "false")),
    ] {
        assert!(error(&[setting, refused_with]).contains(setting.0), "{setting:?}");
        assert_eq!(error(&[setting, accepted_with]), "");
    }
    assert_eq!(error(&[TLS, ("ssl.trustmanager.algorithm", "PKIX")]), "");
}

#[test]
fn one_error_names_all_refused_settings() {
    let pairs = [
        ("alter.config.policy.class.name", "a.B"),
        ("enable.fips", "true"),
        ("ssl.provider", "BCJSSE"),
        ("listener.name.ssl.max.connections", "few"),
        TLS,
    ];
    let error = error(&pairs);
    assert!(pairs[..4].iter().all(|(name, _)| error.contains(name)), "{error}");
}

#[test]
fn invalid_limit_of_a_plaintext_listener_is_refused() {
    assert!(error(&[("listener.name.plaintext.max.connections", "few")]).starts_with("Invalid value few"));
}

//! Config values as operators type them, and the text that DescribeConfigs returns for them.

use super::*;
use crate::config::entry::row;
use crate::config::{BrokerSettings, ConnectionLimits, Layers, Overrides, TopicConfig, check_dynamic};

#[test]
fn described_text_is_the_parsed_value_as_kafka_prints_it() {
    for (name, text, described) in [
        ("retention.ms", " +05 ", "5"),
        ("preallocate", "TRUE", "true"),
        ("compression.type", " gzip ", "gzip"),
        ("min.cleanable.dirty.ratio", "1", "1.0"),
        ("cleanup.policy", " compact , delete ", "compact,delete"),
        ("cleanup.policy", "delete,compact,delete", "delete,compact"),
        ("cleanup.policy", " ", ""),
        ("leader.replication.throttled.replicas", "0:1 , 0:1", "0:1,0:1"),
        ("internal.segment.bytes", " 5", " 5"),
        ("retention.ms", "not valid", "not valid"),
    ] {
        assert_eq!(row(Scope::Topic, name).described(text), described, "{name}={text}");
    }
}

#[test]
fn out_of_range_double_is_printed_as_in_java() {
    let error = row(Scope::Topic, "min.cleanable.dirty.ratio").parse("2").unwrap_err().to_string();
    assert!(error.starts_with("Invalid value 2.0 for") && error.ends_with("no more than 1"), "{error}");
}

#[test]
fn stored_values_that_kafka_would_reject_load_but_cannot_be_set() {
    for (name, text) in
        [("log.cleaner.io.max.bytes.per.second", "inf"), ("max.connections.per.ip.overrides", "a b:1")]
    {
        assert!(row(Scope::Broker, name).parse(text).is_ok(), "{name}");
        assert!(check_dynamic(&Overrides::from([(name.into(), text.into())]), true).is_err(), "{name}");
    }
}

#[test]
fn any_negative_broker_retention_means_no_limit() {
    let (settings, _) = BrokerSettings::from_pairs([("log.retention.ms", "-5")]).unwrap();
    let none = Overrides::new();
    assert_eq!(TopicConfig::in_force(&Layers::fixed(&settings.given, &none)).retention_ms, None);
}

#[test]
fn zero_connections_per_ip_needs_overrides() {
    let zero = ("max.connections.per.ip", "0");
    let error = BrokerSettings::from_pairs([zero]).unwrap_err().to_string();
    assert!(error.contains("max.connections.per.ip.overrides"), "{error}");
    let (settings, _) =
        BrokerSettings::from_pairs([zero, ("max.connections.per.ip.overrides", "a:5,b:-1")]).unwrap();
    let none = Overrides::new();
    let limits = ConnectionLimits::of(&Layers::fixed(&settings.given, &none));
    assert_eq!((limits.per_ip, limits.overrides), (0, vec![("a".to_owned(), 5), ("b".to_owned(), 0)]));
}

#[test]
fn controller_listener_is_plaintext_without_a_protocol_map() {
    let pairs = [("listeners", "PLAINTEXT://:1,QUORUM://:2"), ("controller.listener.names", "quorum")];
    assert_eq!(BrokerSettings::from_pairs(pairs).unwrap().0.controller_listeners[0].name, "QUORUM");
}

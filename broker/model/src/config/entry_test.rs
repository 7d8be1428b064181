//! Compares the table with the scope, name, type and default in Apache Kafka 4.4.0's `ConfigDef`s.

use super::*;

const KAFKA: &str = include_str!("../../testdata/kafka-4.4.0-configs.tsv");

/// Configs whose default deliberately differs from Kafka's, or that Kafka requires and has no default for.
const OWN_DEFAULTS: &[&str] = &[
    "controller.listener.names",
    "group.initial.rebalance.delay.ms",
    "listeners",
    "log.dir",
    "log.flush.interval.messages",
    "node.id",
    "process.roles",
    "streams.assignor.name",
    "flush.messages",
];

#[test]
fn table_matches_kafka_config_names_types_and_defaults() {
    let mut others = Vec::new();
    for line in KAFKA.lines() {
        let [scope, name, kind, default] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let scope = match scope {
            "broker" => Scope::Broker,
            "topic" => Scope::Topic,
            _ => Scope::Group,
        };
        let entry = match lookup(scope, name) {
            Lookup::Known(entry) => entry,
            Lookup::KafkaOnly => continue,
            Lookup::Unknown => panic!("{line}"),
        };
        assert_eq!(entry.kind.name(), kind, "{name}");
        // Java prints lists in brackets.
        let default = (default != "null").then(|| entry.parse(default.trim_matches(['[', ']'])));
        if default != entry.default.map(|text| entry.parse(text)) {
            others.push(name);
        }
    }
    assert_eq!(others, OWN_DEFAULTS);
}

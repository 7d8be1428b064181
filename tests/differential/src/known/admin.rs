//! Listed differences in admin requests and in what the brokers offer.

use super::{Known, SERVER_ERROR, has_repeats, response, state};
use crate::case::elements;
use crate::compare::Difference;
use serde_json::Value;
use std::collections::BTreeSet;

pub const KNOWN: &[Known] = &[
    response("missing-apis", |d| {
        let key = d.key_in("ApiKeys").and_then(|key| key.parse::<i16>().ok());
        let offered = |key| protocol::supported().iter().any(|api| api.key as i16 == key);
        d.tidemark.is_null() && key.is_some_and(|key| !offered(key))
    }),
    response("telemetry-apis", |d| d.kafka.is_null() && matches!(d.key_in("ApiKeys"), Some("71" | "72"))),
    response("one-metadata-version", |d| {
        d.key_in("SupportedFeatures") == Some("metadata.version")
            && (d.field() == "MinVersion" || d.field() == "MaxVersion")
    }),
    state("unnamed-topic", |d| {
        let unnamed = |topic: &&Value| topic["Name"].as_str().is_none_or(str::is_empty);
        (d.api("Metadata") || d.api("DescribeTopicPartitions"))
            && d.kafka_has(SERVER_ERROR)
            && d.requested_elements("Topics").iter().any(unnamed)
    }),
    response("repeated-reassignment", |d| d.api("AlterPartitionReassignments") && repeats_a_partition(d)),
    state("colliding-topics", |d| {
        let names = d.requested_elements("Topics").into_iter().filter_map(|topic| topic["Name"].as_str());
        let distinct: BTreeSet<&str> = names.collect();
        d.api("CreateTopics")
            && d.tidemark == "INVALID_TOPIC_EXCEPTION"
            && has_repeats(distinct.iter().map(|name| name.replace('.', "_")))
    }),
    response("reassignment-flag", |d| d.field() == "AllowReplicationFactorChange" && *d.kafka == true),
    state("repeated-quota-entity", |d| {
        let entities = d.requested("Entity");
        let sorted = |entity: &&Value| {
            let mut parts: Vec<String> = elements(entity).iter().map(Value::to_string).collect();
            parts.sort();
            parts
        };
        let repeats_a_type =
            |entity: &&Value| has_repeats(elements(entity).iter().map(|part| &part["EntityType"]));
        d.api("AlterClientQuotas")
            && (has_repeats(entities.iter().map(sorted)) || entities.iter().any(repeats_a_type))
    }),
];

/// Whether the request names a partition of the topic in the path twice.
fn repeats_a_partition(d: &Difference) -> bool {
    let topic = d.key_in("Responses").map(|key| key.replace(crate::regroup::AGAIN, ""));
    let entries =
        d.requested_elements("Topics").into_iter().filter(|entry| entry["Name"].as_str() == topic.as_deref());
    let partitions = entries.flat_map(|entry| elements(&entry["Partitions"]));
    has_repeats(partitions.map(|partition| partition["PartitionIndex"].as_i64().unwrap_or(0)))
}

//! The listed difference `repeated-entries`: how a response groups entries that the request repeats or leaves
//! empty.
//!
//! Clients read these responses as maps. Two responses that are equal after regrouping give a client the same
//! map.

use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// The id of the difference in docs/reference/differences-from-kafka.md.
pub const ID: &str = "repeated-entries";

/// The APIs in which Tidemark groups entries differently from Kafka.
pub const APIS: &[&str] = &[
    "AddPartitionsToTxn",
    "DescribeGroups",
    "DescribeTransactions",
    "Fetch",
    "ListOffsets",
    "OffsetCommit",
    "OffsetDelete",
    "OffsetFetch",
    "Produce",
    "TxnOffsetCommit",
];

/// The suffix that normalisation appends to a repeated key.
pub const AGAIN: &str = " again";

/// The fields that hold the partitions of a topic.
const PARTITIONS: [&str; 3] = ["Partitions", "PartitionResponses", "ResultsByPartition"];

/// Merges the entries of one topic, and removes topics without partitions and entries that equal an earlier
/// one.
pub fn regroup(value: &Value) -> Value {
    match value {
        Value::Object(entries) if entries.keys().all(|key| key.starts_with('[')) => merge(&[value]),
        Value::Object(fields) => fields.iter().map(|(name, field)| (name, regroup(field))).collect(),
        _ => value.clone(),
    }
}

/// One list with the regrouped entries of all `lists`.
fn merge(lists: &[&Value]) -> Value {
    let mut by_key = BTreeMap::<String, Vec<&Value>>::new();
    for (key, entry) in lists.iter().filter_map(|list| list.as_object()).flatten() {
        by_key.entry(key.replace(AGAIN, "")).or_default().push(entry);
    }
    let mut merged = Map::new();
    for (mut key, entries) in by_key {
        let mut distinct: Vec<Value> = entries.iter().map(|entry| regroup(entry)).collect();
        if let Some(name) = PARTITIONS.into_iter().find(|name| entries[0].get(name).is_some()) {
            distinct.truncate(1);
            distinct[0][name] = merge(&entries.iter().map(|entry| &entry[name]).collect::<Vec<_>>());
            distinct.retain(|topic| topic[name].is_object());
        }
        distinct.sort_by_cached_key(Value::to_string);
        distinct.dedup();
        for entry in distinct {
            merged.insert(key.clone(), entry);
            key.insert_str(key.len() - 1, AGAIN);
        }
    }
    if merged.is_empty() { Value::Array(Vec::new()) } else { Value::Object(merged) }
}

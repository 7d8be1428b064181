//! The listed difference `repeated-entries`: how a response groups entries that the request repeats or leaves empty.
//!
//! Clients read these responses as maps. Two responses that are equal after regrouping give a client the same map.

use serde_json::{Map, Value};

/// The id of the difference in docs/compatibility.md.
pub const ID: &str = "repeated-entries";

/// The APIs in which Tidemark groups entries differently from Kafka.
pub const APIS: &[&str] =
    &["DescribeGroups", "Fetch", "ListOffsets", "OffsetCommit", "OffsetDelete", "OffsetFetch", "Produce"];

/// What the normalisation appends to the key of an entry that is not the first with its key.
pub const AGAIN: &str = " again";

/// The fields that hold the partitions of a topic.
const PARTITIONS: [&str; 2] = ["Partitions", "PartitionResponses"];

/// Merges the entries of one topic, and removes topics without partitions and entries that equal an earlier one.
pub fn regroup(value: &Value) -> Value {
    let Value::Object(fields) = value else { return value.clone() };
    let mut regrouped = Map::new();
    for (key, item) in fields {
        let item = regroup(item);
        if !key.starts_with('[') {
            regrouped.insert(key.clone(), item);
        } else if !PARTITIONS.iter().any(|name| item[name].as_array().is_some_and(Vec::is_empty)) {
            add(&mut regrouped, key, item);
        }
    }
    if regrouped.is_empty() { Value::Array(Vec::new()) } else { Value::Object(regrouped) }
}

fn add(entries: &mut Map<String, Value>, key: &str, item: Value) {
    let mut key = key.replace(AGAIN, "");
    while let Some(earlier) = entries.get_mut(&key) {
        if let Some(name) = PARTITIONS.into_iter().find(|name| item[name].is_object())
            && let Value::Object(partitions) = &mut earlier[name]
        {
            for (index, partition) in item[name].as_object().into_iter().flatten() {
                add(partitions, index, partition.clone());
            }
            return;
        }
        if *earlier == item {
            return;
        }
        key.insert_str(key.len() - 1, AGAIN);
    }
    entries.insert(key, item);
}

//! Removes from a response what differs between two correct brokers: generated ids, addresses, clock times,
//! the wording of messages, and the order of lists that Kafka builds from hash tables.

use super::RESERVED;
use super::symbols::{MEMBER_UUID_LENGTH, Symbols, is_member_id};
use crate::batch;
use crate::codec::{ZERO_UUID, unhex};
use protocol::ErrorCode;
use serde_json::{Map, Value, json};

/// Free text. Clients show it and do not interpret it.
const WORDING: &[&str] = &["BatchIndexErrorMessage", "Documentation", "ErrorMessage", "StatusDetail"];

/// Fields whose value belongs to one node or one moment, by API (`*` for all). Only the sign of a number is
/// compared, and whether a string is empty.
const NODE_SPECIFIC: &[(&str, &str)] = &[
    ("*", "ClusterId"),
    ("*", "Hmac"),
    ("*", "Port"),
    ("*", "TokenId"),
    ("ApiVersions", "FinalizedFeaturesEpoch"),
    ("DescribeLogDirs", "LogDir"),
    ("DescribeLogDirs", "TotalBytes"),
    ("DescribeLogDirs", "UsableBytes"),
    ("DescribeQuorum", "HighWatermark"),
    ("DescribeQuorum", "LastCaughtUpTimestamp"),
    ("DescribeQuorum", "LastFetchTimestamp"),
    ("DescribeQuorum", "LeaderEpoch"),
    ("DescribeQuorum", "LogEndOffset"),
    ("Fetch", "SessionId"),
];

/// Broker configs whose values are the addresses and directories of one node.
const NODE_CONFIGS: &[&str] = &["advertised.listeners", "controller.quorum.voters", "listeners", "log.dirs"];

/// The fields that identify an element of a list. A list of such elements is compared without regard to
/// order.
const KEYS: &[&str] = &[
    "ApiKey",
    "BrokerId",
    "Entity",
    "EntityType",
    "Feature",
    "GroupId",
    "Key",
    "Mechanism",
    "MemberId",
    "Name",
    "Partition",
    "PartitionId",
    "PartitionIndex",
    "Index",
    "Principal",
    "ProducerId",
    "ResourceType",
    "ResourceName",
    "SubtopologyId",
    "TokenId",
    "Topic",
    "TopicName",
    "TopicId",
    "TransactionalId",
    "User",
];

/// Lists whose order has a meaning, by API.
const ORDERED: &[(&str, &str)] = &[
    ("DescribeConfigs", "Synonyms"),
    ("DescribeTopicPartitions", "Partitions"),
    ("DescribeTopicPartitions", "Topics"),
    ("LeaveGroup", "Members"),
];

/// A timestamp this soon after the start of a case comes from the broker's clock. Generators avoid the range.
const CLOCK_RANGE: std::ops::Range<i64> = 0..600_000;

/// Timestamps within this many milliseconds of the start of a case are shown relative to it.
const RELATIVE_RANGE: u64 = 400 * 86_400_000;

/// Normalises a response of `api`.
pub fn normalize(api: &str, symbols: &Symbols, response: &Value) -> Value {
    Normalizer { api, symbols }.value("", response)
}

struct Normalizer<'a> {
    api: &'a str,
    symbols: &'a Symbols,
}

impl Normalizer<'_> {
    fn value(&self, name: &str, value: &Value) -> Value {
        if NODE_SPECIFIC.iter().any(|(api, field)| *field == name && ["*", self.api].contains(api)) {
            let set = value.as_i64().is_some_and(|n| n > 0) || value.as_str().is_some_and(|s| !s.is_empty());
            return if set { json!("(set)") } else { value.clone() };
        }
        match value {
            Value::Object(fields) => self.structure(fields),
            Value::Array(items) => self.list(name, items),
            Value::String(text) => self.text(name, text),
            Value::Number(number) => number.as_i64().map_or_else(|| value.clone(), |n| self.number(name, n)),
            // Clients treat null records like empty ones.
            Value::Null if name == "Records" => json!([]),
            _ => value.clone(),
        }
    }

    fn structure(&self, fields: &Map<String, Value>) -> Value {
        let name = fields.get("Name").and_then(Value::as_str).unwrap_or_default();
        let omitted: &[&str] = if NODE_CONFIGS.contains(&name) { &["Value"] } else { &[] };
        let compared =
            fields.iter().filter(|(name, _)| !WORDING.iter().chain(omitted).any(|other| other == name));
        compared.map(|(name, value)| (name, self.value(name, value))).collect()
    }

    fn list(&self, name: &str, items: &[Value]) -> Value {
        // Assignors may choose different partitions.
        if ["ConsumerGroup", "StreamsGroup"].iter().any(|it| self.api.starts_with(it)) && name == "Partitions"
        {
            return json!(format!("{} partitions", items.len()));
        }
        let items = items.iter().map(|item| self.value(name, item));
        let keyed: Vec<(String, Value)> = items.map(|item| (key(&item), item)).collect();
        // Topics, groups and quotas of the test itself and of earlier cases.
        let mut keyed: Vec<_> = keyed.into_iter().filter(|(key, _)| !key.contains(RESERVED)).collect();
        if (self.api, name) == ("DescribeTransactions", "Partitions") {
            keyed.sort_by_key(|(_, partition)| partition.as_i64());
        }
        if name == "SubscribedTopicNames" {
            keyed.sort_by_key(|(_, topic)| topic.to_string());
        }
        if ORDERED.contains(&(self.api, name)) || keyed.iter().all(|(key, _)| key.is_empty()) {
            return keyed.into_iter().map(|(_, item)| item).collect();
        }
        keyed.sort_by_cached_key(|(_, item)| item.to_string());
        let mut map = Map::new();
        for (mut key, item) in keyed {
            while map.contains_key(&format!("[{key}]")) {
                key.push_str(crate::regroup::AGAIN);
            }
            map.insert(format!("[{key}]"), item);
        }
        Value::Object(map)
    }

    fn text(&self, name: &str, text: &str) -> Value {
        let symbols = self.symbols;
        let unprefixed = |text: &str| text.replace(&symbols.prefix, "~");
        match name {
            "Records" => self.value("batches", &batch::decode(&unhex(text))),
            "ClientInstanceId" if text != ZERO_UUID => json!("(set)"),
            "TopicId" if text == ZERO_UUID => json!("none"),
            "TopicId" => {
                let known = symbols.topic_ids.iter().find(|(id, _)| id == text);
                json!(
                    known.map_or("another id".to_owned(), |(_, name)| format!("id of {}", unprefixed(name)))
                )
            }
            "MemberId" | "Leader" if is_member_id(text) => {
                let start = &text[..text.len() - MEMBER_UUID_LENGTH];
                let Some(at) = symbols.member_ids.iter().position(|(id, _)| id == text) else {
                    return json!(format!("{start}-(id not yet returned)"));
                };
                let client = &symbols.member_ids[at].1;
                let earlier = symbols.member_ids[..at].iter().filter(|(_, other)| other == client).count();
                json!(format!("{start}-(id {} of {client})", earlier + 1))
            }
            "Assignment" | "MemberAssignment" | "MemberMetadata" => {
                json!(unprefixed(&unhex(text).escape_ascii().to_string()))
            }
            "Metadata" if self.api == "JoinGroup" => self.text("MemberMetadata", text),
            _ => json!(unprefixed(text)),
        }
    }

    fn number(&self, name: &str, number: i64) -> Value {
        if name.ends_with("ErrorCode") {
            return json!(error_name(number));
        }
        if matches!(name, "ProducerId" | "producer_id")
            && let Some(placeholder) = self.symbols.producers.placeholder(number)
        {
            return json!(placeholder);
        }
        let is_producer = (self.api, name) == ("InitProducerId", "ProducerId") && number >= 0;
        if is_producer || name == "SubscriptionId" && number != 0 {
            return json!("(set)");
        }
        match number.checked_sub(self.symbols.start) {
            Some(offset) if CLOCK_RANGE.contains(&offset) => json!("(clock)"),
            Some(offset @ 0..) if self.api.ends_with("DelegationToken") => {
                json!(format!("(clock) + {} ms", offset - offset % CLOCK_RANGE.end))
            }
            Some(offset) if offset.unsigned_abs() < RELATIVE_RANGE => json!(format!("T{offset:+}")),
            _ => json!(number),
        }
    }
}

/// The values of the fields that identify an element; empty if it has none.
fn key(item: &Value) -> String {
    let part = |name: &&str| match item.get(*name)? {
        _ if *name == "TopicId" && item["Name"].is_string() => None,
        Value::String(text) if text.is_empty() => Some("\"\"".to_owned()),
        Value::String(text) => Some(text.clone()),
        Value::Object(entity) => Some(
            entity.values().map(|part| format!("{}={}", part["EntityType"], part["EntityName"])).collect(),
        ),
        other => Some(other.to_string()),
    };
    KEYS.iter().filter_map(part).collect::<Vec<_>>().join(" ")
}

/// An error code as Kafka spells it, such as `INVALID_RECORD`.
fn error_name(code: i64) -> String {
    let error = ErrorCode::from_code(code as i16);
    if error as i64 != code {
        return format!("error {code}");
    }
    let mut name = String::new();
    for letter in format!("{error:?}").chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_uppercase());
    }
    name
}

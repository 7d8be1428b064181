//! Replaces the placeholders of a request with the values that are valid for one broker and one run.
//!
//! | placeholder | value |
//! |---|---|
//! | `~` in a string | a prefix that is unique to this run of the case |
//! | `T+5`, `T-5` | a timestamp in milliseconds, relative to the start of the case |
//! | a topic name in `TopicId` | the topic's id; by default the id of the topic in `Name` or `Topic` |
//! | `$member` and a suffix | the member id that the coordinator last gave to this client; empty without one |
//! | `$generation` | the last generation in a JoinGroup response |
//! | `$consumer_epoch0`, `$owned0` | the epoch and the assignment that the member `consumer0` last received |
//! | `$producer0`, `$epoch0`, `$sequence0` | the state of a transactional producer (`producers.rs`) |
//! | `$session` | the last fetch session id |
//! | `$hmac` | the HMAC of the last delegation token that was created |
//! | `$log_dir` | the broker's log directory |
//! | an object in `Records` | a record batch (`batch/mod.rs`) |
//! | `subscribe:` and topics in `Metadata` | a subscription of the consumer protocol |

use super::producers::Producers;
use crate::batch;
use crate::case::{Step, elements, find_all};
use crate::codec::{ZERO_UUID, hex};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use tidemark_wire_tests::schema::Field;

/// The timestamp of a record that has none in its description, relative to the start of the case.
const DEFAULT_TIMESTAMP: i64 = -60_000;

const UNKNOWN_MEMBER_ID: i64 = 25;

/// The values of the placeholders on one broker.
#[derive(Default)]
pub struct Symbols {
    /// The value of `~`.
    pub prefix: String,
    /// The value of `T`, in milliseconds since the epoch.
    pub start: i64,
    /// The value of `$log_dir`.
    pub log_dir: String,
    /// Every topic id in this case, with the topic's name, oldest first.
    pub topic_ids: Vec<(String, String)>,
    /// Every member id in this case, with its placeholder, oldest first.
    pub member_ids: Vec<(String, String)>,
    /// The transactional producers.
    pub producers: Producers,
    current_members: BTreeMap<String, String>,
    /// The values of `$consumer_epoch0`, `$owned0` and so on.
    consumers: BTreeMap<String, Value>,
    generation: i64,
    session: i64,
    hmac: String,
}

impl Symbols {
    /// The symbols at the start of a case.
    pub fn new(prefix: &str, start: i64, log_dir: &str) -> Symbols {
        Symbols { prefix: prefix.to_owned(), start, log_dir: log_dir.to_owned(), ..Symbols::default() }
    }

    /// Resolves a structure of a request whose schema is `fields`.
    pub fn resolve(&mut self, fields: &[Field], version: i16, value: &Value) -> Value {
        let mut resolved = Map::new();
        for (name, value) in value.as_object().into_iter().flatten() {
            let field = fields.iter().find(|field| field.name == *name);
            let field = field.unwrap_or_else(|| panic!("the schema has no field {name}"));
            resolved.insert(name.clone(), self.resolve_field(field, version, value));
        }
        let has =
            |name: &str| fields.iter().any(|field| field.name == name && field.versions.contains(version));
        for name in ["Name", "Topic"] {
            if has("TopicId") && !has(name) && value["TopicId"].is_null() && value[name].is_string() {
                let id = self.topic_id(resolved[name].as_str().unwrap_or_default());
                resolved.insert("TopicId".to_owned(), json!(id));
            }
        }
        Value::Object(resolved)
    }

    fn resolve_field(&mut self, field: &Field, version: i16, value: &Value) -> Value {
        match value {
            Value::Array(items) => {
                items.iter().map(|item| self.resolve_field(field, version, item)).collect()
            }
            Value::Object(_) if field.ty == "records" => {
                let batch = self.producers.resolve_batch(value);
                json!(hex(&batch::encode(&self.resolve_times(&batch), self.start + DEFAULT_TIMESTAMP)))
            }
            Value::Object(_) => self.resolve(&field.fields, version, value),
            Value::String(text) => self.resolve_text(&field.ty, text),
            _ => value.clone(),
        }
    }

    fn resolve_text(&mut self, ty: &str, text: &str) -> Value {
        if let Some(number) = self.producers.resolve(text) {
            return json!(number);
        }
        let named = text.replace('~', &self.prefix);
        match (ty, text) {
            ("uuid", _) => json!(self.topic_id(&named)),
            ("bytes", "$hmac") => json!(self.hmac),
            ("bytes", _) => {
                json!(hex(&named.strip_prefix("subscribe:").map_or(named.clone().into(), subscription)))
            }
            ("int64", _) => self.resolve_times(&json!(text)),
            (_, "$generation") => json!(self.generation),
            (_, "$session") => json!(self.session),
            (_, "$log_dir") => json!(self.log_dir),
            _ if text.starts_with("$consumer_epoch") => self.consumers.get(text).cloned().unwrap_or(json!(1)),
            _ if text.starts_with("$owned") => self.consumers.get(text).cloned().unwrap_or(json!([])),
            _ if text.starts_with("$member") => {
                json!(self.current_members.get(text).map_or("", String::as_str))
            }
            _ => json!(named),
        }
    }

    fn resolve_times(&self, value: &Value) -> Value {
        match value {
            Value::Array(items) => items.iter().map(|item| self.resolve_times(item)).collect(),
            Value::Object(fields) => fields.iter().map(|(name, v)| (name, self.resolve_times(v))).collect(),
            _ => {
                let offset = value.as_str().and_then(|text| text.strip_prefix('T')?.parse::<i64>().ok());
                offset.map_or_else(|| value.clone(), |offset| json!(self.start + offset))
            }
        }
    }

    /// The last known id of a topic. A topic without one gets an id that no broker knows.
    fn topic_id(&mut self, name: &str) -> String {
        if let Some((id, _)) = self.topic_ids.iter().rfind(|(_, known)| known == name) {
            return id.clone();
        }
        let id = format!("{:032x}", 0xdead_0000_u32 as usize + self.topic_ids.len());
        self.topic_ids.push((id.clone(), name.to_owned()));
        id
    }

    /// Records the topic ids in a CreateTopics or Metadata response.
    pub fn learn_topics(&mut self, response: &Value) {
        for topic in elements(&response["Topics"]) {
            if let (Some(id), Some(name)) = (topic["TopicId"].as_str(), topic["Name"].as_str())
                && id != ZERO_UUID
                && self.topic_ids.iter().all(|(known, _)| known != id)
            {
                self.topic_ids.push((id.to_owned(), name.to_owned()));
            }
        }
    }

    /// Records the ids that a response assigns, as a client does.
    pub fn learn(&mut self, step: &Step, response: &Value) {
        self.learn_topics(response);
        self.producers.learn(step, response);
        if let Some(session) = response["SessionId"].as_i64().filter(|session| *session != 0) {
            self.session = session;
        }
        if let Some(hmac) = response["Hmac"].as_str().filter(|hmac| !hmac.is_empty()) {
            self.hmac = hmac.to_owned();
        }
        if step.api == "ConsumerGroupHeartbeat" || step.api == "StreamsGroupHeartbeat" {
            self.learn_heartbeat(response);
        }
        if step.api != "JoinGroup" {
            return;
        }
        if response["ErrorCode"] == 0 {
            self.generation = response["GenerationId"].as_i64().unwrap_or_default();
        }
        // A client that restarts sends an empty member id; its instance id then identifies it.
        let client = match (step.body["MemberId"].as_str(), step.body["GroupInstanceId"].as_str()) {
            (Some(member), _) if member.starts_with("$member") => member.to_owned(),
            (_, Some(instance)) => instance.replace("instance", "$member"),
            _ => "$member".to_owned(),
        };
        let id = response["MemberId"].as_str().unwrap_or_default();
        if response["ErrorCode"] == UNKNOWN_MEMBER_ID {
            self.current_members.remove(&client);
        } else if is_member_id(id) {
            if self.member_ids.iter().all(|(known, _)| known != id) {
                self.member_ids.push((id.to_owned(), client.clone()));
            }
            self.current_members.insert(client, id.to_owned());
        }
    }

    fn learn_heartbeat(&mut self, response: &Value) {
        let Some(client) = response["MemberId"].as_str().and_then(|id| id.strip_prefix("consumer")) else {
            return;
        };
        if response["MemberEpoch"].as_i64() > Some(0) {
            self.consumers.insert(format!("$consumer_epoch{client}"), response["MemberEpoch"].clone());
        }
        let assignments = [&response["Assignment"]["TopicPartitions"], &response["ActiveTasks"]];
        if let Some(owned) = assignments.into_iter().find(|it| it.is_array()) {
            self.consumers.insert(format!("$owned{client}"), owned.clone());
        }
    }

    /// The transactional ids that have a producer id.
    pub fn transactional_ids(&self) -> Vec<String> {
        self.producers.transactional_ids().map(|id| id.replace('~', &self.prefix)).collect()
    }

    /// The resolved values of the field `name` in all steps.
    pub fn names_in(&self, steps: &[Step], name: &str) -> Vec<String> {
        let texts = steps.iter().flat_map(|step| find_all(&step.body, name)).filter_map(Value::as_str);
        let names: std::collections::BTreeSet<_> =
            texts.map(|text| text.replace('~', &self.prefix)).collect();
        names.into_iter().collect()
    }
}

/// A coordinator builds a member id from the client id or instance id, a hyphen and a UUID.
pub fn is_member_id(text: &str) -> bool {
    text.len() > MEMBER_UUID_LENGTH && text.matches('-').count() >= 5
}

/// The length of the UUID in a member id, with the hyphen before it.
pub const MEMBER_UUID_LENGTH: usize = 37;

/// Version 0 of the consumer protocol's subscription, for topics separated by commas.
fn subscription(topics: &str) -> Vec<u8> {
    let topics: Vec<&str> = topics.split_terminator(',').collect();
    let mut out = vec![0, 0];
    out.extend((topics.len() as i32).to_be_bytes());
    for topic in topics {
        out.extend((topic.len() as i16).to_be_bytes());
        out.extend(topic.as_bytes());
    }
    out.extend((-1_i32).to_be_bytes());
    out
}

//! The settings of the schema registry, and the topic configs that make a leader validate records against it.

use super::broker::BrokerSettings;
use super::layers::{Overrides, own_value};
use super::static_configs::StaticConfigs;
use super::value::Value;

/// The values of `confluent.*.subject.name.strategy`: the names of Confluent's classes.
pub(super) const STRATEGIES: &[&str] = &[
    "io.confluent.kafka.serializers.subject.TopicNameStrategy",
    "io.confluent.kafka.serializers.subject.RecordNameStrategy",
    "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy",
];

/// The values of `tidemark.*.schema.validation`.
pub(super) const MODES: &[&str] = &["none", "id", "payload"];

/// How the subject of a key or value is derived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SubjectNameStrategy {
    /// `TOPIC-key` or `TOPIC-value`.
    Topic,
    /// The full name of the record type.
    Record,
    /// `TOPIC-NAME`, with the full name of the record type.
    TopicRecord,
}

/// What a leader requires of the keys, or of the values, of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SchemaRule {
    /// Selects the subject that must contain the schema.
    pub strategy: SubjectNameStrategy,
    /// Whether the payload must also decode with the schema.
    pub decodes_payload: bool,
}

/// The schema validation of a topic. At least one of the two rules is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SchemaValidation {
    /// The rule for keys.
    pub key: Option<SchemaRule>,
    /// The rule for values.
    pub value: Option<SchemaRule>,
}

impl SchemaValidation {
    /// The validation that a topic's overrides ask for, if any. There are no broker defaults.
    pub fn of(own: &Overrides) -> Option<SchemaValidation> {
        let key = rule(
            own,
            ["confluent.key.schema.validation", "tidemark.key.schema.validation"],
            "confluent.key.subject.name.strategy",
        );
        let value = rule(
            own,
            ["confluent.value.schema.validation", "tidemark.value.schema.validation"],
            "confluent.value.subject.name.strategy",
        );
        (key.is_some() || value.is_some()).then_some(SchemaValidation { key, value })
    }
}

/// The stricter of Confluent's config and Tidemark's applies.
fn rule(own: &Overrides, [confluent, tidemark]: [&str; 2], strategy: &str) -> Option<SchemaRule> {
    let mode = own_value(own, tidemark).map(Value::text).filter(|mode| mode != "none");
    if mode.is_none() && !own_value(own, confluent).is_some_and(Value::bool) {
        return None;
    }
    let strategy = match own_value(own, strategy).map(Value::text) {
        Some(name) if name == STRATEGIES[1] => SubjectNameStrategy::Record,
        Some(name) if name == STRATEGIES[2] => SubjectNameStrategy::TopicRecord,
        _ => SubjectNameStrategy::Topic,
    };
    Some(SchemaRule { strategy, decodes_payload: mode.as_deref() == Some("payload") })
}

impl BrokerSettings {
    /// `tidemark.schema.registry.enable`.
    pub fn serves_schema_registry(&self) -> bool {
        StaticConfigs(&self.given).value("tidemark.schema.registry.enable").bool()
    }
}

#[cfg(test)]
#[path = "schema_validation_test.rs"]
mod tests;

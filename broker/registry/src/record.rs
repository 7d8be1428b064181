//! The keys and values of `_schemas`, in Confluent's JSON.

use crate::content::Content;
use crate::entities::null_as_default;
use crate::state::Found;
use crate::subject::context_of;
use crate::{Metadata, Reference, Registry, RuleSet};
use bytes::Bytes;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// A key and a value to append. A record without a value is a tombstone.
pub type Record = (Bytes, Option<Bytes>);

pub(crate) const AVRO: &str = "AVRO";
const TENANT: &str = "default";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum KeyType {
    Schema,
    Config,
    Mode,
    DeleteSubject,
    ClearSubject,
    Context,
    /// Other registries ignore it. With `reservedId`, it is the key of a reservation.
    Noop,
    /// The registry leaves such a record in the topic and does not read it.
    #[default]
    #[serde(other)]
    Unknown,
}

/// The fields of all key types, in the order in which Confluent writes them.
#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Key {
    pub keytype: KeyType,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tenant: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub context: Option<String>,
    #[serde(default)]
    pub magic: i32,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reserved_id: Option<i32>,
    /// The offset at which Redpanda expected the record.
    #[serde(skip_serializing)]
    pub seq: Option<i64>,
}

pub(crate) fn schema_key(subject: &str, version: i32) -> Bytes {
    let (subject, version) = (Some(subject.to_owned()), Some(version));
    encode(&Key { keytype: KeyType::Schema, subject, version, magic: 1, ..Key::default() })
}

/// The key of a config, a mode or the deletion of a subject.
pub(crate) fn subject_key(keytype: KeyType, subject: &str) -> Bytes {
    encode(&Key { keytype, subject: (!subject.is_empty()).then(|| subject.to_owned()), ..Key::default() })
}

pub(crate) fn context_key(context: &str) -> Bytes {
    let (tenant, context) = (Some(TENANT.to_owned()), Some(context.to_owned()));
    encode(&Key { keytype: KeyType::Context, tenant, context, ..Key::default() })
}

pub(crate) fn context_record(context: &str) -> Record {
    (context_key(context), Some(encode(&json!({"tenant": TENANT, "context": context}))))
}

/// The record of a config, a mode or the deletion of a subject. Its value repeats the subject.
pub(crate) fn subject_record(keytype: KeyType, subject: &str, mut fields: Map<String, Value>) -> Record {
    if !subject.is_empty() {
        fields.insert("subject".to_owned(), subject.into());
    }
    (subject_key(keytype, subject), Some(encode(&fields)))
}

/// The value of a version.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SchemaValue {
    subject: Option<String>,
    version: Option<i32>,
    pub id: i32,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_type: Option<String>,
    #[serde(default, deserialize_with = "null_as_default", skip_serializing_if = "Vec::is_empty")]
    references: Vec<Reference>,
    #[serde(skip_serializing_if = "Option::is_none")]
    metadata: Option<Metadata>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rule_set: Option<RuleSet>,
    schema: String,
    #[serde(default, deserialize_with = "null_as_default")]
    pub deleted: bool,
    #[serde(flatten, skip_serializing)]
    unknown: BTreeMap<String, IgnoredAny>,
}

impl SchemaValue {
    /// Whether the JSON may have had unknown fields, at the top or in a nested object.
    pub fn may_be_incomplete(&self) -> bool {
        !self.unknown.is_empty()
            || !self.references.is_empty()
            || self.metadata.is_some()
            || self.rule_set.is_some()
    }

    pub fn into_content(self) -> Content {
        Content {
            schema_type: self.schema_type.unwrap_or_else(|| AVRO.to_owned()),
            text: self.schema,
            references: self.references,
            metadata: self.metadata.and_then(Metadata::unless_empty),
            rule_set: self.rule_set.and_then(RuleSet::completed),
        }
    }
}

pub(crate) fn schema_record(subject: &str, version: i32, id: i32, content: Content, deleted: bool) -> Record {
    let value = SchemaValue {
        subject: Some(subject.to_owned()),
        version: Some(version),
        id,
        schema_type: Some(content.schema_type).filter(|name| name != AVRO),
        references: content.references,
        metadata: content.metadata,
        rule_set: content.rule_set,
        schema: content.text,
        deleted,
        unknown: BTreeMap::new(),
    };
    (schema_key(subject, version), Some(encode(&value)))
}

/// The record of a version again, marked as deleted.
pub(crate) fn soft_delete_record(found: Found) -> Record {
    let Found { subject, version, entry } = found;
    match entry.original.as_ref().and_then(|value| serde_json::from_slice::<Map<String, Value>>(value).ok()) {
        Some(mut fields) => {
            fields.insert("deleted".to_owned(), true.into());
            (schema_key(subject, version), Some(encode(&fields)))
        }
        None => schema_record(subject, version, entry.id, (*entry.content).clone(), true),
    }
}

impl Registry {
    /// The tombstones that remove a key in each of its spellings.
    pub(crate) fn tombstones(&self, key: Bytes) -> Vec<Record> {
        let others = self.spellings.range((key.clone(), Bytes::new())..).take_while(|(ours, _)| *ours == key);
        others.map(|(_, other)| other.clone()).chain([key.clone()]).map(|key| (key, None)).collect()
    }

    /// The reservation of an id, unless the topic has it.
    pub(crate) fn reservation(&self, context: &str, id: i32) -> Option<Record> {
        let known = self.ids.get(context)?.assignment(id).filter(|known| !known.is_reserved)?;
        let (context, reserved_id) = (Some(context.to_owned()), Some(id));
        let key = encode(&Key { keytype: KeyType::Noop, context, reserved_id, ..Key::default() });
        Some((key, Some(encode(&json!({"fingerprint": known.fingerprint.to_string()})))))
    }

    /// The records that delete a version permanently.
    pub(crate) fn hard_delete_records(&self, found: Found) -> impl Iterator<Item = Record> + use<> {
        let reservation = self.reservation(context_of(found.subject), found.entry.id);
        reservation.into_iter().chain(self.tombstones(schema_key(found.subject, found.version)))
    }
}

fn encode(value: &impl Serialize) -> Bytes {
    serde_json::to_vec(value).expect("all maps have text keys").into()
}

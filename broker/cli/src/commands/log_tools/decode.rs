//! Converts the records that the broker itself writes to JSON, by the tables of their schemas.
//!
//! A field of bytes is shown by its length, so SCRAM keys stay hidden. So do the values of secret configs.

use super::stream::Fields;
use crate::settings::is_secret;
use bytes::Bytes;
use log::offline::METADATA_TOPIC;
use records::batch::Record;
use records::codec::Reader;
use records::consumer_group::ConsumerRecord;
use records::control::{
    EndTxnMarker, KRaftVersionRecord, LeaderChangeMessage, SnapshotFooterRecord, SnapshotHeaderRecord,
    VotersRecord,
};
use records::group::GroupRecord;
use records::message::{Field, Message, Schema, Type};
use records::metadata::{ConfigRecord, MetadataRecord};
use records::share_group as share;
use records::share_state::{ShareSnapshotKey, ShareSnapshotValue, ShareUpdateKey, ShareUpdateValue};
use records::streams_group::StreamsRecord;
use records::transaction::{TransactionLogKey, TransactionLogValue};
use serde_json::{Map, Value, json};

/// The type IDs of a topic's records, with the schemas of their keys and values.
type Schemas = &'static [(i16, &'static Schema, &'static Schema)];

const GROUPS: &[Schemas] =
    &[GroupRecord::SCHEMAS, ConsumerRecord::SCHEMAS, SHARE_GROUPS, StreamsRecord::SCHEMAS];
const SHARE_GROUPS: Schemas = &[
    (10, share::ShareGroupMemberMetadataKey::SCHEMA, share::ShareGroupMemberMetadataValue::SCHEMA),
    (11, share::ShareGroupMetadataKey::SCHEMA, share::ShareGroupMetadataValue::SCHEMA),
    (
        12,
        share::ShareGroupTargetAssignmentMetadataKey::SCHEMA,
        share::ShareGroupTargetAssignmentMetadataValue::SCHEMA,
    ),
    (
        13,
        share::ShareGroupTargetAssignmentMemberKey::SCHEMA,
        share::ShareGroupTargetAssignmentMemberValue::SCHEMA,
    ),
    (
        14,
        share::ShareGroupCurrentMemberAssignmentKey::SCHEMA,
        share::ShareGroupCurrentMemberAssignmentValue::SCHEMA,
    ),
    (
        15,
        share::ShareGroupStatePartitionMetadataKey::SCHEMA,
        share::ShareGroupStatePartitionMetadataValue::SCHEMA,
    ),
];
const TRANSACTIONS: &[Schemas] = &[&[(0, TransactionLogKey::SCHEMA, TransactionLogValue::SCHEMA)]];
const SHARE_STATES: &[Schemas] = &[&[
    (0, ShareSnapshotKey::SCHEMA, ShareSnapshotValue::SCHEMA),
    (1, ShareUpdateKey::SCHEMA, ShareUpdateValue::SCHEMA),
]];

/// The names and schemas of control records, by type ID.
const CONTROL: [(&str, &Schema); 7] = [
    ("Abort", EndTxnMarker::SCHEMA),
    ("Commit", EndTxnMarker::SCHEMA),
    ("LeaderChange", LeaderChangeMessage::SCHEMA),
    ("SnapshotHeader", SnapshotHeaderRecord::SCHEMA),
    ("SnapshotFooter", SnapshotFooterRecord::SCHEMA),
    ("KRaftVersion", KRaftVersionRecord::SCHEMA),
    ("Voters", VotersRecord::SCHEMA),
];

/// The kind of records that a log has.
#[derive(Clone, Copy)]
pub enum Content {
    Client,
    Metadata,
    Coordinator(&'static [Schemas]),
}

impl Content {
    /// The content of the partition with this directory name, which may have been renamed.
    pub fn of(dir: &str) -> Content {
        let name = log::stray_dir_partition(dir).unwrap_or(dir);
        match name.rsplit_once('-').map(|(topic, _)| topic) {
            Some(METADATA_TOPIC) => Content::Metadata,
            Some("__consumer_offsets") => Content::Coordinator(GROUPS),
            Some("__transaction_state") => Content::Coordinator(TRANSACTIONS),
            Some("__share_group_state") => Content::Coordinator(SHARE_STATES),
            _ => Content::Client,
        }
    }

    /// The decoded fields of a record. `None` for a client's record, and for an unknown or malformed one.
    pub fn decode(self, record: &Record) -> Option<Fields> {
        match self {
            Content::Client => None,
            Content::Metadata => metadata(record.value.clone()?),
            Content::Coordinator(tables) => {
                let mut key = Reader::new(record.key.clone()?);
                let kind = key.i16().ok()?;
                let (_, of_key, of_value) = tables.iter().copied().flatten().find(|row| row.0 == kind)?;
                let value = match record.value.clone() {
                    Some(value) => versioned(of_value, value)?,
                    None => Value::Null,
                };
                let name = of_key.name.trim_end_matches("Key");
                Some(vec![("schema", json!(name)), ("key", message(of_key, &mut key, 0)?), ("value", value)])
            }
        }
    }
}

/// The decoded fields of a record in a control batch.
pub fn control(record: &Record) -> Option<Fields> {
    let kind = usize::from(u16::from_be_bytes(*record.key.as_ref()?.get(2..)?.first_chunk()?));
    let ((name, schema), value) = (CONTROL.get(kind)?, record.value.clone()?);
    // Only a transaction marker has a version prefix.
    let value =
        if kind < 2 { versioned(schema, value)? } else { message(schema, &mut Reader::new(value), 0)? };
    Some(vec![("control", json!(name)), ("value", value)])
}

fn metadata(value: Bytes) -> Option<Fields> {
    let mut reader = Reader::new(value);
    let [_frame, kind, version] =
        [(); 3].map(|()| reader.uvarint().ok().and_then(|it| i16::try_from(it).ok()));
    let (_, schema) = MetadataRecord::SCHEMAS.iter().find(|row| Some(row.0) == kind)?;
    let mut value = message(schema, &mut reader, version?)?;
    if schema.name == ConfigRecord::SCHEMA.name
        && is_secret(value["name"].as_str()?)
        && !value["value"].is_null()
    {
        value["value"] = json!("[hidden]");
    }
    Some(vec![("schema", json!(schema.name)), ("value", value)])
}

fn versioned(schema: &Schema, value: Bytes) -> Option<Value> {
    let mut reader = Reader::new(value);
    let version = reader.i16().ok()?;
    message(schema, &mut reader, version)
}

fn message(schema: &Schema, reader: &mut Reader, version: i16) -> Option<Value> {
    let is_flexible = schema.flexible.contains(version);
    schema.versions.contains(version).then(|| Decoder { version, is_flexible }.structure(schema, reader))?
}

#[derive(Clone, Copy)]
struct Decoder {
    version: i16,
    is_flexible: bool,
}

impl Decoder {
    /// The fields that the bytes have. A tagged field with its default value is absent.
    fn structure(self, schema: &Schema, reader: &mut Reader) -> Option<Value> {
        let is_tagged = |field: &&Field| field.tagged.contains(self.version);
        let mut object = Map::new();
        let mut add = |field: &Field, reader: &mut Reader| {
            let value = self.value(&field.ty, field.nullable.contains(self.version), reader)?;
            object.insert(field.name.to_owned(), value);
            Some(())
        };
        for field in
            schema.fields.iter().filter(|field| field.versions.contains(self.version) && !is_tagged(field))
        {
            add(field, reader)?;
        }
        for _ in 0..if self.is_flexible { reader.uvarint().ok()? } else { 0 } {
            let (tag, len) = (reader.uvarint().ok()?, reader.uvarint().ok()?);
            let bytes = reader.bytes(len as usize).ok()?;
            if let Some(field) = schema.fields.iter().filter(is_tagged).find(|field| field.tag == tag) {
                add(field, &mut Reader::new(bytes))?;
            }
        }
        Some(Value::Object(object))
    }

    fn value(self, ty: &Type, is_nullable: bool, reader: &mut Reader) -> Option<Value> {
        Some(match ty {
            Type::Bool => json!(reader.bool().ok()?),
            Type::Int8 => json!(reader.i8().ok()?),
            Type::Int16 => json!(reader.i16().ok()?),
            Type::Uint16 => json!(reader.u16().ok()?),
            Type::Int32 => json!(reader.i32().ok()?),
            Type::Uint32 => json!(reader.u32().ok()?),
            Type::Int64 => json!(reader.i64().ok()?),
            Type::Float64 => json!(reader.f64().ok()?),
            Type::Uuid => json!(reader.uuid().ok()?.to_string()),
            Type::String => json!(reader.nullable_string(self.is_flexible).ok()?),
            Type::Bytes | Type::Records => {
                json!(
                    reader.nullable_bytes(self.is_flexible).ok()?.map(|bytes| json!({"bytes": bytes.len()}))
                )
            }
            Type::Struct(_) if is_nullable && reader.i8().ok()? <= 0 => Value::Null,
            Type::Struct(schema) => self.structure(schema, reader)?,
            Type::Array(element) => match reader.long_length(self.is_flexible).ok()? {
                Some(len) => {
                    (0..len).map(|_| self.value(element, false, reader)).collect::<Option<Value>>()?
                }
                None => Value::Null,
            },
        })
    }
}

#[cfg(test)]
#[path = "decode_test.rs"]
mod tests;

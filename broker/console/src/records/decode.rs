//! Decodes keys and values by the schemas that they name.

use bytes::Bytes;
pub(super) use http::Side;
use records::batch::Record;
use schema::wire::{self, SchemaKey};
use schema::{JsonForm, Schema};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of schemas that one request keeps. At the limit it starts again with none.
const SCHEMAS_MAX: usize = 256;
/// Maximum number of lookups that fail in one request. Binary data can look like any number of schema ids, so
/// after these, only the schemas that are already loaded are used.
const FAILED_LOOKUPS_MAX: usize = 256;

/// The schema that a key or a value names. The two have different subjects, whose contexts may give one id to
/// different schemas.
pub(super) type Named = (Side, SchemaKey);

/// Why a record's schema cannot be used.
#[derive(Debug)]
pub(super) enum Unavailable {
    /// The bytes only look as if they named a schema.
    NotRegistered,
    /// The registry is not available, or an ACL is missing.
    Failed(String),
}

/// A key or a value that names a registered schema.
pub(super) struct Decoded<'a> {
    pub key: SchemaKey,
    pub schema: &'a Schema,
    /// The content, or why the bytes do not match the schema.
    pub json: Result<String, String>,
}

/// The schemas of the records in one request.
#[derive(Default)]
pub(super) struct Schemas {
    loaded: BTreeMap<Named, Schema>,
    failed: BTreeSet<Named>,
    /// Whether to forget the failed lookups at their limit, and go on.
    pub looks_up_all: bool,
    /// Why records may not have been decoded.
    pub problem: Option<String>,
}

impl Schemas {
    pub fn insert(&mut self, named: Named, result: Result<Schema, Unavailable>) {
        match result {
            Ok(schema) => {
                if self.loaded.len() >= SCHEMAS_MAX {
                    self.loaded.clear();
                }
                self.loaded.insert(named, schema);
            }
            Err(cause) => {
                if self.looks_up_all && self.failed.len() + 1 >= FAILED_LOOKUPS_MAX {
                    self.failed.clear();
                }
                self.failed.insert(named);
                if let Unavailable::Failed(why) = cause {
                    self.problem =
                        Some(format!("The records of the schema with {} are not decoded: {why}", named.1));
                } else if self.failed.len() >= FAILED_LOOKUPS_MAX {
                    let text = "Many records name schemas that are not registered. No more were looked up.";
                    self.problem.get_or_insert_with(|| text.to_owned());
                }
            }
        }
    }

    /// The schema that a key or value names. The error is a schema to [insert](Schemas::insert) first.
    pub fn of(&self, record: &Record, side: Side) -> Result<Option<&Schema>, Named> {
        unframe(record, side).map_or(Ok(None), |(key, _)| self.get((side, key)))
    }

    /// Like [`Schemas::of`], with the content.
    pub fn decode(&self, record: &Record, side: Side) -> Result<Option<Decoded<'_>>, Named> {
        let Some((key, payload)) = unframe(record, side) else { return Ok(None) };
        Ok(self.get((side, key))?.map(|schema| Decoded {
            key,
            schema,
            json: schema.decode(&payload, JsonForm::Plain).map_err(|why| why.to_string()),
        }))
    }

    fn get(&self, named: Named) -> Result<Option<&Schema>, Named> {
        match (self.loaded.get(&named), named.1) {
            (Some(schema), _) => Ok(Some(schema)),
            // Big-endian numbers often begin with five zero bytes, and no registry assigns such an id.
            (None, SchemaKey::Id(..=0)) => Ok(None),
            (None, _) if self.failed.contains(&named) || self.failed.len() >= FAILED_LOOKUPS_MAX => Ok(None),
            (None, _) => Err(named),
        }
    }
}

pub(super) fn bytes_of(record: &Record, side: Side) -> Option<&Bytes> {
    if side == Side::Key { record.key.as_ref() } else { record.value.as_ref() }
}

fn unframe(record: &Record, side: Side) -> Option<(SchemaKey, std::borrow::Cow<'_, [u8]>)> {
    let name = if side == Side::Key { wire::KEY_SCHEMA_HEADER } else { wire::VALUE_SCHEMA_HEADER };
    let header = record.headers.iter().rfind(|header| header.key == name).and_then(|it| it.value.as_deref());
    wire::unframe(header, bytes_of(record, side)?).ok()
}

//! Converts the JSON of a key and a value to the bytes of a record, with or without a schema.

use crate::error::{Cause, shorten};
use crate::json::syntax;
use crate::options::{ReadOptions, Registered};
use crate::reader::Record;
use bytes::Bytes;
use schema::wire::{self, KEY_SCHEMA_HEADER, VALUE_SCHEMA_HEADER};
use schema::{DataError, FieldType, JsonForm};
use serde_json::Value;
use std::collections::BTreeMap;

pub(crate) type Headers = Vec<(String, Option<Bytes>)>;

/// A problem, and the top-level field of the value that has it.
pub(crate) type FieldError = (Option<String>, Cause);

/// A key or a value as the file has it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Part {
    Null,
    /// Compact JSON.
    Json(String),
    /// The exact bytes of a key or value without a schema.
    Bytes(Vec<u8>),
}

impl Part {
    pub(crate) fn from_json(json: String) -> Part {
        if json == "null" { Part::Null } else { Part::Json(json) }
    }
}

/// A record before its conversion.
pub(crate) struct Draft {
    pub(crate) line: u64,
    pub(crate) key: Part,
    pub(crate) value: Part,
    pub(crate) headers: Headers,
}

pub(crate) struct Converter {
    key: Option<Encoder>,
    value: Option<Encoder>,
    key_field: Option<String>,
}

impl Converter {
    pub(crate) fn new(options: &ReadOptions) -> Converter {
        Converter {
            key: options.key_schema.clone().map(|schema| Encoder::new(schema, "key")),
            value: options.value_schema.clone().map(|schema| Encoder::new(schema, "value")),
            key_field: options.key_field.clone(),
        }
    }

    pub(crate) fn record(
        &self,
        Draft { line, key, value, mut headers }: Draft,
    ) -> Result<Record, FieldError> {
        let key = match &self.key_field {
            None => self.key(key).map_err(|cause| (None, cause))?,
            Some(name) => self.key_from_field(name, &value).map_err(|cause| (Some(name.clone()), cause))?,
        };
        let value = match (value, &self.value) {
            (Part::Null, _) => None,
            (Part::Json(json), None) => Some(json.into_bytes()),
            (Part::Bytes(bytes), None) => Some(bytes),
            (Part::Json(json), Some(encoder)) => Some(encoder.encode(&json)?),
            (Part::Bytes(_), Some(encoder)) => return Err((None, encoder.not_json())),
        };
        // Such a header names the schema of the exported record, and would take precedence over the new
        // prefix.
        headers.retain(|(name, _)| match name.as_str() {
            KEY_SCHEMA_HEADER => self.key.is_none(),
            VALUE_SCHEMA_HEADER => self.value.is_none(),
            _ => true,
        });
        Ok(Record { line, key: key.map(Bytes::from), value: value.map(Bytes::from), headers })
    }

    fn key_from_field(&self, name: &str, value: &Part) -> Result<Option<Vec<u8>>, Cause> {
        let Part::Json(json) = value else { return Err(Cause::MissingKey) };
        let member = syntax::members(json).into_iter().flatten().find(|member| member.name == name);
        let json =
            member.map(|member| member.json).filter(|json| *json != "null").ok_or(Cause::MissingKey)?;
        // A key schema is often a record with the key's one field.
        let is_wrapped = self.key.as_ref().is_some_and(|encoder| encoder.fields.contains_key(name));
        self.key(Part::Json(if is_wrapped {
            format!("{{{}:{json}}}", syntax::quote(name))
        } else {
            json.to_owned()
        }))
    }

    fn key(&self, key: Part) -> Result<Option<Vec<u8>>, Cause> {
        Ok(Some(match (key, &self.key) {
            (Part::Null, _) => return Ok(None),
            (Part::Bytes(bytes), None) => bytes,
            (Part::Bytes(_), Some(encoder)) => return Err(encoder.not_json()),
            (Part::Json(json), None) => syntax::string(&json).unwrap_or(json).into_bytes(),
            (Part::Json(json), Some(encoder)) => match encoder.encode(&json) {
                Ok(bytes) => bytes,
                // A string schema takes the digits of a number, as a key without a schema does.
                Err((_, cause)) if syntax::is_number(&json) => {
                    encoder.encode(&syntax::quote(&json)).map_err(|_| cause)?
                }
                Err((_, cause)) => return Err(cause),
            },
        }))
    }
}

struct Encoder {
    registered: Registered,
    /// `key` or `value`.
    part: &'static str,
    fields: BTreeMap<String, FieldType>,
}

impl Encoder {
    fn new(registered: Registered, part: &'static str) -> Encoder {
        let fields =
            registered.schema.fields().into_iter().flatten().map(|field| (field.name, field.kind)).collect();
        Encoder { registered, part, fields }
    }

    fn encode(&self, json: &str) -> Result<Vec<u8>, FieldError> {
        let Registered { id, schema } = &self.registered;
        let rejected = |error: DataError| {
            let field = error.top_level_field().map(str::to_owned);
            let message = if field.as_ref() == Some(&error.path) && self.part == "value" {
                error.message
            } else {
                error.to_string()
            };
            (field, Cause::Schema { part: self.part, id: *id, message })
        };
        if schema.format() == schema::Format::Json {
            schema.validate(json.as_bytes()).map_err(rejected)?;
            return Ok(wire::frame(*id, json.as_bytes()));
        }
        let value = match syntax::members(json) {
            None => parse(json, None).map_err(|cause| (None, cause))?,
            Some(members) => {
                let entry = |member: syntax::Member<'_>| match parse(
                    member.json,
                    self.fields.get(&member.name).copied(),
                ) {
                    Ok(value) => Ok((member.name, value)),
                    Err(cause) => Err((Some(member.name), cause)),
                };
                Value::Object(members.into_iter().map(entry).collect::<Result<_, _>>()?)
            }
        };
        Ok(wire::frame(*id, &schema.encode(&value, JsonForm::Plain).map_err(rejected)?))
    }

    fn not_json(&self) -> Cause {
        Cause::Schema {
            part: self.part,
            id: self.registered.id,
            message: "it is raw text or bytes".to_owned(),
        }
    }
}

/// Parses the JSON of a field of type `kind`, without rounding a decimal or an integer.
fn parse(json: &str, kind: Option<FieldType>) -> Result<Value, Cause> {
    if kind == Some(FieldType::Decimal) && syntax::is_number(json) && !json.contains(['e', 'E']) {
        return Ok(Value::String(json.to_owned()));
    }
    for (_, token) in syntax::tokens(json) {
        let is_long_integer =
            token.len() > 15 && token.bytes().all(|byte| byte == b'-' || byte.is_ascii_digit());
        let becomes_float = || {
            kind == Some(FieldType::Number)
                || (token.parse::<i64>().is_err() && token.parse::<u64>().is_err())
        };
        let is_exact = |float: f64| format!("{float}") == token || format!("{float:.0}") == token;
        if is_long_integer
            && kind != Some(FieldType::Integer)
            && becomes_float()
            && !token.parse().is_ok_and(is_exact)
        {
            return Err(Cause::InexactInteger(shorten(token)));
        }
    }
    serde_json::from_str(json).map_err(|_| Cause::wrong_type(json, "within the range of a 64-bit number"))
}

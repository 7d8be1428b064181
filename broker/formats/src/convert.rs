//! Converts the JSON of a key and a value to the bytes of a record, with or without a schema.

use crate::csv::date;
use crate::error::{Cause, shorten};
use crate::import::Record;
use crate::import_options::ImportOptions;
use crate::json::syntax;
use crate::options::{Format, Registered};
use bytes::Bytes;
use schema::wire::{self, KEY_SCHEMA_HEADER, VALUE_SCHEMA_HEADER};
use schema::{DataError, FieldType, JsonForm, Temporal};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The memory for the parsed JSON of a Protobuf value, which is encoded from a tree.
const TREE_BYTES_MAX: usize = 128 << 20;
/// The size of a node of a `BTreeMap`, which is the most that a byte of JSON needs in such a tree.
const NODE_BYTES: usize = 640;

pub(crate) type Headers = Vec<(String, Option<Bytes>)>;

/// A problem, and the top-level field of the value that has it.
pub(crate) type FieldError = (Option<String>, Cause);

/// A key or a value as the file has it.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) enum Part {
    #[default]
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
#[derive(Default)]
pub(crate) struct Draft {
    pub(crate) line: u64,
    /// The text of the partition and of the timestamp, if the file has them.
    pub(crate) partition: Option<String>,
    pub(crate) timestamp: Option<String>,
    pub(crate) key: Part,
    pub(crate) value: Part,
    pub(crate) headers: Headers,
}

pub(crate) struct Converter {
    key: Option<Encoder>,
    value: Option<Encoder>,
    key_field: Option<String>,
    ignores_partitions: bool,
    ignores_timestamps: bool,
    partition_count: Option<usize>,
}

impl Converter {
    pub(crate) fn new(format: Format, options: &ImportOptions) -> Converter {
        // The CSV reader checks its own dates.
        let checks_dates = format != Format::Csv && !options.numeric_dates;
        let encoder =
            |schema: &Option<Registered>, part| Some(Encoder::new(schema.clone()?, part, checks_dates));
        Converter {
            key: encoder(&options.key_schema, "key"),
            value: encoder(&options.value_schema, "value"),
            key_field: options.key_field.clone(),
            ignores_partitions: options.ignores_partitions,
            ignores_timestamps: options.ignores_timestamps,
            partition_count: options.partition_count,
        }
    }

    pub(crate) fn record(
        &self,
        Draft { line, partition, timestamp, key, value, mut headers }: Draft,
    ) -> Result<Record, FieldError> {
        let partition: Option<i32> = metadata(partition.filter(|_| !self.ignores_partitions), "a partition")?;
        let timestamp =
            metadata(timestamp.filter(|_| !self.ignores_timestamps), "a timestamp in milliseconds")?;
        if let Some((partition, count)) = partition.zip(self.partition_count)
            && partition as usize >= count
        {
            return Err((None, Cause::NoPartition { partition, count }));
        }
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
        Ok(Record {
            line,
            partition,
            timestamp,
            key: key.map(Bytes::from),
            value: value.map(Bytes::from),
            headers,
        })
    }

    fn key_from_field(&self, name: &str, value: &Part) -> Result<Option<Vec<u8>>, Cause> {
        let Part::Json(json) = value else { return Err(Cause::MissingKey) };
        let member = syntax::each_member(json).find(|member| member.name == name);
        self.key_from_json(name, member.map_or("null", |member| member.json))
    }

    /// The key for the JSON of the field `name`.
    pub(crate) fn key_from_json(&self, name: &str, json: &str) -> Result<Option<Vec<u8>>, Cause> {
        if json == "null" {
            return Err(Cause::MissingKey);
        }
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
            (Part::Json(json), None) => syntax::string(&json).as_deref().unwrap_or(&json).into(),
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

/// Parses a partition or a timestamp. Kafka writes -1 for a record without one.
fn metadata<T: TryFrom<u64>>(text: Option<String>, expected: &'static str) -> Result<Option<T>, FieldError> {
    let parse = |text: String| {
        let number = text.parse::<u64>().ok().and_then(|number| number.try_into().ok());
        number.ok_or_else(|| (None, Cause::wrong_type(&text, expected)))
    };
    text.filter(|text| !matches!(text.as_str(), "-1" | "null")).map(parse).transpose()
}

struct Encoder {
    registered: Registered,
    /// `key` or `value`.
    part: &'static str,
    fields: BTreeMap<String, FieldType>,
    /// The fields in which a number that spells a date is an error.
    dates: BTreeMap<String, Temporal>,
}

impl Encoder {
    fn new(registered: Registered, part: &'static str, checks_dates: bool) -> Encoder {
        let fields = registered.schema.fields().unwrap_or_default();
        let temporals = if checks_dates { registered.schema.temporal_fields() } else { Vec::new() };
        let dates = fields
            .iter()
            .zip(temporals)
            .filter_map(|(field, kind)| Some((field.name.clone(), kind?)))
            .collect();
        let fields = fields.into_iter().map(|field| (field.name, field.kind)).collect();
        Encoder { registered, part, fields, dates }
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
        let json = self.prepare(json)?;
        let payload = schema.encode_avro_text(&json).unwrap_or_else(|| {
            if json.len() > TREE_BYTES_MAX / NODE_BYTES && tree_bytes(&json) > TREE_BYTES_MAX {
                return Err(DataError::new(format!(
                    "its JSON needs more than {TREE_BYTES_MAX} bytes of memory"
                )));
            }
            let value = serde_json::from_str(&json).map_err(|error| DataError::new(error.to_string()))?;
            schema.encode(&value, JsonForm::Plain)
        });
        Ok(wire::frame(*id, &payload.map_err(rejected)?))
    }

    /// Rejects the numbers that encoding would change, and quotes decimals, which then keep all digits.
    fn prepare<'a>(&self, json: &'a str) -> Result<Cow<'a, str>, FieldError> {
        if !json.starts_with('{') {
            return check_numbers(json, None).map(|()| json.into()).map_err(|cause| (None, cause));
        }
        let (mut quoted, mut copied) = (String::new(), 0);
        for syntax::Member { name, json: member, offset } in syntax::each_member(json) {
            if member.starts_with(['"', 't', 'f', 'n']) {
                continue;
            }
            let kind = self.fields.get(&*name).copied();
            if kind == Some(FieldType::Decimal) && syntax::is_number(member) && !member.contains(['e', 'E']) {
                quoted.extend([&json[copied..offset], "\"", member, "\""]);
                copied = offset + member.len();
            } else if self.dates.get(&*name).is_some_and(|kind| date::is_compact(member, *kind)) {
                return Err((
                    Some(name.into()),
                    Cause::wrong_type(member, "a date in quotes, such as \"2024-01-31\""),
                ));
            } else {
                check_numbers(member, kind).map_err(|cause| (Some(name.into()), cause))?;
            }
        }
        Ok(if copied == 0 { json.into() } else { (quoted + &json[copied..]).into() })
    }

    fn not_json(&self) -> Cause {
        Cause::Schema {
            part: self.part,
            id: self.registered.id,
            message: "it is raw text or bytes".to_owned(),
        }
    }
}

/// An estimate of the memory that `serde_json::Value` needs for `json`.
fn tree_bytes(json: &str) -> usize {
    let bytes = |(_, token): (usize, &str)| match token {
        "{" => NODE_BYTES,
        // The smallest `Vec`.
        "[" => 128,
        "," | ":" => 64,
        _ => token.len(),
    };
    syntax::tokens(json).map(bytes).sum()
}

/// Checks that no integer in a field of type `kind` is rounded, and that no number is too large.
fn check_numbers(json: &str, kind: Option<FieldType>) -> Result<(), Cause> {
    for (_, token) in syntax::tokens(json) {
        if !token.starts_with(|c: char| c == '-' || c.is_ascii_digit()) {
            continue;
        }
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
        if (is_long_integer || token.contains(['e', 'E'])) && !token.parse().is_ok_and(f64::is_finite) {
            return Err(Cause::wrong_type(token, "within the range of a 64-bit number"));
        }
    }
    Ok(())
}

//! A parsed schema of any format.

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use serde_json::Value;

use crate::avro::AvroSchema;
use crate::json::JsonSchema;
use crate::limits::{MAX_DEPENDENCIES, MAX_INCOMPATIBILITIES, MAX_SCHEMA_BYTES, MAX_TOTAL_SCHEMA_BYTES};
use crate::origin::Origin;
use crate::protobuf::ProtobufSchema;
use crate::{
    BatchBudget, DataError, Field, FieldValue, Format, Incompatibility, JsonForm, ParseError, Temporal,
};

/// A schema that another schema refers to: the name of the reference, and the text.
pub type Dependency<'a> = (&'a str, &'a str);

/// A parsed schema with its dependencies. It is immutable, and a clone shares it. The number is the hash of
/// the dependencies.
#[derive(Clone)]
pub struct Schema(Arc<Parsed>, u64);

enum Parsed {
    Avro(AvroSchema),
    Json(JsonSchema),
    Protobuf(ProtobufSchema),
}

/// Evaluates the same expression for each format.
macro_rules! each_format {
    ($self:ident, $schema:ident => $call:expr) => {
        match &*$self.0 {
            Parsed::Avro($schema) => $call,
            Parsed::Json($schema) => $call,
            Parsed::Protobuf($schema) => $call,
        }
    };
}

impl Schema {
    /// Parses `text`. `dependencies` holds all direct and indirect references, each after its own
    /// dependencies. A Protobuf text may also be a base64 `FileDescriptorProto`.
    pub fn parse(format: Format, text: &str, dependencies: &[Dependency<'_>]) -> Result<Schema, ParseError> {
        Schema::parse_from(Origin::New, format, text, dependencies)
    }

    /// Parses a text that a registry already holds. Other registries make fewer checks, so this accepts
    /// invalid Avro names and defaults, unknown Protobuf types, and invalid JSON Schema keywords.
    pub fn parse_stored(
        format: Format,
        text: &str,
        dependencies: &[Dependency<'_>],
    ) -> Result<Schema, ParseError> {
        Schema::parse_from(Origin::Stored, format, text, dependencies)
    }

    fn parse_from(
        origin: Origin,
        format: Format,
        text: &str,
        dependencies: &[Dependency<'_>],
    ) -> Result<Schema, ParseError> {
        check_sizes(text, dependencies)?;
        let mut hasher = DefaultHasher::new();
        dependencies.hash(&mut hasher);
        let parsed = match format {
            Format::Avro => Parsed::Avro(AvroSchema::parse(text, dependencies, origin)?),
            Format::Json => Parsed::Json(JsonSchema::parse(text, dependencies, origin)?),
            Format::Protobuf => Parsed::Protobuf(ProtobufSchema::parse_from(text, dependencies, origin)?),
        };
        Ok(Schema(Arc::new(parsed), hasher.finish()))
    }

    /// Whether both have the same normalized text and the same dependencies.
    pub fn is_same_as(&self, other: &Schema) -> bool {
        (self.format(), self.normalized(), self.1) == (other.format(), other.normalized(), other.1)
    }

    /// The schema's format.
    pub fn format(&self) -> Format {
        match &*self.0 {
            Parsed::Avro(_) => Format::Avro,
            Parsed::Json(_) => Format::Json,
            Parsed::Protobuf(_) => Format::Protobuf,
        }
    }

    /// The text that a registry stores and returns: Confluent's canonical string.
    pub fn canonical(&self) -> &str {
        each_format!(self, schema => schema.canonical())
    }

    /// The text that a registry stores with `normalize=true`. The order of JSON keys does not affect it.
    pub fn normalized(&self) -> &str {
        each_format!(self, schema => schema.normalized())
    }

    /// The base64 `FileDescriptorProto` of a Protobuf schema, for `format=serialized`.
    pub fn serialized(&self) -> Option<String> {
        match &*self.0 {
            Parsed::Protobuf(schema) => Some(schema.serialized()),
            Parsed::Avro(_) | Parsed::Json(_) => None,
        }
    }

    /// Whether this schema was given as a Protobuf descriptor, and `stored` has the same descriptor. Their
    /// texts may still differ, because a descriptor has no undeclared options and no missing imports.
    pub fn is_descriptor_of(&self, stored: &Schema) -> bool {
        matches!((&*self.0, &*stored.0), (Parsed::Protobuf(a), Parsed::Protobuf(b)) if a.is_descriptor_of(b))
    }

    /// The name that the record name strategies use: the full name of the Avro type or of the first
    /// Protobuf message, or the JSON Schema's title.
    pub fn record_name(&self) -> Option<&str> {
        each_format!(self, schema => schema.record_name())
    }

    /// The top-level fields in the schema's order, or `None` if the values are not records.
    pub fn fields(&self) -> Option<Vec<Field>> {
        each_format!(self, schema => schema.fields())
    }

    /// The kind of date or time of each of the [fields](Schema::fields). It is empty for JSON Schema.
    pub fn temporal_fields(&self) -> Vec<Option<Temporal>> {
        match &*self.0 {
            Parsed::Avro(schema) => schema.temporal_fields(),
            Parsed::Protobuf(schema) => schema.temporal_fields(),
            Parsed::Json(_) => Vec::new(),
        }
    }

    /// The indexes of the [fields](Schema::fields) in which a missing value reads as zero, in order.
    pub fn fields_without_presence(&self) -> Vec<usize> {
        match &*self.0 {
            Parsed::Protobuf(schema) => schema.fields_without_presence(),
            Parsed::Avro(_) | Parsed::Json(_) => Vec::new(),
        }
    }

    /// Appends one of the [fields](Schema::fields) of an Avro record to a payload. If this returns false,
    /// `out` is invalid, and [`Schema::encode`] either encodes the record or has the error.
    pub fn encode_field(&self, index: usize, value: FieldValue<'_>, out: &mut Vec<u8>) -> bool {
        matches!(&*self.0, Parsed::Avro(schema) if schema.encode_field(index, value, out))
    }

    /// Converts valid plain JSON without white space to an Avro payload, with little memory besides the
    /// payload. Returns `None` for another format.
    pub fn encode_avro_text(&self, json: &str) -> Option<Result<Vec<u8>, DataError>> {
        if let Parsed::Avro(schema) = &*self.0 { Some(schema.encode_text(json)) } else { None }
    }

    /// Checks that `payload`, the bytes after the [prefix](crate::wire), is exactly one value of this schema.
    pub fn validate(&self, payload: &[u8]) -> Result<(), DataError> {
        self.validate_in_batch(payload, &mut BatchBudget::default())
    }

    /// As [`Schema::validate`], for one of the payloads that share `budget`.
    pub fn validate_in_batch(&self, payload: &[u8], budget: &mut BatchBudget) -> Result<(), DataError> {
        match &*self.0 {
            Parsed::Avro(schema) => schema.validate(payload, budget),
            Parsed::Json(schema) => schema.validate(payload, budget),
            // Each step consumes a byte of the payload.
            Parsed::Protobuf(schema) => schema.validate(payload),
        }
    }

    /// Converts a JSON value to a payload, without the [prefix](crate::wire::frame).
    pub fn encode(&self, value: &Value, form: JsonForm) -> Result<Vec<u8>, DataError> {
        each_format!(self, schema => schema.encode(value, form))
    }

    /// Converts a payload to JSON text on one line, with the fields in the schema's order.
    pub fn decode(&self, payload: &[u8], form: JsonForm) -> Result<String, DataError> {
        each_format!(self, schema => schema.decode(payload, form))
    }
}

impl fmt::Debug for Schema {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Schema").field(&self.format()).field(&self.canonical()).finish()
    }
}

/// The reasons why `reader` cannot read data that was written with `writer`, or none if it can. A new
/// version is backward compatible as the reader, and forward compatible as the writer.
pub fn incompatibilities(reader: &Schema, writer: &Schema) -> Vec<Incompatibility> {
    let mut found = match (&*reader.0, &*writer.0) {
        (Parsed::Avro(reader), Parsed::Avro(writer)) => reader.incompatibilities(writer),
        (Parsed::Json(reader), Parsed::Json(writer)) => reader.incompatibilities(writer),
        (Parsed::Protobuf(reader), Parsed::Protobuf(writer)) => reader.incompatibilities(writer),
        _ => vec![Incompatibility {
            path: String::new(),
            rule: "SCHEMA_TYPE_CHANGED",
            message: format!(
                "Incompatible because of different schema type: the reader's is {} and the writer's is {}",
                reader.format(),
                writer.format()
            ),
        }],
    };
    found.truncate(MAX_INCOMPATIBILITIES);
    found
}

/// As [`incompatibilities`], by Confluent's lenient policy. With it, a JSON Schema may add optional
/// properties to an open object, remove properties from a closed one, and close an object.
pub fn lenient_incompatibilities(reader: &Schema, writer: &Schema) -> Vec<Incompatibility> {
    match (&*reader.0, &*writer.0) {
        (Parsed::Json(reader), Parsed::Json(writer)) => reader.lenient_incompatibilities(writer),
        _ => incompatibilities(reader, writer),
    }
}

/// The canonical text of a stored Avro schema with the definitions from its references, for
/// `format=resolved`.
pub fn inline_avro_references(text: &str, dependencies: &[Dependency<'_>]) -> Result<String, ParseError> {
    check_sizes(text, dependencies)?;
    crate::avro::inline_references(text, dependencies)
}

fn check_sizes(text: &str, dependencies: &[Dependency<'_>]) -> Result<(), ParseError> {
    let lengths = || dependencies.iter().map(|(_, text)| text.len()).chain([text.len()]);
    let (what, limit) = if dependencies.len() > MAX_DEPENDENCIES {
        ("direct and indirect references", MAX_DEPENDENCIES)
    } else if lengths().any(|length| length > MAX_SCHEMA_BYTES) {
        ("bytes", MAX_SCHEMA_BYTES)
    } else if lengths().sum::<usize>() > MAX_TOTAL_SCHEMA_BYTES {
        ("bytes with its references", MAX_TOTAL_SCHEMA_BYTES)
    } else {
        return Ok(());
    };
    Err(ParseError::Limit { what, limit })
}

#[cfg(test)]
#[path = "schema_test.rs"]
mod tests;

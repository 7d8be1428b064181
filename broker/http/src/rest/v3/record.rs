//! Converts one object of a v3 produce request to a record.

use crate::error::ApiError;
use crate::rest::embedded::{self, Embedded};
use crate::rest::error;
use crate::rest::json::{self, Cursor, Scalar};
use crate::rest::schemas::{self, Naming, Side, Source, WriterSchema};
use crate::rest::timestamp::Millis;
use crate::session::Session;
use ::registry::Version;
use bytes::Bytes;
use client::producer::Record;
use model::time::{Duration, Instant};
use serde::{Deserialize, Serialize};

/// Maximum number of headers in one record.
const HEADERS_MAX: usize = 10_000;
/// The time for which the records of a request reuse a schema, because a lookup asks the registry's leader.
const SCHEMA_AGE_MAX: Duration = Duration::from_secs(1);

/// A record, with the descriptions of its key and value for the response.
pub(super) struct Prepared {
    pub record: Record,
    pub key: Option<DataReport>,
    pub value: Option<DataReport>,
}

/// The request in which an object is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    Single,
    /// The object also has an `id`.
    BatchEntry,
}

/// An object whose key and value are not encoded yet.
#[derive(Default)]
struct Parsed<'a> {
    record: Record,
    key: Option<Data<'a>>,
    value: Option<Data<'a>>,
    /// The JSON text of `id`.
    id: Option<&'a str>,
}

#[derive(Serialize)]
pub(super) struct DataReport {
    #[serde(rename = "type")]
    format: &'static str,
    #[serde(flatten)]
    schema: Option<SchemaReport>,
    size: usize,
}

#[derive(Serialize)]
struct SchemaReport {
    subject: String,
    schema_id: i32,
    schema_version: i32,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Header {
    name: String,
    value: Option<String>,
}

/// The object `key` or `value`.
#[derive(Debug, PartialEq, Eq)]
struct Data<'a> {
    encoding: Encoding,
    raw: Option<&'a str>,
}

#[derive(Debug, PartialEq, Eq)]
enum Encoding {
    Schemaless(Embedded),
    Schema(Naming, Source),
}

/// Converts the records of one request.
pub(super) struct Converter {
    session: Session,
    topic: String,
    /// The last schema of the keys and of the values, and the time until which it is reused.
    last: [Option<(Naming, Source, WriterSchema, Instant)>; 2],
}

impl Converter {
    pub fn new(session: &Session, topic: &str) -> Converter {
        Converter { session: session.clone(), topic: topic.to_owned(), last: [None, None] }
    }

    pub async fn convert(&mut self, object: &Bytes, form: Form) -> Result<Prepared, ApiError> {
        let Parsed { mut record, key, value, .. } = parse(object, form)?;
        record.topic.clone_from(&self.topic);
        let key = self.encode(object, Side::Key, key, &mut record.key).await?;
        let value = self.encode(object, Side::Value, value, &mut record.value).await?;
        Ok(Prepared { record, key, value })
    }

    async fn encode(
        &mut self,
        object: &Bytes,
        side: Side,
        data: Option<Data<'_>>,
        encoded: &mut Option<Bytes>,
    ) -> Result<Option<DataReport>, ApiError> {
        let Some(Data { encoding, raw }) = data else { return Ok(None) };
        let (format, writer) = match encoding {
            Encoding::Schemaless(format) => (format, None),
            Encoding::Schema(naming, source) => {
                let writer = self.writer_schema(side, naming, source).await?;
                (Embedded::Schema(writer.schema.format()), Some(writer))
            }
        };
        *encoded = raw.map(|raw| format.encode(object, raw, side, writer.as_ref())).transpose()?;
        let report = |writer: WriterSchema| SchemaReport {
            subject: writer.subject,
            schema_id: writer.id,
            schema_version: writer.version,
        };
        Ok(Some(DataReport {
            format: format.name(),
            schema: writer.map(report),
            size: encoded.as_ref().map_or(0, Bytes::len),
        }))
    }

    async fn writer_schema(
        &mut self,
        side: Side,
        naming: Naming,
        source: Source,
    ) -> Result<WriterSchema, ApiError> {
        let (last, node) = (&mut self.last[side as usize], self.session.node());
        let is_valid = |last: &&(Naming, Source, _, Instant)| {
            last.0 == naming && last.1 == source && node.now() < last.3
        };
        if let Some((_, _, writer, _)) = last.as_ref().filter(is_valid) {
            return Ok(writer.clone());
        }
        let writer = schemas::writer_schema(&self.session, &self.topic, side, &naming, &source).await?;
        *last = Some((naming, source, writer.clone(), node.now() + SCHEMA_AGE_MAX));
        Ok(writer)
    }
}

/// Checks the fields of a batch's entry, and returns the JSON text of its `id`.
pub(super) fn batch_entry_id(object: &[u8]) -> Result<Option<&str>, ApiError> {
    Ok(parse(object, Form::BatchEntry)?.id)
}

fn parse(object: &[u8], form: Form) -> Result<Parsed<'_>, ApiError> {
    let (mut cursor, mut parsed) = (Cursor::new(object)?, Parsed::default());
    cursor.enter(b'{')?;
    while let Some(name) = cursor.next_member()? {
        match name.as_str() {
            "partition_id" => parsed.record.partition = cursor.scalar()?,
            "timestamp" => parsed.record.timestamp_ms = cursor.scalar()?.map(|Millis(ms)| ms),
            "headers" => parsed.record.headers = parse_headers(&mut cursor)?,
            "key" => parsed.key = parse_data(&mut cursor)?,
            "value" => parsed.value = parse_data(&mut cursor)?,
            "id" if form == Form::BatchEntry => parsed.id = cursor.raw()?,
            _ => return Err(json::unknown_field(&name)),
        }
    }
    cursor.finish()?;
    Ok(parsed)
}

fn parse_headers(cursor: &mut Cursor<'_>) -> Result<Vec<(String, Option<Bytes>)>, ApiError> {
    let (mut headers, is_array) = (Vec::new(), cursor.enter(b'[')?);
    while is_array && cursor.next_element()? {
        if headers.len() >= HEADERS_MAX {
            return Err(error::too_large(HEADERS_MAX, "headers in one record"));
        }
        let Header { name, value } = cursor.parse()?;
        let decode = |text: String| {
            embedded::decode_base64(&text)
                .ok_or_else(|| error::bad_request("a header's value is not valid base64"))
        };
        headers.push((name, value.map(decode).transpose()?));
    }
    Ok(headers)
}

fn parse_data<'a>(cursor: &mut Cursor<'a>) -> Result<Option<Data<'a>>, ApiError> {
    if !cursor.enter(b'{')? {
        return Ok(None);
    }
    let (mut format, mut text, mut raw) = (None, None::<String>, None);
    let (mut naming, mut source) = (None, None);
    while let Some(name) = cursor.next_member()? {
        match name.as_str() {
            "type" => {
                format = cursor.parse::<Option<String>>()?.map(|name| parse_format(&name)).transpose()?
            }
            "subject" => set_naming(&mut naming, cursor.parse::<Option<String>>()?.map(Naming::Subject))?,
            "subject_name_strategy" => {
                set_naming(
                    &mut naming,
                    cursor.parse::<Option<String>>()?.map(|name| parse_strategy(&name)).transpose()?,
                )?;
            }
            "schema_id" => set_source(&mut source, cursor.scalar()?.map(Source::Id))?,
            "schema_version" => {
                let version = cursor.parse::<Option<Scalar<String>>>()?.map(|text| Version::parse(&text.0));
                set_source(
                    &mut source,
                    version.transpose().map_err(error::bad_request)?.map(Source::Version),
                )?;
            }
            "schema" => text = cursor.parse()?,
            "data" => raw = cursor.raw()?,
            _ => return Err(json::unknown_field(&name)),
        }
    }
    let source = match (format, text, source) {
        (Some(Embedded::Schema(format)), Some(text), None) => Source::Text(format, text),
        (Some(Embedded::Schema(_)), ..) => {
            return Err(error::bad_request(
                "this 'type' needs 'schema'. Omit it to use a registered schema.",
            ));
        }
        (Some(format), None, None) if naming.is_none() => {
            return Ok(Some(Data { encoding: Encoding::Schemaless(format), raw }));
        }
        (Some(format), ..) => {
            return Err(error::bad_request(format!(
                "'type={}' cannot be used with a schema or subject.",
                format.name()
            )));
        }
        (None, Some(_), _) => return Err(error::bad_request("'schema' needs 'type'.")),
        (None, None, source) => source.unwrap_or(Source::Version(Version::Latest)),
    };
    Ok(Some(Data { encoding: Encoding::Schema(naming.unwrap_or(Naming::TopicName), source), raw }))
}

fn parse_format(name: &str) -> Result<Embedded, ApiError> {
    let expected = "'type' must be BINARY, JSON, STRING, AVRO, JSONSCHEMA or PROTOBUF.";
    Embedded::from_name(name).ok_or_else(|| error::bad_request(expected))
}

fn parse_strategy(name: &str) -> Result<Naming, ApiError> {
    match name {
        "TOPIC_NAME" => Ok(Naming::TopicName),
        "RECORD_NAME" => Ok(Naming::RecordName),
        "TOPIC_RECORD_NAME" => Ok(Naming::TopicRecordName),
        _ => Err(error::bad_request(
            "'subject_name_strategy' must be TOPIC_NAME, RECORD_NAME or TOPIC_RECORD_NAME.",
        )),
    }
}

fn set_naming(slot: &mut Option<Naming>, given: Option<Naming>) -> Result<(), ApiError> {
    set_once(slot, given, "'subject_name_strategy' or 'subject'")
}

fn set_source(slot: &mut Option<Source>, given: Option<Source>) -> Result<(), ApiError> {
    set_once(slot, given, "'schema_id', 'schema_version' or 'schema'")
}

fn set_once<T>(slot: &mut Option<T>, given: Option<T>, fields: &str) -> Result<(), ApiError> {
    match given.and_then(|given| slot.replace(given)) {
        Some(_) => Err(error::bad_request(format!("Only one of {fields} can be used."))),
        None => Ok(()),
    }
}

#[cfg(test)]
#[path = "record_test.rs"]
mod tests;

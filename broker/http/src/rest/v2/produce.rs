//! The v2 routes that produce records.
//!
//! All records are converted before the first is written. The response has Confluent's entry for each record.
//! Unlike Confluent's, its status is 200 only if every record was acknowledged.

use crate::body::RequestBody;
use crate::error::ApiError;
use crate::extract::Path;
use crate::response;
use crate::rest::embedded::Embedded;
use crate::rest::json::{self, Cursor};
use crate::rest::memory::Memory;
use crate::rest::producers::{self, Converted, Outcome, Producers};
use crate::rest::schemas::{self, Naming, Side, Source, WriterSchema};
use crate::rest::yielder::Yielder;
use crate::rest::{admin, error, media};
use crate::session::Session;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use client::producer::Record;
use serde::Serialize;

#[derive(Default)]
struct ProduceRequest<'a> {
    records: Vec<RawRecord<'a>>,
    key: GivenSchema,
    value: GivenSchema,
}

#[derive(Default)]
struct GivenSchema {
    id: Option<i32>,
    text: Option<String>,
}

/// A record whose key and value are JSON texts in the body.
#[derive(Default)]
struct RawRecord<'a> {
    partition: Option<i32>,
    key: Option<&'a str>,
    value: Option<&'a str>,
}

impl RawRecord<'_> {
    fn bytes(&self) -> usize {
        self.key.map_or(0, str::len) + self.value.map_or(0, str::len)
    }
}

#[derive(Serialize)]
struct ProduceResponse {
    offsets: Vec<PartitionOffset>,
    key_schema_id: Option<i32>,
    value_schema_id: Option<i32>,
}

#[derive(Default, Serialize)]
struct PartitionOffset {
    partition: Option<i32>,
    offset: Option<i64>,
    error_code: Option<u32>,
    error: Option<String>,
}

pub(super) async fn to_topic(
    State(producers): State<Producers>,
    session: Session,
    Path(topic): Path<String>,
    headers: HeaderMap,
    memory: Memory,
    body: RequestBody,
) -> Result<Response, ApiError> {
    produce(&producers, &session, (&topic, None), &headers, memory, &body).await
}

pub(super) async fn to_partition(
    State(producers): State<Producers>,
    session: Session,
    Path((topic, partition)): Path<(String, String)>,
    headers: HeaderMap,
    memory: Memory,
    body: RequestBody,
) -> Result<Response, ApiError> {
    produce(&producers, &session, (&topic, Some(admin::path_number(&partition)?)), &headers, memory, &body)
        .await
}

async fn produce(
    producers: &Producers,
    session: &Session,
    (topic, partition): (&str, Option<i32>),
    headers: &HeaderMap,
    mut memory: Memory,
    body: &RequestBody,
) -> Result<Response, ApiError> {
    let format = Embedded::from_media_type(&media::content_type(headers)).ok_or_else(|| {
        let hint = format!("use a type such as {}, or POST to /topics/{{topic}}/records", media::V2_JSON);
        ApiError::coded(415, format!("HTTP 415 Unsupported Media Type: {hint}"))
    })?;
    let mut yielder = Yielder::default();
    let request = parse(body, &mut memory, &mut yielder).await?;
    let key_schema = writer_schema(session, topic, Side::Key, format, request.key).await?;
    let value_schema = writer_schema(session, topic, Side::Value, format, request.value).await?;
    let mut converted = Converted::new(&mut memory, body.len());
    for raw in request.records {
        let encode = |raw: Option<&str>, side, writer: &Option<WriterSchema>| {
            raw.map(|raw| format.encode(body.bytes(), raw, side, writer.as_ref())).transpose()
        };
        let record = Record {
            topic: topic.to_owned(),
            partition: raw.partition.or(partition),
            key: encode(raw.key, Side::Key, &key_schema)?,
            value: encode(raw.value, Side::Value, &value_schema)?,
            ..Record::default()
        };
        let bytes = raw.bytes().max(producers::record_bytes(&record));
        converted.push(record)?;
        yielder.processed(bytes).await;
    }
    let partitions: Vec<i32> = converted.records.iter().filter_map(|record| record.partition).collect();
    let target = producers.target(session, topic, &partitions).await?;
    let offsets: Vec<_> =
        producers.send_all(session, &target, converted.records).await.into_iter().map(entry).collect();
    let status = status(&offsets);
    let (key_schema_id, value_schema_id) = (key_schema.map(|key| key.id), value_schema.map(|value| value.id));
    Ok(response::json(status, media::V2, &ProduceResponse { offsets, key_schema_id, value_schema_id }))
}

async fn parse<'a>(
    body: &'a [u8],
    memory: &mut Memory,
    yielder: &mut Yielder,
) -> Result<ProduceRequest<'a>, ApiError> {
    let (mut cursor, mut request) = (Cursor::new(body)?, ProduceRequest::default());
    if body.trim_ascii().is_empty() || !cursor.enter(b'{')? {
        return Err(error::empty_body());
    }
    while let Some(name) = cursor.next_member()? {
        match name.as_str() {
            "records" => {
                let is_array = cursor.enter(b'[')?;
                while is_array && cursor.next_element()? {
                    let record = parse_record(&mut cursor)?;
                    yielder.processed(record.bytes()).await;
                    request.records.push(record);
                    producers::check_count(request.records.len())?;
                    memory.cover(size_of_val(request.records.as_slice()))?;
                }
            }
            "key_schema_id" => request.key.id = cursor.scalar()?,
            "key_schema" => request.key.text = cursor.parse()?,
            "value_schema_id" => request.value.id = cursor.scalar()?,
            "value_schema" => request.value.text = cursor.parse()?,
            _ => return Err(json::unknown_field(&name)),
        }
    }
    cursor.finish()?;
    if request.records.is_empty() {
        return Err(ApiError::coded(422, "records must not be empty (was [])"));
    }
    Ok(request)
}

fn parse_record<'a>(cursor: &mut Cursor<'a>) -> Result<RawRecord<'a>, ApiError> {
    if !cursor.enter(b'{')? {
        return Err(error::bad_request("a record must be an object"));
    }
    let mut record = RawRecord::default();
    while let Some(name) = cursor.next_member()? {
        match name.as_str() {
            "key" => record.key = cursor.raw()?,
            "value" => record.value = cursor.raw()?,
            "partition" => record.partition = cursor.scalar()?,
            _ => return Err(json::unknown_field(&name)),
        }
    }
    Ok(record)
}

async fn writer_schema(
    session: &Session,
    topic: &str,
    side: Side,
    format: Embedded,
    given: GivenSchema,
) -> Result<Option<WriterSchema>, ApiError> {
    let Embedded::Schema(format) = format else { return Ok(None) };
    let source = given.id.map(Source::Id).or(given.text.map(|text| Source::Text(format, text)));
    let Some(source) = source else { return Ok(None) };
    let writer = schemas::writer_schema(session, topic, side, &Naming::TopicName, &source).await?;
    if writer.schema.format() != format {
        let (id, actual) = (writer.id, writer.schema.format());
        return Err(ApiError::coded(
            42205,
            format!("Invalid schema: schema {id} is of type {actual}, not {format}"),
        ));
    }
    Ok(Some(writer))
}

fn entry(outcome: Outcome) -> PartitionOffset {
    match outcome {
        Ok(delivered) => PartitionOffset {
            partition: Some(delivered.partition),
            offset: Some(delivered.offset.unwrap_or(-1)),
            ..PartitionOffset::default()
        },
        Err(cause) => {
            let error = error::undelivered(&cause);
            let is_specific =
                [error::UNAUTHENTICATED, error::DENIED, error::RETRIABLE].contains(&error.error_code);
            let code = if is_specific { error.error_code } else { error::KAFKA_ERROR };
            PartitionOffset {
                error_code: Some(code),
                error: Some(error.message),
                ..PartitionOffset::default()
            }
        }
    }
}

fn status(offsets: &[PartitionOffset]) -> StatusCode {
    let statuses = [
        (error::UNAUTHENTICATED, StatusCode::UNAUTHORIZED),
        (error::DENIED, StatusCode::FORBIDDEN),
        (error::KAFKA_ERROR, StatusCode::UNPROCESSABLE_ENTITY),
        (error::RETRIABLE, StatusCode::INTERNAL_SERVER_ERROR),
    ];
    let occurs = |code| offsets.iter().any(|offset| offset.error_code == Some(code));
    statuses.into_iter().find(|(code, _)| occurs(*code)).map_or(StatusCode::OK, |(_, status)| status)
}

#[cfg(test)]
#[path = "produce_test.rs"]
mod tests;

//! `POST /topics/{topic}/records`: writes the records of a file.
//!
//! The whole body is converted and checked before the first record is written.

use super::query::{self, Parameters};
use crate::body::RequestBody;
use crate::error::ApiError;
use crate::extract::{Path, Query};
use crate::response::{self, JSON};
use crate::rest::embedded::CONVERTED_TEXT_BYTES_MAX;
use crate::rest::memory::Memory;
use crate::rest::producers::{self, Converted, Outcome, Producers, TopicConfigs};
use crate::rest::schemas::Side;
use crate::rest::yielder::Yielder;
use crate::rest::{error, media};
use crate::session::Session;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use client::producer::Record;
use formats::{Decimal, Format, ReadError, ReadOptions, Reader, Registered};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Maximum number of ranges of failed records that a response lists.
const FAILURES_LISTED_MAX: usize = 1_000;
/// The size of a batch with one record, apart from its key, value and headers, at most.
const BATCH_OVERHEAD_BYTES: usize = records::batch::HEADER_LEN + 21;

pub(super) async fn import(
    State(producers): State<Producers>,
    session: Session,
    Path(topic): Path<String>,
    Query(pairs): Query<Vec<(String, String)>>,
    headers: HeaderMap,
    mut memory: Memory,
    body: RequestBody,
) -> Result<Response, ApiError> {
    let mut parameters = Parameters::new(pairs);
    let format = parameters.take("format", "json, jsonl or csv", query::format_of_name)?;
    let format =
        format.or_else(|| query::format_of_media_type(&media::content_type(&headers))).ok_or_else(|| {
            let types = "application/json, application/x-ndjson or text/csv";
            ApiError::coded(415, format!("Set Content-Type to {types}, or add ?format=json, jsonl or csv."))
        })?;
    let partition = parameters.parsed::<i32>("partition", "a number")?;
    let mut options = read_options(format, parameters)?;
    options.value_schema = latest_schema(&session, &topic, Side::Value).await?;
    if options.key_field.is_some() || options.envelope {
        options.key_schema = latest_schema(&session, &topic, Side::Key).await?;
    }
    let id = |schema: &Option<Registered>| schema.as_ref().map(|schema| schema.id);
    let (key_schema_id, value_schema_id) = (id(&options.key_schema), id(&options.value_schema));
    let (records, lines) =
        convert(Reader::new(format, options), &body, &mut memory, &topic, partition).await?;
    let target = producers.target(&session, &topic, partition.as_slice()).await?;
    if let Some(configs) = target.topic.configs {
        records.iter().zip(&lines).try_for_each(|(record, line)| check(record, *line, configs))?;
    }
    let (status, mut report) = report(&producers.send_all(&session, &target, records).await, &lines);
    report["key_schema_id"] = key_schema_id.into();
    report["value_schema_id"] = value_schema_id.into();
    Ok(response::json(status, JSON, &report))
}

fn read_options(format: Format, mut parameters: Parameters) -> Result<ReadOptions, ApiError> {
    let key_field = parameters.parsed("key", "a name")?;
    let mut options =
        ReadOptions { key_field, record_bytes_max: CONVERTED_TEXT_BYTES_MAX, ..ReadOptions::default() };
    if format == Format::Csv {
        options.delimiter =
            parameters.take("delimiter", "one character, comma, semicolon or tab", |text| {
                match text.as_bytes() {
                    b"comma" => Some(b','),
                    b"semicolon" => Some(b';'),
                    b"tab" => Some(b'\t'),
                    &[byte] if !b"\"\r\n".contains(&byte) => Some(byte),
                    _ => None,
                }
            })?;
        options.decimal = parameters.take("decimal", "point or comma", |text| match text {
            "point" | "." => Some(Decimal::Point),
            "comma" | "," => Some(Decimal::Comma),
            _ => None,
        })?;
        options.header_line =
            parameters.parsed("header-line", "a number from 1")?.map(std::num::NonZeroU64::get);
        options.text_columns = parameters.list("text-column").unwrap_or_default();
    } else {
        options.envelope = parameters.flag("envelope")?;
    }
    parameters.finish().map(|()| options)
}

pub(super) async fn latest_schema(
    session: &Session,
    topic: &str,
    side: Side,
) -> Result<Option<Registered>, ApiError> {
    let subject = side.subject(topic);
    match session.latest_schema(&subject).await {
        Ok(latest) => Ok(latest.map(|latest| Registered { id: latest.id, schema: latest.schema })),
        Err(cause) => {
            Err(error::registry(format!("Cannot get the schema of {}", error::excerpt(&subject)), &cause))
        }
    }
}

/// The records, and the line on which each begins.
async fn convert(
    mut reader: Reader,
    body: &[u8],
    memory: &mut Memory,
    topic: &str,
    partition: Option<i32>,
) -> Result<(Vec<Record>, Vec<u64>), ApiError> {
    let (mut converted, mut lines, mut yielder) =
        (Converted::new(memory, body.len()), Vec::new(), Yielder::default());
    for piece in body.chunks(runtime::YIELD_BYTES).map(Some).chain([None]) {
        match piece {
            Some(piece) => reader.push(piece),
            None => reader.finish(),
        }
        while let Some(read) = reader.next_record().map_err(|cause| unreadable(&cause))? {
            let formats::Record { line, key, value, headers } = read;
            let record =
                Record { topic: topic.to_owned(), partition, key, value, headers, timestamp_ms: None };
            yielder.processed(producers::record_bytes(&record)).await;
            converted.push(record)?;
            lines.push(line);
        }
        yielder.processed(piece.map_or(0, <[u8]>::len)).await;
    }
    Ok((converted.records, lines))
}

fn unreadable(error: &ReadError) -> ApiError {
    let code = if matches!(error.cause, formats::Cause::TooLarge { .. }) { 413 } else { 42206 };
    let hint = error.cause.option().map(|name| format!(" (see ?{name}=)")).unwrap_or_default();
    ApiError::coded(code, format!("{error}{hint}. Nothing was written."))
}

/// Finds a record that the broker would reject after it has accepted earlier ones.
fn check(record: &Record, line: u64, configs: TopicConfigs) -> Result<(), ApiError> {
    let bytes = BATCH_OVERHEAD_BYTES + producers::record_bytes(record) + 10 * record.headers.len();
    let (code, cause) = if bytes > configs.message_bytes_max {
        (
            413,
            format!("the record needs {bytes} bytes, but max.message.bytes is {}", configs.message_bytes_max),
        )
    } else if configs.is_compacted && record.key.is_none() {
        (42206, "a record of a compacted topic needs a key (see ?key=)".to_owned())
    } else {
        return Ok(());
    };
    Err(ApiError::coded(code, format!("line {line}: {cause}. Nothing was written.")))
}

/// Counts the acknowledged records of each partition, and lists the ranges of records that failed.
fn report(outcomes: &[Outcome], lines: &[u64]) -> (StatusCode, Value) {
    let mut partitions = BTreeMap::<i32, (usize, Option<i64>, Option<i64>)>::new();
    for delivered in outcomes.iter().flatten() {
        let entry = partitions.entry(delivered.partition).or_insert((0, delivered.offset, None));
        (entry.0, entry.2) = (entry.0 + 1, delivered.offset);
    }
    let written: usize = partitions.values().map(|entry| entry.0).sum();
    let partition = |(partition, (records, first, last)): (i32, (usize, Option<i64>, Option<i64>))| json!({"partition": partition, "records": records, "first_offset": first, "last_offset": last});
    let mut report =
        json!({"records": written, "partitions": partitions.into_iter().map(partition).collect::<Value>()});
    let Some(first) = outcomes.iter().find_map(|outcome| outcome.as_ref().err()).map(error::undelivered)
    else {
        return (StatusCode::OK, report);
    };
    let (mut failed, mut index) = (Vec::new(), 0);
    for run in outcomes.chunk_by(|a, b| a.as_ref().err() == b.as_ref().err()) {
        if let Err(cause) = &run[0]
            && failed.len() < FAILURES_LISTED_MAX
        {
            failed.push(json!({
                "index": index,
                "line": lines[index],
                "records": run.len(),
                "may_be_written": !cause.definite,
                "message": cause.cause.to_string(),
            }));
        }
        index += run.len();
    }
    let count = outcomes.len();
    report["error_code"] = first.error_code.into();
    report["message"] =
        format!("{} of {count} records were not acknowledged: {first}", count - written).into();
    report["failed"] = failed.into();
    (first.status, report)
}

#[cfg(test)]
#[path = "import_test.rs"]
mod tests;

//! `POST /topics/{topic}/records`: writes the records of a file.
//!
//! The whole body is converted and checked before the first record is written.

use super::query::{self, Parameters};
use crate::body::{BodyLimits, RequestBody};
use crate::error::ApiError;
use crate::extract::{Path, Query};
use crate::response::{self, JSON};
use crate::rest::embedded::CONVERTED_TEXT_BYTES_MAX;
use crate::rest::memory::Memory;
use crate::rest::producers::{self, Converted, Outcome, Producers};
use crate::rest::schemas::Side;
use crate::rest::yielder::Yielder;
use crate::rest::{error, media};
use crate::session::Session;
use axum::Extension;
use axum::extract::State;
use axum::http::header::CONTENT_ENCODING;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use client::producer::Record;
use formats::{
    Cause, Decimal, Encoding, Format, ImportError, ImportOptions, Importer, Registered, Step, TopicLimits,
};
use records::batch::Compression;
use records::compression;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use sync::Lease;

/// Maximum number of ranges of failed records that a response lists.
const FAILURES_LISTED_MAX: usize = 1_000;

pub(super) async fn import(
    State(producers): State<Producers>,
    session: Session,
    Path(topic): Path<String>,
    Query(pairs): Query<Vec<(String, String)>>,
    (headers, Extension(limits)): (HeaderMap, Extension<BodyLimits>),
    mut memory: Memory,
    body: RequestBody,
) -> Result<Response, ApiError> {
    let mut parameters = Parameters::new(pairs);
    let format = parameters.take("format", "json, jsonl or csv", query::format_of_name)?;
    let media_type = media::content_type(&headers);
    let is_tsv = format.is_none() && media_type == media::TSV;
    let format =
        format.or(is_tsv.then_some(Format::Csv)).or_else(|| query::format_of_media_type(&media_type));
    let format = format.ok_or_else(|| {
        let types = "application/json, application/x-ndjson or text/csv";
        ApiError::coded(415, format!("Set Content-Type to {types}, or add ?format=json, jsonl or csv."))
    })?;
    let partition = parameters.parsed::<i32>("partition", "a number")?;
    let mut options = import_options(format, parameters)?;
    options.ignores_partitions |= partition.is_some();
    options.delimiter = options.delimiter.or(is_tsv.then_some(b'\t'));
    let (text, _lease) = decompressed(&headers, &body, limits.bytes_max, &memory)?;
    if options.encoding.is_none() {
        options.encoding = charset(&headers, &text)?;
    }
    options.value_schema = latest_schema(&session, &topic, Side::Value).await?;
    if options.may_have_keys(format) {
        options.key_schema = latest_schema(&session, &topic, Side::Key).await?;
    }
    let id = |schema: &Option<Registered>| schema.as_ref().map(|schema| schema.id);
    let (key_schema_id, value_schema_id) = (id(&options.key_schema), id(&options.value_schema));
    let mut importer = Importer::new(format, options);
    let (records, lines) = convert(&mut importer, &text, &mut memory, &topic, partition).await?;
    let (header, notices) = (importer.header(), importer.notices(spell));
    drop(importer);
    let highest = partition.or_else(|| records.iter().filter_map(|record| record.partition).max());
    let target =
        producers.target(&session, &topic, highest.as_slice()).await.map_err(|why| match highest {
            Some(index)
                if partition.is_none() && why.error_code == error::partition_not_found().error_code =>
            {
                let remedy = spell("ignore-partitions", "");
                ApiError::coded(
                    42206,
                    format!("The topic has no partition {index} (use {remedy}). Nothing was written."),
                )
            }
            _ => why,
        })?;
    if let Some(configs) = target.topic.configs {
        let message_bytes_max = Some(configs.message_bytes_max);
        let limits = TopicLimits { message_bytes_max, needs_key: configs.is_compacted };
        records.iter().zip(&lines).try_for_each(|(record, line)| check(record, *line, limits))?;
    }
    let (status, mut report) = report(&producers.send_all(&session, &target, records).await, &lines);
    report["key_schema_id"] = key_schema_id.into();
    report["value_schema_id"] = value_schema_id.into();
    if let Some(header) = header {
        report["header"] = json!({"line": header.line, "names": header.names});
    }
    if !notices.is_empty() {
        report["notices"] = notices.into();
    }
    Ok(response::json(status, JSON, &report))
}

fn import_options(format: Format, mut parameters: Parameters) -> Result<ImportOptions, ApiError> {
    let mut options = ImportOptions {
        key_field: parameters.parsed("key", "a name")?,
        record_bytes_max: Some(CONVERTED_TEXT_BYTES_MAX),
        encoding: parameters.parsed("encoding", "an encoding such as utf-8 or windows-1250")?,
        numeric_dates: parameters.flag("numeric-dates")?,
        ignores_partitions: parameters.flag("ignore-partitions")?,
        ignores_timestamps: parameters.flag("ignore-timestamps")?,
        can_restart: true,
        ..ImportOptions::default()
    };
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
        options.date_order = parameters.parsed("date-order", "dmy, mdy or ymd")?;
        // A plus sign in a query is a space.
        let zone = |text: &str| text.replace(' ', "+").parse().ok();
        options.time_zone = parameters.take("time-zone", "UTC or an offset such as +01:00", zone)?;
        options.column_names = parameters.list("columns");
        options.skipped_columns = parameters.list("skip-column").unwrap_or_default();
        options.allows_short_rows = parameters.flag("allow-short-rows")?;
        options.null_marker = parameters.parsed("null-marker", "a text")?;
    } else {
        options.envelope = parameters.flag("envelope")?;
    }
    parameters.finish().map(|()| options)
}

/// The encoding that `Content-Type` declares. Some clients declare ISO-8859-1 for any text, so a body that
/// is also valid UTF-8 has two readings, unless it is ASCII or has a byte order mark.
fn charset(headers: &HeaderMap, text: &[u8]) -> Result<Option<Encoding>, ApiError> {
    let is_vague =
        |label: &str| ["us-ascii", "binary", "unknown-8bit"].iter().any(|it| label.eq_ignore_ascii_case(it));
    let label = media::charset(headers).filter(|label| !is_vague(label) && Encoding::marked(text).is_none());
    let Some(label) = label else { return Ok(None) };
    let rejected = |why| ApiError::coded(415, format!("charset={}: {why}", error::excerpt(label)));
    let encoding: Encoding = label.parse().map_err(rejected)?;
    match !encoding.is_utf8() && !text.is_ascii() && str::from_utf8(text).is_ok() {
        true => Err(rejected("the body may also be UTF-8 (use ?encoding=NAME). Nothing was written.")),
        false => Ok(Some(encoding)),
    }
}

/// The body without its `Content-Encoding`, and the lease for the decompressed bytes.
fn decompressed(
    headers: &HeaderMap,
    body: &RequestBody,
    bytes_max: usize,
    memory: &Memory,
) -> Result<(Bytes, Option<Lease>), ApiError> {
    match headers.get(CONTENT_ENCODING).map(|value| value.as_bytes().to_ascii_lowercase()).as_deref() {
        None | Some(b"identity") => return Ok((body.bytes().clone(), None)),
        Some(b"gzip" | b"x-gzip") => {}
        Some(_) => return Err(ApiError::coded(415, "Content-Encoding must be gzip or identity.")),
    }
    let invalid = || ApiError::bad_request("the request body is not one complete gzip member");
    // A member ends with its decompressed length.
    let trailer = body.last_chunk().filter(|_| body.starts_with(b"\x1f\x8b")).ok_or_else(invalid)?;
    let length = u32::from_le_bytes(*trailer) as usize;
    if length > bytes_max {
        return Err(error::too_large(bytes_max, "decompressed bytes (tidemark.http.max.request.bytes)"));
    }
    // The buffer grows by doubling.
    let lease = memory.take(2 * length)?;
    let text = compression::decompress(Compression::Gzip, body.bytes(), length).map_err(|_| invalid())?;
    Ok((text, Some(lease)))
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
    importer: &mut Importer,
    body: &[u8],
    memory: &mut Memory,
    topic: &str,
    partition: Option<i32>,
) -> Result<(Vec<Record>, Vec<u64>), ApiError> {
    let (mut converted, mut lines, mut yielder) =
        (Converted::new(memory, body.len()), Vec::new(), Yielder::default());
    let mut pieces = body.chunks(runtime::YIELD_BYTES);
    loop {
        match importer.step().map_err(|error| unreadable(&error))? {
            Step::Record(formats::Record { line, partition: own, timestamp, key, value, headers }) => {
                let (topic, partition) = (topic.to_owned(), partition.or(own));
                let record = Record { topic, partition, key, value, headers, timestamp_ms: timestamp };
                yielder.processed(producers::record_bytes(&record)).await;
                converted.push(record)?;
                lines.push(line);
            }
            Step::NeedsInput => match pieces.next() {
                Some(piece) => {
                    importer.push(piece);
                    yielder.processed(piece.len()).await;
                }
                None => importer.finish(),
            },
            Step::Restart => {
                drop(converted);
                converted = Converted::new(memory, body.len());
                (lines, pieces) = (Vec::new(), body.chunks(runtime::YIELD_BYTES));
            }
            Step::End => return Ok((converted.records, lines)),
        }
    }
}

/// An option of the import as a query parameter.
fn spell(name: &str, value: &str) -> String {
    format!("?{name}={}", if value.is_empty() { "true" } else { value })
}

fn unreadable(error: &ImportError) -> ApiError {
    let code = if matches!(error.cause, Cause::TooLarge { .. }) { 413 } else { 42206 };
    ApiError::coded(code, format!("{}. Nothing was written.", error.explain(spell)))
}

fn check(record: &Record, line: u64, limits: TopicLimits) -> Result<(), ApiError> {
    limits.check(&record.key, &record.value, &record.headers).map_err(|problem| {
        let (code, hint) = if problem == Cause::NeedsKey { (42206, " (see ?key=)") } else { (413, "") };
        ApiError::coded(code, format!("line {line}: {problem}{hint}. Nothing was written."))
    })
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

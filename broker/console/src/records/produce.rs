//! Produces one record from a form.

use super::content::record_url;
use super::decode::Side;
use crate::json_text;
use crate::once::Once;
use crate::prelude::*;
use crate::schemas::format_name;
use axum::Extension;
use bytes::Bytes;
use client::ClusterConfig;
use client::producer::{Producer, ProducerConfig, Record};
use formats::{ImportError, ImportOptions, Importer, Registered};
use http::SubjectSchema;
use model::time::Duration;

const DELIVERY_TIMEOUT: Duration = Duration::from_secs(20);
/// `max.request.size`. It exceeds the size of a form, so the topic's `max.message.bytes` decides.
const REQUEST_BYTES_MAX: usize = 16 << 20;

#[derive(Default, Deserialize, Hash)]
#[serde(default)]
pub(super) struct Input {
    /// From [`Once::token`].
    once: String,
    partition: String,
    key: String,
    key_format: String,
    value: String,
    value_format: String,
    headers: String,
}

#[derive(Template)]
#[template(path = "records/produce.html")]
struct Produce {
    path: String,
    input: Input,
    last_partition: usize,
    /// The value and the label of each option, for the key and for the value.
    key_formats: Vec<(&'static str, String)>,
    value_formats: Vec<(&'static str, String)>,
}

/// The latest schemas of a topic's keys and values.
struct Latest {
    key: Option<SubjectSchema>,
    value: Option<SubjectSchema>,
    /// Why a schema may be missing.
    problem: Option<String>,
}

pub(super) async fn form(cx: Context, Path(topic): Path<String>) -> Result<Page> {
    let (partitions, latest) = (cx.topic(&topic).await?.partitions.len(), latest(&cx, &topic).await);
    let format = |schema: &Option<_>| if schema.is_some() { "schema" } else { "text" }.to_owned();
    let input =
        Input { key_format: format(&latest.key), value_format: format(&latest.value), ..Input::default() };
    Ok(page(&cx, &topic, partitions, input, latest))
}

pub(super) async fn produce(
    cx: Context,
    Extension(once): Extension<Once>,
    Path(topic): Path<String>,
    Form(input): Form<Input>,
) -> Result<Response> {
    let (partitions, latest) = (cx.topic(&topic).await?.partitions.len(), latest(&cx, &topic).await);
    let produced = match input.record(&topic, partitions, &latest) {
        Ok(record) => once.run(&cx, &input.once, (&topic, &input), send(cx.clone(), record)).await,
        Err(why) => Err(PageError::bad_request(why)),
    };
    Ok(produced.map_err(|why| page(&cx, &topic, partitions, input, latest).rejected(why)).into_response())
}

async fn send(cx: Context, record: Record) -> Result<Redirect> {
    let topic = record.topic.clone();
    let cluster = ClusterConfig { create_topics: false, ..cx.session.cluster_config(CLIENT_ID) };
    let config = ProducerConfig {
        linger: Duration::ZERO,
        delivery_timeout: DELIVERY_TIMEOUT,
        request_bytes_max: REQUEST_BYTES_MAX,
        ..ProducerConfig::default()
    };
    let producer = Producer::start(&cx.session.runtime(), cluster, config).expect("the config is valid");
    let delivered = producer.send(record).await.await;
    let delivered =
        delivered.map_err(|why| PageError::bad_request(format!("The record was not acknowledged: {why}")))?;
    let (partition, offset) = (delivered.partition, delivered.offset);
    let target = offset.map_or_else(|| url::topic(&topic), |offset| record_url(&topic, partition, offset));
    Ok(Redirect::to(target).flash(format!("Produced a record to partition {partition}.")))
}

async fn latest(cx: &Context, topic: &str) -> Latest {
    let key = cx.session.latest_schema(&Side::Key.subject(topic)).await;
    let value = cx.session.latest_schema(&Side::Value.subject(topic)).await;
    let problem = value
        .as_ref()
        .and(key.as_ref())
        .err()
        .map(|why| format!("Cannot look up the topic's schemas: {why}"));
    Latest { key: key.ok().flatten(), value: value.ok().flatten(), problem }
}

fn page(cx: &Context, topic: &str, partitions: usize, input: Input, latest: Latest) -> Page {
    let formats = |schema: &Option<SubjectSchema>, side: Side, null: &str| {
        let schema = schema.iter().map(|it| {
            (
                "schema",
                format!(
                    "JSON, as {} ({}, version {})",
                    format_name(it.schema.format()),
                    side.subject(topic),
                    it.version
                ),
            )
        });
        let others = [("text", "Text"), ("hex", "Hex"), ("null", null)];
        schema.chain(others.map(|(value, label)| (value, label.to_owned()))).collect()
    };
    let content = Produce {
        path: url::topic(topic),
        input: Input { once: Once::token(cx), ..input },
        last_partition: partitions.saturating_sub(1),
        key_formats: formats(&latest.key, Side::Key, "Null"),
        value_formats: formats(&latest.value, Side::Value, "Null (tombstone)"),
    };
    let page = Page::new("Produce a record", &content)
        .crumb("Topics", "/console/topics")
        .crumb(topic, url::topic(topic));
    latest.problem.into_iter().fold(page, Page::warning)
}

impl Input {
    fn record(&self, topic: &str, partitions: usize, latest: &Latest) -> Result<Record, String> {
        let partition = match self.partition.trim() {
            "" => None,
            text => Some(
                text.parse()
                    .ok()
                    .filter(|index| (0..partitions as i32).contains(index))
                    .ok_or_else(|| format!("The partition must be a number from 0 to {}.", partitions - 1))?,
            ),
        };
        let key_format = if self.key.is_empty() { "null" } else { &self.key_format };
        let key = encode(&self.key, key_format, latest.key.as_ref())
            .map_err(|why| format!("Invalid key: {why}."))?;
        let value = encode(&self.value, &self.value_format, latest.value.as_ref())
            .map_err(|why| format!("Invalid value: {why}."))?;
        let header = |(index, line): (usize, &str)| {
            let (name, value) = line
                .split_once('=')
                .ok_or_else(|| format!("Line {} of the headers is not name=value.", index + 1))?;
            Ok((name.to_owned(), Some(Bytes::copy_from_slice(value.as_bytes()))))
        };
        let headers =
            self.headers.lines().enumerate().filter(|(_, line)| !line.trim().is_empty()).map(header);
        let headers = headers.collect::<Result<_, String>>()?;
        Ok(Record { topic: topic.to_owned(), partition, key, value, headers, timestamp_ms: None })
    }
}

fn encode(text: &str, format: &str, latest: Option<&SubjectSchema>) -> Result<Option<Bytes>, String> {
    match (format, latest) {
        ("null", _) if text.trim().is_empty() => Ok(None),
        ("null", _) => Err("null has no text: clear the field, or choose another format".into()),
        // A browser sends each line break of a text area as CR LF.
        ("text", _) => Ok(Some(text.replace("\r\n", "\n").into())),
        ("hex", _) => parse_hex(text).map(Some).ok_or_else(|| "expected pairs of hex digits".to_owned()),
        ("schema", Some(latest)) => encode_json(text, latest),
        ("schema", None) => Err("the topic has no schema for it".into()),
        _ => Err("the format must be text, hex, null or schema".into()),
    }
}

fn parse_hex(text: &str) -> Option<Bytes> {
    let digits: Vec<u32> =
        text.chars().filter(|c| !c.is_whitespace()).map(|c| c.to_digit(16)).collect::<Option<_>>()?;
    digits.chunks(2).map(|pair| Some((pair[0] << 4 | pair.get(1)?) as u8)).collect()
}

/// Converts JSON as `tidemark produce` and the REST API do, which keeps every digit of a decimal.
fn encode_json(text: &str, latest: &SubjectSchema) -> Result<Option<Bytes>, String> {
    json_text::check(text).map_err(|why| format!("expected JSON: {why}"))?;
    let value_schema = Some(Registered { id: latest.id, schema: latest.schema.clone() });
    let options = ImportOptions { value_schema, ..ImportOptions::default() };
    // Valid JSON has line breaks only between tokens.
    let line = text.replace(['\r', '\n'], " ");
    let describe = |why: ImportError| match why.field {
        Some(field) => format!("field {field:?}: {}", why.cause),
        None => why.cause.to_string(),
    };
    let records = Importer::read_all(formats::Format::JsonLines, options, line.as_bytes());
    Ok(records.map_err(describe)?.pop().and_then(|record| record.value))
}

#[cfg(test)]
#[path = "produce_test.rs"]
mod tests;

//! Downloads all matches of a search as a file, one partition after another and oldest first.
//!
//! A CSV file takes two passes, of which the first finds the columns.
//!
//! An error before the first part of the file is ready gets an error page. A later one ends the file with a
//! line that has the cause, and fails the transfer, so the browser reports the download as failed.

use super::decode::{Side, bytes_of};
use super::leaders::{Leaders, describe_failures};
use super::query::Parameters;
use super::search::{Budget, Direction, Hit, Search, Source, Span};
use crate::prelude::*;
use axum::Extension;
use axum::http::HeaderValue;
use axum::http::header::CONTENT_DISPOSITION;
use formats::{Exported, Field, Format, Metadata, WriteOptions, Writer};
use http::{BodySender, ReadLimit};
use model::CollectByInsert;
use model::time::Duration;
use std::borrow::Cow;
use std::collections::BTreeMap;

const STEP: Budget = Budget { hits: 5_000, time: Duration::from_secs(1), bytes: 1 << 30 };
/// The size at which a part of the file is sent.
const CHUNK_BYTES: usize = 256 << 10;
/// The most time for which the response waits for the first part of the file.
const FIRST_CHUNK_TIME: Duration = Duration::from_secs(10);
/// The number of records after which the task lets others run.
const YIELD_RECORDS: usize = 16;

struct Export {
    leaders: Leaders,
    search: Search,
    /// The offsets whose matches have not been added to the header of a CSV file yet.
    unseen: BTreeMap<i32, Span>,
    remaining: BTreeMap<i32, Span>,
    /// The matches that have not been written yet.
    hits: std::vec::IntoIter<Hit>,
    format: Format,
    /// Whether a schema that cannot be looked up fails the export.
    needs_schemas: bool,
    writer: Writer,
}

pub(super) async fn export(
    cx: Context,
    Extension(limit): Extension<ReadLimit>,
    Path(name): Path<String>,
    Query(form): Query<Parameters>,
) -> Result<Response> {
    let (format, content_type) = match form.format.as_str() {
        "jsonl" => (Format::JsonLines, "application/x-ndjson"),
        "json" => (Format::Json, "application/json"),
        "csv" | "plain" => (Format::Csv, "text/csv; charset=utf-8"),
        _ => return Err(PageError::bad_request("The format must be jsonl, json, csv or plain.")),
    };
    let (selection, topic) = (form.selection().map_err(PageError::bad_request)?, cx.topic(&name).await?);
    let partitions = selection.partitions(topic.partitions.len() as i32).map_err(PageError::bad_request)?;
    let permit = limit.acquire(&cx.session.identity().principal)?;
    let (mut leaders, mut remaining) = (Leaders::new(&cx, &name, &topic), BTreeMap::new());
    for (partition, offsets) in leaders.offsets(&partitions, selection.start).await {
        let offsets = offsets
            .map_err(|why| PageError::unavailable(format!("Cannot read partition {partition}. {why}")))?;
        remaining.insert(partition, selection.span(partition, &offsets));
    }
    let mut options = WriteOptions { metadata: Metadata::ALL, ..WriteOptions::default() };
    if format == Format::Csv {
        let latest = cx.session.latest_schema(&Side::Value.subject(&name)).await.ok().flatten();
        options.is_plain = form.format == "plain";
        (options.latest_schema, options.bom) = (latest.map(|latest| latest.schema), !options.is_plain);
    }
    let (mut search, hits) = (form.search(&selection, Direction::Forward), Vec::new().into_iter());
    let (needs_schemas, writer) = (form.stored.is_empty(), Writer::new(format, options));
    search.schemas.looks_up_all = needs_schemas;
    let unseen = if format == Format::Csv { remaining.clone() } else { BTreeMap::new() };
    let mut export = Export { leaders, search, unseen, remaining, hits, format, needs_schemas, writer };
    let first = export.first_chunk().await?;
    let (sender, response) = http::stream(content_type);
    let stopping = cx.session.stopping();
    let task = async move {
        let sent = tokio::select! {
            biased;
            () = sender.closed() => Ok(()),
            () = stopping => Err(PageError::unavailable("The node is shutting down.")),
            sent = export.send_all(first, &sender) => sent,
        };
        if let Err(error) = &sent {
            tracing::info!(error = ?error.message, "closing an HTTP connection: cannot export all records");
        }
        sender.end(sent.map_err(|error| http::ApiError::new(error.status, error.message)));
        drop(permit);
    };
    cx.session.node().spawn("console-export", Box::pin(task));
    Ok(attachment(response, &format!("{name}.{}", form.format)))
}

/// Makes the browser save a response as a file.
pub(crate) fn attachment(mut response: Response, file_name: &str) -> Response {
    let value = format!("attachment; filename=\"{}\"", url::encode(file_name));
    let value = HeaderValue::try_from(value).expect("an encoded name is a valid header value");
    response.headers_mut().insert(CONTENT_DISPOSITION, value);
    response
}

impl Export {
    async fn send_all(
        &mut self,
        (mut chunk, mut is_last): (Vec<u8>, bool),
        sender: &BodySender,
    ) -> Result<()> {
        while (chunk.is_empty() || sender.send(chunk).await.is_ok()) && !is_last {
            (chunk, is_last) = match self.next_chunk().await {
                Ok(next) => next,
                Err(error) => {
                    let _ = sender.send(format!("\nThe export failed. {}\n", error.message)).await;
                    return Err(error);
                }
            };
        }
        Ok(())
    }

    /// Collects the start of the file, so that a small export either is complete or gets an error page.
    async fn first_chunk(&mut self) -> Result<(Vec<u8>, bool)> {
        let (mut first, deadline) = (Vec::new(), self.leaders.now() + FIRST_CHUNK_TIME);
        loop {
            let (chunk, is_last) = self.next_chunk().await?;
            first.extend(chunk);
            if is_last || first.len() >= CHUNK_BYTES || self.leaders.now() >= deadline {
                return Ok((first, is_last));
            }
        }
    }

    /// The next part of the file, and whether it is the last. It runs at most one step, so it may be empty.
    async fn next_chunk(&mut self) -> Result<(Vec<u8>, bool)> {
        if !self.unseen.is_empty() {
            for hit in step(&mut self.search, &mut self.leaders, &mut self.unseen).await? {
                self.leaders.load_schemas(&hit.record, &mut self.search.schemas).await;
                with_exported(&hit, &self.search, [true; 2], |exported| self.writer.preview(exported));
                runtime::yield_now().await;
            }
            return self.check_schemas().map(|()| (Vec::new(), false));
        }
        if self.hits.len() == 0 {
            self.hits = step(&mut self.search, &mut self.leaders, &mut self.remaining).await?.into_iter();
            self.check_schemas()?;
        }
        let mut chunk = Vec::new();
        while chunk.len() < CHUNK_BYTES
            && let Some(hit) = self.hits.next()
        {
            self.leaders.load_schemas(&hit.record, &mut self.search.schemas).await;
            self.check_schemas()?;
            self.write(&hit, &mut chunk)?;
            if self.hits.len().is_multiple_of(YIELD_RECORDS) {
                runtime::yield_now().await;
            }
        }
        let is_last = self.hits.len() == 0 && self.remaining.is_empty();
        if is_last {
            self.writer.finish(&mut chunk);
        }
        Ok((chunk, is_last))
    }

    /// Without its schema, a record would be missed by the filter or written as base64.
    fn check_schemas(&self) -> Result<()> {
        match self.search.schemas.problem.as_ref().filter(|_| self.needs_schemas) {
            Some(why) => Err(PageError::unavailable(format!(
                "{}. Choose \"Stored bytes only\" to export such records as base64.",
                why.trim_end_matches('.')
            ))),
            None => Ok(()),
        }
    }

    /// Data that does not match its schema is written as if it had none, except in CSV, which has no columns
    /// for it.
    fn write(&mut self, hit: &Hit, out: &mut Vec<u8>) -> Result<()> {
        let mut write =
            |decodes| with_exported(hit, &self.search, decodes, |exported| self.writer.write(exported, out));
        let mut written = write([true; 2]);
        for decodes in [[false, true], [true, false], [false; 2]] {
            if written.is_err() && (decodes[1] || self.format != Format::Csv) {
                written = write(decodes);
            }
        }
        written.map_err(|why| {
            let (partition, offset) = (hit.partition, hit.record.offset.0);
            PageError::bad_request(format!(
                "Cannot export offset {offset} of partition {partition}: {why}. JSON Lines can hold any record."
            ))
        })
    }
}

/// Runs one step in the first partition of `remaining`, and returns its matches.
async fn step(
    search: &mut Search,
    leaders: &mut Leaders,
    remaining: &mut BTreeMap<i32, Span>,
) -> Result<Vec<Hit>> {
    remaining.retain(|_, span| !span.offsets.is_empty());
    let spans = remaining.pop_first().into_iter().collect_by_insert();
    let mut step = search.step(leaders, spans, STEP).await;
    if let Some(why) = describe_failures(&step.failures).pop().or(step.skipped.pop()) {
        return Err(PageError::unavailable(why));
    }
    remaining.append(&mut step.remaining);
    Ok(step.hits)
}

/// `decodes` says whether to use the schema of the key, and of the value.
fn with_exported<T>(
    hit: &Hit,
    search: &Search,
    decodes: [bool; 2],
    use_it: impl FnOnce(&Exported<'_>) -> T,
) -> T {
    let record = &hit.record;
    let field = |side, decodes: bool| Field {
        bytes: bytes_of(record, side).map(|bytes| &bytes[..]),
        schema: search.schemas.of(record, side).ok().flatten().filter(|_| decodes),
    };
    let names: Vec<Cow<'_, str>> = record.headers.iter().map(|it| String::from_utf8_lossy(&it.key)).collect();
    let headers: Vec<_> =
        names.iter().zip(&record.headers).map(|(name, it)| (&**name, it.value.as_deref())).collect();
    use_it(&Exported {
        partition: hit.partition,
        offset: record.offset.0,
        timestamp: record.timestamp.0,
        key: field(Side::Key, decodes[0]),
        value: field(Side::Value, decodes[1]),
        headers: &headers,
    })
}

//! `GET /topics/{topic}/records`: returns a range of records as a file, one partition after another.
//!
//! A small range is one response, so any error has its status. A large one is streamed, and an error then
//! fails the transfer.

use super::encoder::Encoder;
use super::query::{self, Parameters};
use super::selection::{Located, ReadLimit, Selection};
use super::{follow, import};
use crate::error::ApiError;
use crate::extract::{Path, Query};
use crate::response::{self, BodySender};
use crate::rest::reader::{self, LEADER_TIMEOUT, Reader};
use crate::rest::schemas::Side;
use crate::rest::{error, media};
use crate::session::Session;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use client::consumer::{Consumed, Start};
use formats::{Format, Metadata, WriteOptions};
use model::time::Duration;
use std::collections::VecDeque;

/// The memory of the records that are read before the response begins. They determine a CSV header.
const FIRST_RECORDS_BYTES: usize = 2 << 20;
/// The size at which the first chunk of a response is sent.
const FIRST_CHUNK_BYTES: usize = 1 << 20;
const CHUNK_BYTES: usize = 64 << 10;
/// The length of one poll. A poll that skips only aborted records and markers does not end earlier.
const POLL_TIME: Duration = Duration::from_millis(10);

struct Export {
    session: Session,
    selection: Selection,
    reader: Reader,
    /// The partitions that have more records. The reader reads the first.
    remaining: VecDeque<Located>,
    is_assigned: bool,
    fetched: VecDeque<Consumed>,
    encoder: Encoder,
}

pub(super) async fn export(
    State(limit): State<ReadLimit>,
    session: Session,
    Path(topic): Path<String>,
    Query(pairs): Query<Vec<(String, String)>>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let mut parameters = Parameters::new(pairs);
    let format = response_format(&mut parameters, &headers)?;
    let selection = Selection::new(topic, &mut parameters, format.is_none())?;
    let mut options = write_options(format, parameters)?;
    let permit = limit.acquire(&session.identity().principal)?;
    let Some(format) = format else {
        return follow::follow(session, selection, options, &headers, permit).await;
    };
    // A fetch at the end of one partition must not delay the next partition.
    let mut reader = selection.reader(&session, Duration::from_millis(1));
    let mut remaining = selection.locate(&session, &mut reader).await?;
    remaining.retain(|located| !located.selected.is_empty());
    if format == Format::Csv {
        let latest = import::latest_schema(&session, &selection.topic, Side::Value).await?;
        options.latest_schema = latest.map(|latest| latest.schema);
    }
    let (encoder, remaining) = (Encoder::new(&session, format, options), remaining.into());
    let mut export = Export {
        session: session.clone(),
        selection,
        reader,
        remaining,
        is_assigned: false,
        fetched: VecDeque::new(),
        encoder,
    };
    if format == Format::Csv {
        export.preview().await?;
    }
    let (first, is_last) = export.next_chunk(FIRST_CHUNK_BYTES).await?;
    if is_last {
        return Ok(response::bytes(StatusCode::OK, query::media_type(format), first));
    }
    let (sender, response) = response::stream(query::media_type(format));
    let stream = async move {
        export.stream(first, sender).await;
        drop(permit);
    };
    session.node().spawn("rest-export", Box::pin(stream));
    Ok(response)
}

/// The file format, or `None` for server-sent events.
fn response_format(parameters: &mut Parameters, headers: &HeaderMap) -> Result<Option<Format>, ApiError> {
    let by_name = |name: &str| if name == "sse" { Some(None) } else { query::format_of_name(name).map(Some) };
    let by_range = |range: &String| match range.as_str() {
        media::EVENT_STREAM => Some(None),
        "text/*" => Some(Some(Format::Csv)),
        range if media::is_any_json(range) => Some(Some(Format::Json)),
        range => query::format_of_media_type(range).map(Some),
    };
    let named = parameters.take("format", "json, jsonl, csv or sse", by_name)?;
    named.or_else(|| media::accepted(headers).iter().find_map(by_range)).ok_or_else(|| {
        ApiError::coded(406, "Accept application/json, application/x-ndjson, text/csv or text/event-stream.")
    })
}

fn write_options(format: Option<Format>, mut parameters: Parameters) -> Result<WriteOptions, ApiError> {
    let expected = "all, none, or some of partition, offset, timestamp, key and headers";
    let metadata = parameters.take("metadata", expected, |text| {
        text.split(',').try_fold(Metadata::default(), |chosen, name| match name {
            "all" => Some(Metadata::ALL),
            "none" => Some(chosen),
            "partition" => Some(Metadata { partition: true, ..chosen }),
            "offset" => Some(Metadata { offset: true, ..chosen }),
            "timestamp" => Some(Metadata { timestamp: true, ..chosen }),
            "key" => Some(Metadata { key: true, ..chosen }),
            "headers" => Some(Metadata { headers: true, ..chosen }),
            _ => None,
        })
    })?;
    let mut options = WriteOptions { metadata: metadata.unwrap_or(Metadata::ALL), ..WriteOptions::default() };
    if format == Some(Format::Csv) {
        options.metadata = metadata.unwrap_or_default();
        options.columns = parameters.list("columns");
        options.bom = parameters.flag("bom")?;
        options.is_plain = parameters.flag("plain")?;
    }
    parameters.finish().map(|()| options)
}

impl Export {
    async fn stream(mut self, mut chunk: Vec<u8>, sender: BodySender) {
        let (mut is_last, stopping) = (false, self.session.stopping());
        let send_all = async {
            while sender.send(chunk).await.is_ok() && !is_last {
                (chunk, is_last) = self.next_chunk(CHUNK_BYTES).await?;
            }
            Ok::<(), ApiError>(())
        };
        let sent = tokio::select! {
            biased;
            () = sender.closed() => Ok(()),
            () = stopping => Err(error::retriable("the node is shutting down")),
            sent = send_all => sent,
        };
        if let Err(error) = &sent {
            tracing::info!(error = ?error.message, "closing an HTTP connection: cannot read all records of the response");
        }
        sender.end(sent);
    }

    async fn preview(&mut self) -> Result<(), ApiError> {
        let (mut previewed, mut bytes) = (0, 0);
        while bytes < FIRST_RECORDS_BYTES && self.fetch().await? {
            for record in self.fetched.range(previewed..) {
                self.encoder.preview(record).await?;
                bytes += record.memory_bytes();
            }
            previewed = self.fetched.len();
        }
        Ok(())
    }

    /// The next part of the file, and whether it is the last.
    async fn next_chunk(&mut self, bytes: usize) -> Result<(Vec<u8>, bool), ApiError> {
        let mut chunk = Vec::new();
        while chunk.len() < bytes {
            if let Some(record) = self.fetched.pop_front() {
                self.encoder.write(&record, &mut chunk).await?;
            } else if !self.fetch().await? {
                self.encoder.finish(&mut chunk);
                return Ok((chunk, true));
            }
        }
        Ok((chunk, false))
    }

    /// Adds records to `fetched`. Returns false at the end of the selection.
    async fn fetch(&mut self) -> Result<bool, ApiError> {
        let (node, topic) = (self.session.node(), &self.selection.topic);
        let mut deadline = node.now() + LEADER_TIMEOUT;
        while let Some(Located { partition, selected, .. }) = self.remaining.front_mut()
            && self.selection.limit > 0
        {
            let partition = *partition;
            if !std::mem::replace(&mut self.is_assigned, true) {
                self.reader.assign(topic, partition, Start::At(selected.start));
            }
            let mut records =
                self.reader.poll(node.now() + POLL_TIME).await.map_err(|cause| error::unconsumed(&cause))?;
            records.retain(|record| record.offset < selected.end);
            records.truncate(self.selection.limit);
            if let Some(position) = self.reader.position(topic, partition).filter(|at| *at > selected.start) {
                (selected.start, deadline) = (position, node.now() + LEADER_TIMEOUT);
            }
            if selected.is_empty() {
                self.reader.unassign(topic, partition);
                self.remaining.pop_front();
                self.is_assigned = false;
            }
            if !records.is_empty() {
                self.selection.limit -= records.len();
                self.fetched.extend(records);
                return Ok(true);
            }
            if node.now() >= deadline {
                return Err(reader::leader_not_available(topic, partition));
            }
        }
        Ok(false)
    }
}

//! Follows a topic as server-sent events.
//!
//! Each event's id holds the next offset of every partition, such as `0:12,1:7`. So a client that reconnects
//! to any node with `Last-Event-ID` misses no record and gets none twice.

use super::encoder::Encoder;
use super::selection::{ReadPermit, Selection};
use crate::error::ApiError;
use crate::login::{self, AtLoginEnd};
use crate::response::{self, BodySender};
use crate::rest::reader::Reader;
use crate::rest::{error, media};
use crate::session::Session;
use axum::http::header::CACHE_CONTROL;
use axum::http::{HeaderMap, HeaderValue};
use axum::response::Response;
use client::consumer::{Consumed, Start};
use formats::{Format, WriteOptions};
use model::time::Duration;
use std::collections::BTreeMap;

/// Maximum number of partitions in one stream, which bounds the size of an id.
const PARTITIONS_MAX: usize = 256;
/// The interval of comments in an idle stream, which keep proxies from closing it.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
/// The time for which the response waits for the first fetch, so that a denial gets its status.
const FIRST_FETCH_TIME: Duration = Duration::from_millis(50);
const FETCH_WAIT: Duration = Duration::from_millis(500);
const CHUNK_BYTES: usize = 64 << 10;

/// The next offset of each partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct EventId(BTreeMap<i32, i64>);

impl EventId {
    fn parse(text: &str) -> Option<EventId> {
        let entry = |entry: &str| {
            let (partition, offset) = entry.trim().split_once(':')?;
            Some((partition.parse().ok()?, offset.parse().ok()?))
        };
        text.split(',').map(entry).collect::<Option<_>>().map(EventId)
    }

    fn line(&self) -> String {
        let entries: Vec<String> =
            self.0.iter().map(|(partition, offset)| format!("{partition}:{offset}")).collect();
        format!("id: {}\n", entries.join(","))
    }
}

struct Stream {
    session: Session,
    selection: Selection,
    reader: Reader,
    encoder: Encoder,
    next: EventId,
}

pub(super) async fn follow(
    session: Session,
    selection: Selection,
    options: WriteOptions,
    headers: &HeaderMap,
    permit: ReadPermit,
) -> Result<Response, ApiError> {
    let parse = |value: &HeaderValue| {
        let id = value.to_str().ok().and_then(EventId::parse);
        id.ok_or_else(|| {
            ApiError::bad_request("Last-Event-ID must list partitions and offsets, such as 0:12,1:7")
        })
    };
    let resumed = headers.get("last-event-id").filter(|value| !value.is_empty()).map(parse).transpose()?;
    let mut reader = selection.reader(&session, FETCH_WAIT);
    let located = selection.locate(&session, &mut reader).await?;
    let encoder = Encoder::new(&session, Format::JsonLines, options);
    let mut stream =
        Stream { session: session.clone(), selection, reader, encoder, next: EventId::default() };
    for located in located {
        let (partition, log) = (located.partition, located.log);
        // A partition that the id lacks was created after it.
        let resume = |id: &EventId| id.0.get(&partition).copied().unwrap_or(log.start);
        let start = resumed.as_ref().map_or(located.selected.start, resume);
        if !(log.start..=log.end).contains(&start) {
            let message = format!(
                "Offset {start} is outside partition {partition}, which has {} to {}.",
                log.start, log.end
            );
            return Err(ApiError::coded(416, message));
        }
        stream.start(partition, start)?;
    }
    let is_unknown =
        |partition: &i32| stream.selection.partitions.is_none() && !stream.next.0.contains_key(partition);
    if resumed.is_some_and(|id| id.0.keys().any(is_unknown)) {
        return Err(error::partition_not_found());
    }
    let first = stream.poll(FIRST_FETCH_TIME).await?;
    let (sender, mut response) = response::stream(media::EVENT_STREAM);
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response.extensions_mut().insert(AtLoginEnd::Send(error_event(&login::ended_error()).into()));
    let stopping = session.stopping();
    let task = async move {
        let ended = tokio::select! {
            biased;
            () = sender.closed() => Ok(()),
            () = stopping => Err(error::retriable("the node is shutting down")),
            ended = stream.send_all(first, &sender) => ended,
        };
        if let Err(error) = ended {
            // The connection may have closed.
            let _ = sender.send(error_event(&error)).await;
        }
        sender.end(Ok(()));
        drop(permit);
    };
    session.node().spawn("rest-follow", Box::pin(task));
    Ok(response)
}

fn error_event(error: &ApiError) -> String {
    format!("event: error\ndata: {}\n\n", error.to_json())
}

impl Stream {
    fn start(&mut self, partition: i32, offset: i64) -> Result<(), ApiError> {
        if self.next.0.len() >= PARTITIONS_MAX {
            return Err(ApiError::bad_request(format!(
                "A stream has at most {PARTITIONS_MAX} partitions (see ?partition=)."
            )));
        }
        self.next.0.insert(partition, offset);
        self.reader.assign(&self.selection.topic, partition, Start::At(offset));
        Ok(())
    }

    async fn poll(&mut self, time: Duration) -> Result<Vec<Consumed>, ApiError> {
        if self.selection.partitions.is_none() {
            let topic = self.reader.metadata().topic(&self.selection.topic);
            let all = topic.into_iter().flat_map(|topic| topic.partitions.keys().copied());
            let added: Vec<i32> = all.filter(|partition| !self.next.0.contains_key(partition)).collect();
            added.into_iter().try_for_each(|partition| self.start(partition, 0))?;
        }
        self.reader.poll(self.session.node().now() + time).await.map_err(|cause| error::unconsumed(&cause))
    }

    async fn send_all(&mut self, mut records: Vec<Consumed>, sender: &BodySender) -> Result<(), ApiError> {
        // An id without data is not an event, but the client resumes from it.
        let mut chunk = format!("{}\n", self.next.line()).into_bytes();
        loop {
            self.encoder.refresh(&self.session);
            for record in records.iter().take(self.selection.limit) {
                let mut data = Vec::new();
                self.encoder.write(record, &mut data).await?;
                self.next.0.insert(record.partition, record.offset + 1);
                self.selection.limit -= 1;
                chunk.extend([self.next.line().as_bytes(), b"data: ", &data, b"\n"].concat());
                if chunk.len() >= CHUNK_BYTES && sender.send(std::mem::take(&mut chunk)).await.is_err() {
                    return Ok(());
                }
            }
            if (!chunk.is_empty() && sender.send(chunk).await.is_err()) || self.selection.limit == 0 {
                return Ok(());
            }
            records = self.poll(KEEPALIVE_INTERVAL).await?;
            chunk = if records.is_empty() { b":\n\n".to_vec() } else { Vec::new() };
        }
    }
}

#[cfg(test)]
#[path = "follow_test.rs"]
mod tests;

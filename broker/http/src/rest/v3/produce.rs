//! The v3 route that produces records. The body is a sequence of JSON objects, and the response has one
//! line with an `error_code` for each, in the same order.
//!
//! A chunked request is a stream: its status is 200, and each line is sent when its record has an outcome.
//! Any other request gets the status of its first failed record, so 200 means that all were acknowledged.

use super::record::{Converter, DataReport, Form, Prepared};
use super::resource::{Cluster, Reply};
use super::splitter::Splitter;
use crate::body::BodyStream;
use crate::error::ApiError;
use crate::login::AtLoginEnd;
use crate::response::{self, BodySender, JSON};
use crate::rest::memory::Memory;
use crate::rest::producers::{Producers, Sent, Target, WINDOW_BYTES_MAX, record_bytes};
use crate::rest::timestamp::Millis;
use crate::rest::yielder::Yielder;
use crate::rest::{admin, error};
use crate::session::Session;
use axum::extract::State;
use axum::http::header::TRANSFER_ENCODING;
use axum::http::{HeaderMap, StatusCode};
use bytes::Bytes;
use serde::Serialize;
use std::sync::Arc;
use sync::Lease;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

/// Maximum number of records whose lines have not been written. At the limit, the body is not read.
const PENDING_MAX: usize = 1_024;
/// Maximum size of a response that is not streamed. At the limit, the rest of the body is not written.
const RESPONSE_BYTES_MAX: usize = 32 << 20;

/// A record that the producer has, or the reason why it does not.
pub(super) type Submitted = Result<(Sent, Report, Held), ApiError>;

/// A record's part of the window, and the memory that it takes beyond the size of its text.
type Held = (OwnedSemaphorePermit, Option<Lease>);

/// The line of a record that was acknowledged.
#[derive(Serialize)]
struct Success {
    error_code: u32,
    #[serde(flatten)]
    report: Report,
}

#[derive(Serialize)]
pub(super) struct Report {
    cluster_id: String,
    topic_name: String,
    partition_id: i32,
    offset: i64,
    /// Absent if the broker sets the timestamp.
    #[serde(skip_serializing_if = "Option::is_none")]
    timestamp: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<DataReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<DataReport>,
}

/// Submits the records of one request to the producer, in order.
pub(super) struct Submitter {
    cluster: Cluster,
    producers: Producers,
    converter: Converter,
    /// The target of the previous record.
    target: Option<Target>,
    /// A permit for each byte that may be unacknowledged.
    window: Arc<Semaphore>,
    memory: Memory,
}

pub(super) async fn produce(
    State(producers): State<Producers>,
    cluster: Cluster,
    headers: HeaderMap,
    memory: Memory,
    response_memory: Memory,
    body: BodyStream,
) -> Reply {
    admin::check_topic_name(cluster.topic())?;
    let session = cluster.session.clone();
    let (submitter, queue, outcomes) = start(cluster, producers, memory);
    if headers.contains_key(TRANSFER_ENCODING) {
        let (sender, mut response) = response::stream(JSON);
        // The records that were submitted before the end still get their lines.
        response.extensions_mut().insert(AtLoginEnd::Finish);
        let stream = async move {
            tokio::select! {
                biased;
                () = sender.closed() => {}
                _ = async { tokio::join!(biased; submitter.run(body, queue), outcomes.stream(&sender)) } => {}
            }
            sender.end(Ok(()));
        };
        session.node().spawn("rest-produce-stream", Box::pin(stream));
        return Ok(response);
    }
    let ((), (status, text)) =
        tokio::join!(biased; submitter.run(body, queue), outcomes.collect(response_memory));
    if text.is_empty() {
        return Err(error::empty_body());
    }
    Ok(response::bytes(status, JSON, text))
}

/// The two halves of a request, and the queue between them. The caller must run both concurrently.
pub(super) fn start(
    cluster: Cluster,
    producers: Producers,
    memory: Memory,
) -> (Submitter, mpsc::Sender<Submitted>, Outcomes) {
    let (queue, submitted) = mpsc::channel(PENDING_MAX);
    let outcomes = Outcomes { session: cluster.session.clone(), producers: producers.clone(), submitted };
    let converter = Converter::new(&cluster.session, cluster.topic());
    let window = Arc::new(Semaphore::new(WINDOW_BYTES_MAX));
    (Submitter { cluster, producers, converter, target: None, window, memory }, queue, outcomes)
}

impl Submitter {
    async fn run(mut self, body: BodyStream, queue: mpsc::Sender<Submitted>) {
        if let Err(error) = self.submit_all(body, &queue).await {
            // The response may have ended.
            let _ = queue.send(Err(error)).await;
        }
    }

    /// An error ends the request. An invalid record does not.
    async fn submit_all(
        &mut self,
        mut body: BodyStream,
        queue: &mpsc::Sender<Submitted>,
    ) -> Result<(), ApiError> {
        let (mut splitter, mut yielder) = (Splitter::new(body.bytes_max()), Yielder::default());
        loop {
            while let Some(object) = splitter.next_object()? {
                let Ok(slot) = queue.reserve().await else { return Ok(()) };
                slot.send(self.convert_and_submit(&object, Form::Single).await?);
                yielder.processed(object.len()).await;
            }
            body.hold(splitter.pending_bytes());
            let piece: Option<Bytes> = tokio::select! {
                biased;
                () = self.cluster.session.stopping() => return Err(error::retriable("The node is shutting down.")),
                piece = body.next() => piece?,
            };
            match piece {
                Some(piece) => splitter.push(&piece),
                None if splitter.pending_bytes() == 0 => return Ok(()),
                None => {
                    return Err(error::bad_request("Error processing JSON: the body ends inside a record"));
                }
            }
        }
    }

    /// Fails if no later record could be written either, as for a missing or denied topic.
    pub async fn convert_and_submit(&mut self, object: &Bytes, form: Form) -> Result<Submitted, ApiError> {
        let Prepared { mut record, key, value } = match self.converter.convert(object, form).await {
            Ok(prepared) => prepared,
            Err(error) => return Ok(Err(error)),
        };
        let growth = record_bytes(&record).saturating_sub(object.len());
        let lease = (growth > 0).then(|| self.memory.take(growth)).transpose()?;
        let permit =
            self.window.clone().acquire_many_owned(record_bytes(&record).min(WINDOW_BYTES_MAX) as u32);
        let permit = permit.await.expect("the semaphore is never closed");
        let Submitter { cluster, producers, .. } = self;
        let target =
            match producers.target(&cluster.session, &record.topic, record.partition.as_slice()).await {
                Err(error) if error == error::partition_not_found() => return Ok(Err(error)),
                target => target?,
            };
        // A new producer must not overtake the records of the previous one.
        if let Some(previous) =
            self.target.take().filter(|previous| !Arc::ptr_eq(&previous.producer, &target.producer))
        {
            previous.producer.flush().await;
        }
        let timestamp = *record.timestamp_ms.get_or_insert_with(|| cluster.session.node().wall_ms());
        let is_replaced = target.topic.configs.is_some_and(|configs| configs.has_log_append_time);
        let report = Report {
            cluster_id: cluster.id.clone(),
            topic_name: record.topic.clone(),
            partition_id: -1,
            offset: -1,
            timestamp: Millis(timestamp).to_rfc3339().filter(|_| !is_replaced),
            key,
            value,
        };
        let sent = target.send(&cluster.session, record).await?;
        self.target = Some(target);
        Ok(Ok((sent, report, (permit, lease))))
    }
}

/// The outcomes of the submitted records, in order.
pub(super) struct Outcomes {
    session: Session,
    producers: Producers,
    submitted: mpsc::Receiver<Submitted>,
}

impl Outcomes {
    async fn stream(mut self, sender: &BodySender) {
        while let Some((_, line)) = self.next_line().await
            && sender.send(line).await.is_ok()
        {}
    }

    async fn collect(mut self, mut memory: Memory) -> (StatusCode, Vec<u8>) {
        let (mut failure, mut text, mut limit) = (None, Vec::new(), Ok(()));
        while let Some((status, line)) = self.next_line().await {
            failure = failure.or(Some(status).filter(|status| !status.is_success()));
            text.extend(line);
            limit = limit.and_then(|()| match text.len() < RESPONSE_BYTES_MAX {
                true => memory.cover(text.len()),
                false => Err(error::too_large(
                    RESPONSE_BYTES_MAX,
                    "bytes in the response, unless the request is chunked",
                )),
            });
            if limit.is_err() {
                // The records that were already submitted still get their lines.
                self.submitted.close();
            }
        }
        if let Err(error) = limit {
            text.extend(line(&error));
            failure = failure.or(Some(error.status));
        }
        (failure.unwrap_or(StatusCode::OK), text)
    }

    pub async fn next(&mut self) -> Option<Result<Report, ApiError>> {
        let outcome = match self.submitted.recv().await? {
            Ok((sent, report, _held)) => match self.producers.outcome(&self.session, sent).await {
                Ok(delivered) => Ok(Report {
                    partition_id: delivered.partition,
                    offset: delivered.offset.unwrap_or(-1),
                    ..report
                }),
                Err(cause) => Err(error::undelivered(&cause)),
            },
            Err(error) => Err(error),
        };
        Some(outcome.map_err(as_in_stream))
    }

    async fn next_line(&mut self) -> Option<(StatusCode, Vec<u8>)> {
        Some(match self.next().await? {
            Ok(report) => (StatusCode::OK, line(&Success { error_code: 200, report })),
            Err(error) => (error.status, line(&error)),
        })
    }
}

/// In the outcome of a record, Confluent moves the code of a violated constraint into the message.
fn as_in_stream(error: ApiError) -> ApiError {
    match error.error_code {
        code @ 42201..=42299 => ApiError::coded(422, format!("Error: {code} : {}", error.message)),
        _ => error,
    }
}

fn line(value: &impl Serialize) -> Vec<u8> {
    let mut line = serde_json::to_vec(value).expect("a response type serializes to JSON");
    line.extend_from_slice(b"\r\n");
    line
}

//! Parses the requests of the consumer API into the actions of an instance.

use super::instance::Action;
use super::offsets::Committed;
use super::settings::{CreateRequest, Settings};
use super::subscription::Topics;
use super::table::{Handle, Instances};
use crate::body::RequestBody;
use crate::error::ApiError;
use crate::extract::{Path, Query};
use crate::rest::json::{self, Scalar};
use crate::rest::timestamp::Millis;
use crate::rest::url::BaseUrl;
use crate::rest::v2::ok;
use crate::rest::{admin, error, media};
use crate::session::Session;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use client::consumer::{Progress, Start};
use client::group::TopicPartition;
use schema::wire::Guid;
use serde::Deserialize;

type Reply = Result<Response, ApiError>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SubscribeRequest {
    topics: Option<Vec<String>>,
    topic_pattern: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PartitionsRequest {
    partitions: Vec<Entry>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct OffsetsRequest {
    offsets: Option<Vec<Entry>>,
    timestamps: Option<Vec<Entry>>,
}

/// A partition in any request, with the fields that some requests add.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    topic: String,
    partition: Scalar<i32>,
    offset: Option<Scalar<i64>>,
    timestamp: Option<Scalar<Millis>>,
    metadata: Option<String>,
}

impl Entry {
    fn key(&self) -> Result<TopicPartition, ApiError> {
        admin::check_topic_name(&self.topic)?;
        match self.partition.0 {
            partition @ 0.. => Ok((self.topic.clone(), partition)),
            _ => Err(ApiError::coded(422, "partition must be greater than or equal to 0")),
        }
    }

    fn offset(&self, lowest: i64) -> Result<i64, ApiError> {
        let offset = self.offset.map(|offset| offset.0).filter(|offset| (lowest..i64::MAX).contains(offset));
        offset
            .ok_or_else(|| ApiError::coded(422, format!("offset must be greater than or equal to {lowest}")))
    }
}

#[derive(Deserialize)]
pub(super) struct ReadQuery {
    timeout: Option<i64>,
    max_bytes: Option<i64>,
}

pub(super) async fn create(
    State(instances): State<Instances>,
    session: Session,
    Path(group): Path<String>,
    body: RequestBody,
) -> Reply {
    let request: CreateRequest = json::optional_body(&body)?.unwrap_or_default();
    let settings = Settings::new(&request)?;
    let name = request.id.or(request.name).unwrap_or_else(|| {
        let random = u128::from(session.node().draw()) << 64 | u128::from(session.node().draw());
        format!("rest-consumer-{}", Guid(random.to_be_bytes()))
    });
    instances.create(&session, &group, &name, settings)?;
    ok(
        &serde_json::json!({"instance_id": name, "base_uri": BaseUrl::of(&session).join(&["consumers", &group, "instances", &name])}),
    )
}

pub(super) async fn delete(instance: Handle) -> Reply {
    instance.call(Action::Close).await
}

pub(super) async fn subscribe(instance: Handle, body: RequestBody) -> Reply {
    let request: SubscribeRequest = json::body(&body)?;
    let action = match (request.topics, request.topic_pattern) {
        (Some(topics), None) if topics.is_empty() => Action::Unsubscribe,
        (Some(topics), None) => Action::Subscribe(Topics::named(topics)?),
        (None, Some(pattern)) => Action::Subscribe(Topics::matching(&pattern)?),
        (Some(_), Some(_)) => return Err(super::instance::exclusive()),
        (None, None) => return Err(error::invalid_payload("A subscription needs topics or topic_pattern.")),
    };
    instance.call(action).await
}

pub(super) async fn subscription(instance: Handle) -> Reply {
    instance.call(Action::ListTopics).await
}

pub(super) async fn unsubscribe(instance: Handle) -> Reply {
    instance.call(Action::Unsubscribe).await
}

pub(super) async fn assign(instance: Handle, body: RequestBody) -> Reply {
    let partitions = partitions(&body)?;
    instance.call(if partitions.is_empty() { Action::Unsubscribe } else { Action::Assign(partitions) }).await
}

pub(super) async fn assignments(instance: Handle) -> Reply {
    instance.call(Action::ListPartitions).await
}

pub(super) async fn seek(instance: Handle, body: RequestBody) -> Reply {
    let (request, mut starts): (OffsetsRequest, _) = (json::body(&body)?, Vec::new());
    for entry in request.offsets.unwrap_or_default() {
        starts.push((entry.key()?, Start::At(entry.offset(0)?)));
    }
    for entry in request.timestamps.unwrap_or_default() {
        let Scalar(Millis(ms)) =
            entry.timestamp.ok_or_else(|| ApiError::coded(422, "timestamp is missing"))?;
        starts.push((entry.key()?, Start::Time(ms)));
    }
    instance.call(Action::Seek(starts)).await
}

pub(super) async fn seek_to_beginning(instance: Handle, body: RequestBody) -> Reply {
    instance.call(seek_to(partitions(&body)?, Start::Earliest)).await
}

pub(super) async fn seek_to_end(instance: Handle, body: RequestBody) -> Reply {
    instance.call(seek_to(partitions(&body)?, Start::Latest)).await
}

/// As in Kafka's consumer, an empty list means all assigned partitions.
fn seek_to(partitions: Vec<TopicPartition>, start: Start) -> Action {
    match partitions.is_empty() {
        true => Action::SeekAll(start),
        false => Action::Seek(partitions.into_iter().map(|key| (key, start)).collect()),
    }
}

/// The request names the last records that were processed, so the committed offsets are one higher.
pub(super) async fn commit(instance: Handle, body: RequestBody) -> Reply {
    let committed = |entry: Entry| {
        let (key, progress) = (entry.key()?, Progress { offset: entry.offset(-1)? + 1, leader_epoch: -1 });
        Ok::<_, ApiError>((key, Committed { progress, metadata: entry.metadata.unwrap_or_default() }))
    };
    let entries = json::optional_body::<OffsetsRequest>(&body)?.and_then(|request| request.offsets);
    let offsets = entries.map(|entries| entries.into_iter().map(committed).collect()).transpose()?;
    instance.call(Action::Commit(offsets)).await
}

pub(super) async fn committed(instance: Handle, body: RequestBody) -> Reply {
    if body.trim_ascii().is_empty() {
        return Err(error::partition_not_found());
    }
    instance.call(Action::ListOffsets(partitions(&body)?)).await
}

pub(super) async fn records(
    instance: Handle,
    method: axum::http::Method,
    headers: HeaderMap,
    Query(query): Query<ReadQuery>,
) -> Reply {
    // A read advances the positions, and the response to HEAD would lack the records.
    if method != axum::http::Method::GET {
        return Err(ApiError::coded(405, "HTTP 405 Method Not Allowed"));
    }
    let bytes_max = query.max_bytes.and_then(|bytes| usize::try_from(bytes).ok()).filter(|bytes| *bytes > 0);
    let (accepted, bytes_max) = (media::accepted(&headers), bytes_max.unwrap_or(usize::MAX));
    instance.call(Action::Read { accepted, timeout_ms: query.timeout, bytes_max }).await
}

fn partitions(body: &[u8]) -> Result<Vec<TopicPartition>, ApiError> {
    json::body::<PartitionsRequest>(body)?.partitions.iter().map(Entry::key).collect()
}

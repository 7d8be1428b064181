//! Clients that create, grow and delete topics during the fault phase.

use super::{Client, Session, code};
use client::single;
use protocol::ErrorCode;
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::create_topics::CreatableReplicaAssignment;
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use sim_checkers::history::{Call, Reply};
use sim_scenario::scenario::TopicSpec;
use std::fmt;

/// Request timeout, in milliseconds.
const CREATE_MS: u64 = 5_000;

/// Maximum partitions per topic.
const PARTITIONS_MAX: i32 = 6;

/// A creator's settings.
pub(super) struct CreatorSettings {
    /// Number of topic names after which the client stops.
    pub(super) topics: u32,
    /// Percentage of operations that delete a topic.
    pub(super) deletes_percent: u32,
    /// Percentage of operations that add a partition to a topic.
    pub(super) grows_percent: u32,
}

/// The topics that should exist, with their partition counts, and the names that should be free.
#[derive(Default)]
struct Topics {
    existing: Vec<(String, i32)>,
    deleted: Vec<String>,
    /// Number of names used so far.
    names: u32,
}

pub(super) async fn run(mut client: Client, settings: CreatorSettings) {
    let mut topics = Topics::default();
    while let Some(mut session) = Session::open(&mut client).await {
        loop {
            if topics.names >= settings.topics {
                return;
            }
            client.next_operation().await;
            if client.over() {
                return;
            }
            if !operate(&mut client, &mut session, &settings, &mut topics).await {
                break;
            }
        }
    }
}

/// Performs one operation. Returns whether the connection is still usable.
async fn operate(
    client: &mut Client,
    session: &mut Session,
    settings: &CreatorSettings,
    topics: &mut Topics,
) -> bool {
    let Topics { existing, deleted, names } = topics;
    let mut wants = |percent: u32| percent > 0 && client.stream.chance(10_000 * percent);
    let (deletes, grows) = (wants(settings.deletes_percent), wants(settings.grows_percent));
    if deletes && !existing.is_empty() {
        let (name, _) = existing.remove(client.stream.index(existing.len()));
        let result = delete(client, session, &name).await;
        deleted.push(name);
        return result;
    }
    if grows && !existing.is_empty() {
        let at = client.stream.index(existing.len());
        let (name, partitions) = &mut existing[at];
        if *partitions < PARTITIONS_MAX {
            *partitions += 1;
            return grow(client, session, name, *partitions).await;
        }
    }
    let again = !deleted.is_empty() && client.stream.chance(500_000);
    let name = match again {
        true => deleted.remove(client.stream.index(deleted.len())),
        false => format!("{}-{names}", client.name),
    };
    let partitions = client.stream.between(1, 3) as i32;
    let durable = client.stream.chance(700_000);
    *names += u32::from(!again);
    let spec = TopicSpec::plain(&name, partitions, durable);
    let created = create(client, session, &spec).await;
    existing.push((name, partitions));
    created != Created::Broken
}

/// Increases a topic's partition count and records the operation. Returns whether the connection is still
/// usable.
pub(super) async fn grow(client: &Client, session: &mut Session, name: &str, partitions: i32) -> bool {
    let op = client.invoke(Call::GrowTopic { topic: name.to_string(), partitions });
    let topic = CreatePartitionsTopic { name: name.to_string(), count: partitions, assignments: None };
    let request = CreatePartitionsRequest {
        topics: vec![topic],
        timeout_ms: CREATE_MS as i32,
        ..CreatePartitionsRequest::default()
    };
    let result = session.call(client, &request, CREATE_MS + 500).await;
    record_result(client, op, result.map(|result| result.results.first().map(|result| result.error_code)))
}

/// Deletes a topic and records the operation. Returns whether the connection is still usable.
pub(super) async fn delete(client: &Client, session: &mut Session, name: &str) -> bool {
    let op = client.invoke(Call::DeleteTopic { topic: name.to_string() });
    let version = session.version::<DeleteTopicsRequest>();
    let topics = vec![DeleteTopicState { name: Some(name.to_string()), ..DeleteTopicState::default() }];
    let request = match version {
        6.. => DeleteTopicsRequest { topics, timeout_ms: CREATE_MS as i32, ..Default::default() },
        _ => DeleteTopicsRequest {
            topic_names: vec![name.to_string()],
            timeout_ms: CREATE_MS as i32,
            ..Default::default()
        },
    };
    let result = session.connection.call(version, &request, client.after_ms(CREATE_MS + 500)).await;
    record_result(client, op, result.map(|result| result.responses.first().map(|result| result.error_code)))
}

/// Records the result of a single-topic operation, given the topic's error code if the response has one.
/// Returns whether the connection is still usable.
fn record_result<E: fmt::Display>(client: &Client, op: u64, result: Result<Option<i16>, E>) -> bool {
    match &result {
        Ok(Some(0)) => client.ok(op, Reply::Done),
        Ok(Some(error)) => client.info(op, code(*error)),
        Ok(None) => client.info(op, "an answer about nothing"),
        Err(e) => client.info(op, e.to_string()),
    }
    result.is_ok()
}

/// The result of creating a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Created {
    /// The topic was created.
    Yes,
    /// The topic already existed, perhaps from an attempt that seemed to fail.
    Exists,
    /// The creation failed or its outcome is unknown.
    No,
    /// The connection failed.
    Broken,
}

/// The configs with which a topic is created.
pub(super) fn initial_configs(spec: &TopicSpec) -> Vec<(String, String)> {
    let flush = if spec.durable { 1 } else { i64::MAX };
    spec.configs.clone().into_iter().chain([("flush.messages".into(), flush.to_string())]).collect()
}

/// Creates a topic and records the operation.
pub async fn create(client: &Client, session: &mut Session, spec: &TopicSpec) -> Created {
    let TopicSpec { name, partitions, replicas, durable, placed, .. } = spec;
    let (partitions, replicas, durable) = (*partitions, *replicas, *durable);
    let op = client.invoke(Call::CreateTopic { topic: name.clone(), partitions, durable, replicas });
    let mut request = single::create_topic(name, partitions, &initial_configs(spec), CREATE_MS as i32);
    let topic = &mut request.topics[0];
    topic.replication_factor = replicas;
    if !placed.is_empty() {
        (topic.num_partitions, topic.replication_factor) = (-1, -1);
        let tp = |(partition_index, brokers): (i32, &Vec<i32>)| CreatableReplicaAssignment {
            partition_index,
            broker_ids: brokers.clone(),
        };
        topic.assignments = (0..).zip(placed).map(tp).collect();
    }
    let response = match session.call(client, &request, CREATE_MS + 500).await {
        Ok(response) => response,
        Err(e) => {
            client.info(op, e.to_string());
            return Created::Broken;
        }
    };
    match single::created(&response) {
        Some(result) if result.error_code == 0 => {
            client.ok(op, Reply::Done);
            Created::Yes
        }
        Some(result) if result.error_code == ErrorCode::TopicAlreadyExists as i16 => {
            client.fail(op, code(result.error_code));
            Created::Exists
        }
        Some(result) => {
            let words = result.error_message.clone().unwrap_or_default();
            client.info(op, format!("{} {words}", code(result.error_code)));
            Created::No
        }
        None => {
            client.info(op, "an answer about nothing");
            Created::No
        }
    }
}

/// Repeats [`create`] until the topic exists. Returns `None` at the client's deadline.
pub(super) async fn ensure_created(client: &mut Client, spec: &TopicSpec) -> Option<()> {
    loop {
        let mut session = Session::open(client).await?;
        match create(client, &mut session, spec).await {
            Created::Yes | Created::Exists => return Some(()),
            Created::No | Created::Broken => client.rest_ms(100).await,
        }
    }
}

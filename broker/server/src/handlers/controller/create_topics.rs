//! CreateTopics (key 19): creates topics, through the controller.
//!
//! * Versions 2 and up (KIP-896). From version 4 on, -1 selects the default partition count or replication
//!   factor (KIP-464).
//! * From version 5 on, the response has the topic's partition count, replication factor and configs
//!   (KIP-525), and from 7 on its ID. With `validate_only` it describes what would be created; as in Kafka,
//!   with a random ID that is not stored.
//! * The response is sent when the topic is committed and accepts produce requests.
//! * From version 6 on, a topic gets THROTTLING_QUOTA_EXCEEDED if the client has exceeded its mutation quota.
//!   Older versions succeed and are throttled afterwards (KIP-599). `validate_only` gets the same error but
//!   is not charged; Apache Kafka charges it.

use crate::handlers::common::Outcome;
use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::kraft::error_codes;
use crate::kraft::{Handle, UNDRAWN};
use crate::quotas::{Mutator, throttle_ms};
use controller::{CreateTopics, CreatedTopic, NewTopic, Refusal, ReplicaAssignment, TopicOutcome};
use model::time::Duration;
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfigs, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};

/// The first version that supports THROTTLING_QUOTA_EXCEEDED.
const STRICT_FROM: i16 = 6;

pub(crate) async fn apply(
    metadata: &Handle,
    asked: RequestContext,

    request: CreateTopicsRequest,
) -> Result<Outcome, RequestError> {
    check_named(request.topics.iter().map(|topic| topic.assignments.len() + topic.configs.len()))?;
    let names: Vec<String> = request.topics.iter().map(|topic| topic.name.clone()).collect();
    let validate_only = request.validate_only;
    let topics = request.topics.into_iter().map(new_topic).collect();
    let by = Mutator {
        principal: asked.principal.clone(),
        client: asked.client_id.clone(),
        is_strict: asked.version >= STRICT_FROM,
    };
    let outcome = metadata.create_topics(CreateTopics { topics, validate_only }, by).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let (outcomes, throttle) = outcome.unwrap_or_else(|refusal| {
        (names.into_iter().map(|name| (name, Err(refusal.clone()))).collect(), Duration::ZERO)
    });
    let result = |(name, outcome): TopicOutcome| match outcome {
        Ok(topic) => created(name, topic),
        Err(refusal) => refused(name, refusal),
    };
    let topics = outcomes.into_iter().map(result).collect();
    let response = CreateTopicsResponse { throttle_time_ms: throttle_ms(throttle), topics };
    Ok(Outcome::Ready(crate::handlers::common::encode_of_controller(&asked, &response, not_controller)))
}

fn new_topic(topic: CreatableTopic) -> NewTopic {
    let assignment = |assignment: protocol::messages::create_topics::CreatableReplicaAssignment| {
        ReplicaAssignment { partition: assignment.partition_index, brokers: assignment.broker_ids }
    };
    NewTopic {
        name: topic.name,
        partitions: topic.num_partitions,
        replication_factor: topic.replication_factor,
        assignments: topic.assignments.into_iter().map(assignment).collect(),
        configs: topic.configs.into_iter().map(|config| (config.name, config.value)).collect(),
        draws: UNDRAWN,
    }
}

fn created(name: String, topic: CreatedTopic) -> CreatableTopicResult {
    let config = |entry: model::config::ConfigEntry| CreatableTopicConfigs {
        name: entry.name.to_owned(),
        value: entry.value,
        read_only: entry.read_only,
        config_source: entry.source.code(),
        is_sensitive: entry.sensitive,
    };
    CreatableTopicResult {
        name,
        topic_id: topic.id.0,
        num_partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        configs: Some(topic.configs.into_iter().map(config).collect()),
        error_message: None,
        ..CreatableTopicResult::default()
    }
}

fn refused(name: String, refusal: Refusal) -> CreatableTopicResult {
    CreatableTopicResult {
        name,
        error_code: error_codes::controller(refusal.reason) as i16,
        error_message: Some(refusal.message),
        ..CreatableTopicResult::default()
    }
}

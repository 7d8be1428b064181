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

use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, denial};
use crate::quotas::throttle_ms;
use controller::{
    ApiError, CreateTopics, CreatedTopic, METADATA_TOPIC, NewTopic, ReplicaAssignment, TopicOutcome,
};
use kraft::mutation_quotas::Mutator;
use kraft::{Handle, RANDOM_PLACEHOLDER, error_codes};
use model::security::{AclOperation, ResourceType};
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfigs, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};

/// The first version that supports THROTTLING_QUOTA_EXCEEDED.
const STRICT_FROM: i16 = 6;

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    mut request: CreateTopicsRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.topics.iter().map(|topic| topic.assignments.len() + topic.configs.len()))?;
    let names: Vec<String> = request.topics.iter().map(|topic| topic.name.clone()).collect();
    let access = request_ctx.access();
    let mut denied = Vec::new();
    if !access.cluster_right_covers_all(AclOperation::Create) {
        denied =
            denial::remove_topics(&access, AclOperation::Create, &mut request.topics, |topic| &topic.name);
        // The controller rejects this name as invalid, for every client.
        request.topics.extend(denied.extract_if(.., |topic| topic.name == METADATA_TOPIC));
    }
    let validate_only = request.validate_only;
    let topics = request.topics.into_iter().map(new_topic).collect();
    let mutator = Mutator {
        user: request_ctx.principal.name().to_owned(),
        client: request_ctx.client_id.clone(),
        is_strict: request_ctx.version >= STRICT_FROM,
    };
    let outcome = metadata.create_topics(CreateTopics { topics, validate_only }, mutator).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let (outcomes, throttle) = outcome.unwrap_or_else(|rejection| {
        denied.clear();
        (names.into_iter().map(|name| (name, Err(rejection.clone()))).collect(), Duration::ZERO)
    });
    let result = |(name, outcome): TopicOutcome| match outcome {
        Ok(topic) if access.allows(AclOperation::DescribeConfigs, ResourceType::Topic, &name) => {
            created(name, topic)
        }
        Ok(topic) => created_without_configs(name, &topic),
        Err(rejection) => error_result(name, rejection),
    };
    let denied = denied.into_iter().map(|topic| CreatableTopicResult {
        name: topic.name,
        error_code: ErrorCode::TopicAuthorizationFailed as i16,
        error_message: Some("Authorization failed.".to_owned()),
        ..CreatableTopicResult::default()
    });
    let topics = outcomes.into_iter().map(result).chain(denied).collect();
    let response = CreateTopicsResponse { throttle_time_ms: throttle_ms(throttle), topics };
    Ok(Outcome::Ready(crate::handlers::common::encode_controller_response(
        &request_ctx,
        &response,
        not_controller,
    )))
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
        draws: RANDOM_PLACEHOLDER,
    }
}

fn created(name: String, topic: CreatedTopic) -> CreatableTopicResult {
    let config = |entry: model::config::ConfigEntry| CreatableTopicConfigs {
        name: entry.name.to_owned(),
        value: entry
            .value
            .map(|text| controller::shown_default(entry.name, &text).unwrap_or(&text).to_owned()),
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

/// The result for a client that lacks DescribeConfigs on the new topic.
fn created_without_configs(name: String, topic: &CreatedTopic) -> CreatableTopicResult {
    CreatableTopicResult {
        name,
        topic_id: topic.id.0,
        error_message: None,
        topic_config_error_code: ErrorCode::TopicAuthorizationFailed as i16,
        ..CreatableTopicResult::default()
    }
}

fn error_result(name: String, rejection: ApiError) -> CreatableTopicResult {
    CreatableTopicResult {
        name,
        error_code: error_codes::controller(rejection.reason) as i16,
        error_message: Some(rejection.message),
        ..CreatableTopicResult::default()
    }
}

//! CreatePartitions (key 37): adds partitions to topics, through the controller.
//!
//! * The request gives each topic's new total. With `validate_only`, nothing changes.
//! * The response is sent when the partitions are committed, and those that this broker leads accept produce
//!   requests.
//! * From version 3 on, a topic gets THROTTLING_QUOTA_EXCEEDED if the client has exceeded its mutation quota
//!   (KIP-599).

use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, denial, encode_controller_response,
};
use crate::quotas::throttle_ms;
use controller::{ApiError, CreatePartitions, MorePartitions};
use kraft::mutation_quotas::Mutator;
use kraft::{Handle, error_codes};
use model::security::AclOperation;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::create_partitions::{
    CreatePartitionsAssignment, CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopic,
    CreatePartitionsTopicResult,
};

/// The first version that supports THROTTLING_QUOTA_EXCEEDED.
const STRICT_FROM: i16 = 3;

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    mut request: CreatePartitionsRequest,
) -> Result<Outcome, RequestError> {
    let assigned = |topic: &CreatePartitionsTopic| topic.assignments.as_ref().map_or(0, Vec::len);
    check_entry_count(request.topics.iter().map(assigned))?;
    let names: Vec<String> = request.topics.iter().map(|topic| topic.name.clone()).collect();
    let access = request_ctx.access();
    let mut denied =
        denial::remove_topics(&access, AclOperation::Alter, &mut request.topics, |topic| &topic.name);
    let topics = request.topics.into_iter().map(new_partitions).collect();
    let requested = CreatePartitions { topics, validate_only: request.validate_only };
    let mutator = Mutator {
        user: request_ctx.principal.name().to_owned(),
        client: request_ctx.client_id.clone(),
        is_strict: request_ctx.version >= STRICT_FROM,
    };
    let outcome = metadata.create_partitions(requested, mutator).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let (outcomes, throttle) = outcome.unwrap_or_else(|rejection| {
        denied.clear();
        (names.into_iter().map(|name| (name, Err(rejection.clone()))).collect(), Duration::ZERO)
    });
    let denied = denied.into_iter().map(|topic| CreatePartitionsTopicResult {
        name: topic.name,
        error_code: ErrorCode::TopicAuthorizationFailed as i16,
        error_message: None,
    });
    let results = denied.chain(outcomes.into_iter().map(|(name, outcome)| result(name, outcome))).collect();
    let response = CreatePartitionsResponse { throttle_time_ms: throttle_ms(throttle), results };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

fn new_partitions(topic: CreatePartitionsTopic) -> MorePartitions {
    let brokers = |assignments: Vec<CreatePartitionsAssignment>| {
        assignments.into_iter().map(|assignment| assignment.broker_ids).collect()
    };
    MorePartitions {
        name: topic.name,
        count: topic.count,
        assignments: topic.assignments.map(brokers),
        start: 0,
    }
}

fn result(name: String, outcome: Result<(), ApiError>) -> CreatePartitionsTopicResult {
    let (error_code, error_message) = match outcome {
        Ok(()) => (ErrorCode::None, None),
        Err(rejection) => (error_codes::controller(rejection.reason), Some(rejection.message)),
    };
    CreatePartitionsTopicResult { name, error_code: error_code as i16, error_message }
}

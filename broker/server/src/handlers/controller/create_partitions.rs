//! CreatePartitions (key 37): adds partitions to topics, through the controller.
//!
//! * The request gives each topic's new total. With `validate_only`, nothing changes.
//! * The response is sent when the partitions are committed, and those that this broker leads accept produce
//!   requests.
//! * From version 3 on, a topic gets THROTTLING_QUOTA_EXCEEDED if the client has exceeded its mutation quota
//!   (KIP-599).

use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::{Outcome, encode_of_controller};
use crate::kraft::Handle;
use crate::kraft::error_codes;
use crate::quotas::{Mutator, throttle_ms};
use controller::{CreatePartitions, MorePartitions, Refusal};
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
    asked: RequestContext,

    request: CreatePartitionsRequest,
) -> Result<Outcome, RequestError> {
    let assigned = |topic: &CreatePartitionsTopic| topic.assignments.as_ref().map_or(0, Vec::len);
    check_named(request.topics.iter().map(assigned))?;
    let names: Vec<String> = request.topics.iter().map(|topic| topic.name.clone()).collect();
    let topics = request.topics.into_iter().map(more).collect();
    let wanted = CreatePartitions { topics, validate_only: request.validate_only };
    let by = Mutator {
        principal: asked.principal.clone(),
        client: asked.client_id.clone(),
        is_strict: asked.version >= STRICT_FROM,
    };
    let outcome = metadata.create_partitions(wanted, by).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let (outcomes, throttle) = outcome.unwrap_or_else(|refusal| {
        (names.into_iter().map(|name| (name, Err(refusal.clone()))).collect(), Duration::ZERO)
    });
    let results = outcomes.into_iter().map(|(name, outcome)| result(name, outcome)).collect();
    let response = CreatePartitionsResponse { throttle_time_ms: throttle_ms(throttle), results };
    Ok(Outcome::Ready(encode_of_controller(&asked, &response, not_controller)))
}

fn more(topic: CreatePartitionsTopic) -> MorePartitions {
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

fn result(name: String, outcome: Result<(), Refusal>) -> CreatePartitionsTopicResult {
    let (error_code, error_message) = match outcome {
        Ok(()) => (ErrorCode::None, None),
        Err(refusal) => (error_codes::controller(refusal.reason), Some(refusal.message)),
    };
    CreatePartitionsTopicResult { name, error_code: error_code as i16, error_message }
}

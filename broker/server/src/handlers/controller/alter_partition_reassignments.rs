//! AlterPartitionReassignments (key 45): starts or cancels partition reassignments, through the controller
//! (KIP-455).
//!
//! * A null replica list cancels an ongoing reassignment. Version 1 can forbid changes of the replication
//!   factor (KIP-860).
//! * The response is sent when the reassignment has started. It is complete when ListPartitionReassignments
//!   no longer lists it.

use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use controller::{ApiError, ReassignPartitions, ReassignedPartition, ReassignmentOutcomes};
use kraft::{Handle, error_codes};
use protocol::ErrorCode;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ReassignablePartition,
    ReassignablePartitionResponse, ReassignableTopic, ReassignableTopicResponse,
};

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: AlterPartitionReassignmentsRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let allow_factor_change = request.allow_replication_factor_change;
    let outcome = metadata.reassign_partitions(controller_request(request)).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let mut response = AlterPartitionReassignmentsResponse {
        allow_replication_factor_change: allow_factor_change,
        error_message: None,
        ..AlterPartitionReassignmentsResponse::default()
    };
    match outcome {
        Ok(topics) => response.responses = topics.into_iter().map(topic).collect(),
        Err(rejected) => {
            response.error_code = error_codes::controller(rejected.reason) as i16;
            response.error_message = Some(rejected.message);
        }
    }
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

fn controller_request(request: AlterPartitionReassignmentsRequest) -> ReassignPartitions {
    let partition = |ReassignablePartition { partition_index, replicas }| ReassignedPartition {
        index: partition_index,
        replicas,
    };
    let topic = |ReassignableTopic { name, partitions }| {
        (name, partitions.into_iter().map(partition).collect::<Vec<_>>())
    };
    ReassignPartitions {
        topics: request.topics.into_iter().map(topic).collect(),
        allow_factor_change: request.allow_replication_factor_change,
    }
}

fn topic((name, partitions): ReassignmentOutcomes) -> ReassignableTopicResponse {
    let partition = |(partition_index, outcome): (i32, Result<(), ApiError>)| {
        let (error_code, error_message) = match outcome {
            Ok(()) => (ErrorCode::None, None),
            Err(rejection) => (error_codes::controller(rejection.reason), Some(rejection.message)),
        };
        ReassignablePartitionResponse { partition_index, error_code: error_code as i16, error_message }
    };
    ReassignableTopicResponse { name, partitions: partitions.into_iter().map(partition).collect() }
}

#[cfg(test)]
#[path = "alter_partition_reassignments_test.rs"]
mod tests;

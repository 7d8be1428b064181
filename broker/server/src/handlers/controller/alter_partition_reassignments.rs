//! AlterPartitionReassignments (key 45): starts or cancels partition reassignments, through the controller
//! (KIP-455).
//!
//! * A null replica list cancels an ongoing reassignment. Version 1 can forbid changes of the replication
//!   factor (KIP-860).
//! * The response is sent when the reassignment has started. It is complete when ListPartitionReassignments
//!   no longer lists it.

use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::{Outcome, encode_of_controller};
use crate::kraft::Handle;
use crate::kraft::error_codes;
use controller::{ReassignPartitions, ReassignedPartition, ReassignmentOutcomes, Refusal};
use protocol::ErrorCode;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ReassignablePartition,
    ReassignablePartitionResponse, ReassignableTopic, ReassignableTopicResponse,
};

pub(crate) async fn apply(
    metadata: &Handle,
    asked: RequestContext,
    request: AlterPartitionReassignmentsRequest,
) -> Result<Outcome, RequestError> {
    check_named(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let allow_factor_change = request.allow_replication_factor_change;
    let outcome = metadata.reassign_partitions(wanted(request)).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let mut response = AlterPartitionReassignmentsResponse {
        allow_replication_factor_change: allow_factor_change,
        error_message: None,
        ..AlterPartitionReassignmentsResponse::default()
    };
    match outcome {
        Ok(topics) => response.responses = topics.into_iter().map(topic).collect(),
        Err(refused) => {
            response.error_code = error_codes::controller(refused.reason) as i16;
            response.error_message = Some(refused.message);
        }
    }
    Ok(Outcome::Ready(encode_of_controller(&asked, &response, not_controller)))
}

fn wanted(request: AlterPartitionReassignmentsRequest) -> ReassignPartitions {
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
    let partition = |(partition_index, outcome): (i32, Result<(), Refusal>)| {
        let (error_code, error_message) = match outcome {
            Ok(()) => (ErrorCode::None, None),
            Err(refusal) => (error_codes::controller(refusal.reason), Some(refusal.message)),
        };
        ReassignablePartitionResponse { partition_index, error_code: error_code as i16, error_message }
    };
    ReassignableTopicResponse { name, partitions: partitions.into_iter().map(partition).collect() }
}

#[cfg(test)]
#[path = "alter_partition_reassignments_test.rs"]
mod tests;

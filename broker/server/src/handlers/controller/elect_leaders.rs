//! ElectLeaders (key 43): runs preferred or unclean leader elections, through the controller (KIP-460).
//!
//! * Version 0 supports only preferred elections. An unknown election type gets INVALID_REQUEST.
//! * A null partition list selects all partitions. The response then omits those that need no election.
//! * An error for the whole request is reported for each listed partition, and from version 1 on also at the
//!   top level.

use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use controller::{ApiError, ElectLeaders, ElectionKind, ElectionOutcomes, Reason};
use kraft::{Handle, error_codes};
use protocol::ErrorCode;
use protocol::messages::elect_leaders::{
    ElectLeadersRequest, ElectLeadersResponse, PartitionResult, ReplicaElectionResult, TopicPartitions,
};

/// The first version with an election type.
const HAS_KIND: i16 = 1;

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: ElectLeadersRequest,
) -> Result<Outcome, RequestError> {
    let topics = request.topic_partitions.as_deref().unwrap_or_default();
    check_entry_count(topics.iter().map(|topic| topic.partitions.len()))?;
    let named = |topic: TopicPartitions| (topic.topic, topic.partitions);
    let partitions: Option<Vec<_>> =
        request.topic_partitions.map(|topics| topics.into_iter().map(named).collect());
    let outcome = match kind(request.election_type, request_ctx.version) {
        Some(kind) => {
            let requested = ElectLeaders { kind, partitions: partitions.clone() };
            metadata.elect_leaders(requested).await
        }
        // Kafka does not validate the election type of a request without partitions.
        None if partitions.as_ref().is_some_and(Vec::is_empty) => Ok(Vec::new()),
        None => {
            let message = format!("Unknown election type {}", request.election_type);
            Err(ApiError { reason: Reason::InvalidRequest, message })
        }
    };
    let not_controller = error_codes::is_not_controller(&outcome);
    let (error_code, outcomes) = match outcome {
        Ok(outcomes) => (ErrorCode::None, outcomes),
        Err(rejection) => {
            let outcomes = fail_all(partitions.unwrap_or_default(), &rejection);
            (error_codes::controller(rejection.reason), outcomes)
        }
    };
    let response = ElectLeadersResponse {
        error_code: if request_ctx.version >= HAS_KIND { error_code as i16 } else { 0 },
        replica_election_results: outcomes.into_iter().map(topic_result).collect(),
        ..ElectLeadersResponse::default()
    };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

fn kind(election_type: i8, version: i16) -> Option<ElectionKind> {
    match election_type {
        _ if version < HAS_KIND => Some(ElectionKind::Preferred),
        0 => Some(ElectionKind::Preferred),
        1 => Some(ElectionKind::Unclean),
        _ => None,
    }
}

fn fail_all(partitions: Vec<(String, Vec<i32>)>, rejection: &ApiError) -> Vec<ElectionOutcomes> {
    let rejected =
        |indexes: Vec<i32>| indexes.into_iter().map(|index| (index, Err(rejection.clone()))).collect();
    partitions.into_iter().map(|(name, indexes)| (name, rejected(indexes))).collect()
}

fn topic_result((topic, outcomes): ElectionOutcomes) -> ReplicaElectionResult {
    let result = |(partition_id, outcome): (i32, Result<(), ApiError>)| {
        let (error_code, error_message) = match outcome {
            Ok(()) => (ErrorCode::None, None),
            Err(rejection) => (error_codes::controller(rejection.reason), Some(rejection.message)),
        };
        PartitionResult { partition_id, error_code: error_code as i16, error_message }
    };
    ReplicaElectionResult { topic, partition_result: outcomes.into_iter().map(result).collect() }
}

#[cfg(test)]
#[path = "elect_leaders_test.rs"]
mod tests;

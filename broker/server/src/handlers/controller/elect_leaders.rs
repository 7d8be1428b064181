//! ElectLeaders (key 43): runs preferred or unclean leader elections, through the controller (KIP-460).
//!
//! * Version 0 supports only preferred elections. An unknown election type gets INVALID_REQUEST.
//! * A null partition list selects all partitions. The response then omits those that need no election.
//! * An error for the whole request is reported for each listed partition, and from version 1 on also at the
//!   top level.

use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::{Outcome, encode_of_controller};
use crate::kraft::Handle;
use crate::kraft::error_codes;
use controller::{ElectLeaders, ElectionKind, ElectionOutcomes, Reason, Refusal};
use protocol::ErrorCode;
use protocol::messages::elect_leaders::{
    ElectLeadersRequest, ElectLeadersResponse, PartitionResult, ReplicaElectionResult, TopicPartitions,
};

/// The first version with an election type.
const HAS_KIND: i16 = 1;

pub(crate) async fn apply(
    metadata: &Handle,
    asked: RequestContext,
    request: ElectLeadersRequest,
) -> Result<Outcome, RequestError> {
    let topics = request.topic_partitions.as_deref().unwrap_or_default();
    check_named(topics.iter().map(|topic| topic.partitions.len()))?;
    let named = |topic: TopicPartitions| (topic.topic, topic.partitions);
    let partitions: Option<Vec<_>> =
        request.topic_partitions.map(|topics| topics.into_iter().map(named).collect());
    let outcome = match kind(request.election_type, asked.version) {
        Some(kind) => {
            let wanted = ElectLeaders { kind, partitions: partitions.clone() };
            metadata.elect_leaders(wanted).await
        }
        // Kafka does not validate the election type of a request without partitions.
        None if partitions.as_ref().is_some_and(Vec::is_empty) => Ok(Vec::new()),
        None => {
            let message = format!("Unknown election type {}", request.election_type);
            Err(Refusal { reason: Reason::InvalidRequest, message })
        }
    };
    let not_controller = error_codes::is_not_controller(&outcome);
    let (error_code, outcomes) = match outcome {
        Ok(outcomes) => (ErrorCode::None, outcomes),
        Err(refusal) => {
            let outcomes = for_each(partitions.unwrap_or_default(), &refusal);
            (error_codes::controller(refusal.reason), outcomes)
        }
    };
    let response = ElectLeadersResponse {
        error_code: if asked.version >= HAS_KIND { error_code as i16 } else { 0 },
        replica_election_results: outcomes.into_iter().map(of_topic).collect(),
        ..ElectLeadersResponse::default()
    };
    Ok(Outcome::Ready(encode_of_controller(&asked, &response, not_controller)))
}

fn kind(election_type: i8, version: i16) -> Option<ElectionKind> {
    match election_type {
        _ if version < HAS_KIND => Some(ElectionKind::Preferred),
        0 => Some(ElectionKind::Preferred),
        1 => Some(ElectionKind::Unclean),
        _ => None,
    }
}

fn for_each(partitions: Vec<(String, Vec<i32>)>, refusal: &Refusal) -> Vec<ElectionOutcomes> {
    let refused =
        |indexes: Vec<i32>| indexes.into_iter().map(|index| (index, Err(refusal.clone()))).collect();
    partitions.into_iter().map(|(name, indexes)| (name, refused(indexes))).collect()
}

fn of_topic((topic, outcomes): ElectionOutcomes) -> ReplicaElectionResult {
    let result = |(partition_id, outcome): (i32, Result<(), Refusal>)| {
        let (error_code, error_message) = match outcome {
            Ok(()) => (ErrorCode::None, None),
            Err(refusal) => (error_codes::controller(refusal.reason), Some(refusal.message)),
        };
        PartitionResult { partition_id, error_code: error_code as i16, error_message }
    };
    ReplicaElectionResult { topic, partition_result: outcomes.into_iter().map(result).collect() }
}

#[cfg(test)]
#[path = "elect_leaders_test.rs"]
mod tests;

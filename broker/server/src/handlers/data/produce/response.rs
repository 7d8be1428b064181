//! Builds a produce response from the results of its partitions.

use super::appends::ProduceSlot;
use super::schema_scan::SchemaFault;
use crate::context::Context;
use crate::handlers::common::RequestContext;
use crate::handlers::data::leader_hints::{LeaderEndpoint, LeaderHints};
use protocol::ErrorCode;
use protocol::messages::produce::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, ProduceResponse,
    TopicProduceResponse,
};
use records::batch::ProduceValidationError;
use runtime::{Acks, Event};
use shard::error_codes;
use shard::messages::AppendedBatch;

/// The first version with leader hints (KIP-951).
const HINTS_FROM: i16 = 10;

pub(super) fn respond(
    context: &Context,
    request_ctx: &RequestContext,
    mut topics: Vec<TopicProduceResponse>,
    slots: Vec<ProduceSlot>,
) -> ProduceResponse {
    let image = context.image();
    let mut hints = LeaderHints::new(&image, request_ctx.listener_name(context));
    for ProduceSlot { topic, index, partition, result, schema_faults, .. } in slots {
        let mut response = PartitionProduceResponse { index, ..PartitionProduceResponse::default() };
        match result {
            Ok(appended @ AppendedBatch { base, .. }) => {
                response.base_offset = base.0;
                response.log_append_time_ms = appended.log_append_time.0;
                response.log_start_offset = appended.log_start.0;
            }
            Err(error) => {
                response.error_code = error.code as i16;
                response.error_message = error.reason.map(batch_message).or(error.message.map(str::to_owned));
                response.record_errors = error.faults.into_iter().filter_map(record_error).collect();
                if error.code == ErrorCode::InvalidRecord && !schema_faults.is_empty() {
                    response.error_message = Some(schema_faults[0].reason.clone());
                    response.record_errors = schema_faults.into_iter().map(schema_error).collect();
                }
                response.base_offset = -1;
                response.log_start_offset = error.log_start.map_or(-1, |start| start.0);
                if error.code == ErrorCode::NotLeaderOrFollower
                    && request_ctx.version >= HINTS_FROM
                    && let Some((leader, epoch)) = partition.and_then(|partition| hints.leader(partition))
                {
                    response.current_leader = LeaderIdAndEpoch { leader_id: leader.0, leader_epoch: epoch.0 };
                }
            }
        }
        topics[topic].partition_responses.push(response);
    }
    let endpoint = |node: LeaderEndpoint| NodeEndpoint {
        node_id: node.id.0,
        host: node.host,
        port: i32::from(node.port),
        rack: node.rack,
    };
    let node_endpoints = hints.nodes().map(endpoint).collect();
    ProduceResponse { responses: topics, node_endpoints, ..ProduceResponse::default() }
}

/// The message for a rejected batch. Its record errors have the timestamps.
fn batch_message(why: ProduceValidationError) -> String {
    match why {
        ProduceValidationError::Timestamp { .. } => {
            "One or more records have been rejected due to invalid timestamp".to_owned()
        }
        _ => why.to_string(),
    }
}

/// The response entry for one invalid record of a rejected batch.
fn record_error(why: ProduceValidationError) -> Option<BatchIndexAndErrorMessage> {
    let batch_index = error_codes::record(why)?;
    Some(BatchIndexAndErrorMessage { batch_index, batch_index_error_message: Some(why.to_string()) })
}

fn schema_error(SchemaFault { index, reason }: SchemaFault) -> BatchIndexAndErrorMessage {
    BatchIndexAndErrorMessage { batch_index: index, batch_index_error_message: Some(reason) }
}

/// The events for the batches that the response acknowledges.
pub(super) fn acknowledged(slots: &[ProduceSlot], acks: Acks) -> Vec<Event> {
    let event = |slot: &ProduceSlot| {
        let (partition, appended) = (slot.partition?, slot.result.as_ref().ok()?);
        Some(Event::Acknowledged { partition, base: appended.base, end: appended.end, acks })
    };
    slots.iter().filter_map(event).collect()
}

/// Counts the request's partitions for the metrics of their topics.
pub(super) fn count_requests(context: &Context, slots: &[ProduceSlot]) {
    let result =
        |slot: &ProduceSlot| Some((slot.partition?.topic, slot.result.as_ref().err().map(|it| it.code)));
    context.diagnostics.requests.load().count_produce(slots.iter().filter_map(result));
}

#[cfg(test)]
#[path = "response_test.rs"]
mod tests;

//! ShareAcknowledge (key 79): accepts, releases, rejects or renews records that a member has acquired.
//!
//! * Versions 1 to 2. Version 2 can renew locks (KIP-1222).
//! * The acknowledgements of one partition take effect together or not at all. The response waits until the
//!   share coordinator has committed them.
//! * The session epoch -1 closes the session, which releases the member's other records.

use super::routing::Failure;
use super::session::{self, MemberRequest, WireBatch};
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, decode, encode};
use crate::handlers::connection_state::ConnectionState;
use crate::handlers::data::leader_hints::LeaderHints;
use bytes::Bytes;
use model::PartitionKey;
use protocol::messages::share_acknowledge::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareAcknowledgeRequest, ShareAcknowledgeResponse,
    ShareAcknowledgeTopicResponse,
};
use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) async fn handle(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    request_ctx: RequestContext,
    body: Bytes,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    let request: ShareAcknowledgeRequest = decode(body, request_ctx.version)?;
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let mut acknowledgements: BTreeMap<PartitionKey, Vec<WireBatch>> = BTreeMap::new();
    for topic in request.topics {
        for partition in topic.partitions {
            let batches = partition.acknowledgement_batches.into_iter();
            let all =
                acknowledgements.entry(session::key(topic.topic_id, partition.partition_index)).or_default();
            all.extend(batches.map(|batch| (batch.first_offset, batch.last_offset, batch.acknowledge_types)));
        }
    }
    let request = MemberRequest {
        group: request.group_id,
        member: request.member_id,
        epoch: request.share_session_epoch,
        may_renew: request.is_renew_ack,
        added: None,
        forgotten: Vec::new(),
        acknowledgements,
    };
    let mut applied = match session::apply(context, connection, &access, request).await {
        Ok(applied) => applied,
        Err(Failure { code, message }) => {
            let response = ShareAcknowledgeResponse {
                error_code: code as i16,
                error_message: message,
                ..Default::default()
            };
            return Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())));
        }
    };
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let results = applied.acknowledged.take_results().await;
        let image = context.image();
        let mut hints = LeaderHints::new(&image, request_ctx.listener_name(&context));
        let topics = results.chunk_by(|a, b| a.0.topic == b.0.topic).map(|results| {
            let partitions = results.iter().map(|&(key, error)| {
                let (error_code, error_message) = session::error_fields(error);
                let (leader_id, leader_epoch) = session::leader_hint(&mut hints, key, error);
                let current_leader = LeaderIdAndEpoch { leader_id, leader_epoch };
                PartitionData { partition_index: key.index.0, error_code, error_message, current_leader }
            });
            ShareAcknowledgeTopicResponse { topic_id: results[0].0.topic.0, partitions: partitions.collect() }
        });
        let responses = topics.collect();
        let endpoints = hints.nodes().map(|it| NodeEndpoint {
            node_id: it.id.0,
            host: it.host,
            port: it.port.into(),
            rack: it.rack,
        });
        let response = ShareAcknowledgeResponse {
            acquisition_lock_timeout_ms: applied.lock_timeout_ms,
            responses,
            node_endpoints: endpoints.collect(),
            ..Default::default()
        };
        encode(&request_ctx, &response, Vec::new())
    })))
}

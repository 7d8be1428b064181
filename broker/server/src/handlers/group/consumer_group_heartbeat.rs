//! ConsumerGroupHeartbeat (key 68): a member of a consumer group joins, stays alive, receives and revokes
//! partitions, and leaves (KIP-848).
//!
//! * Versions 0 and 1. From version 1 on, the client generates its member ID and may subscribe to a regular
//!   expression.
//! * The client needs Describe on each topic that it names. A regular expression matches only such topics.
//! * The response is sent when the group's records are committed.

use super::{error_codes, routing, topic_regex};
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, denial, encode};
use crate::security::Access;
use controller::features::GROUP_VERSION;
use coordinator::consumer_group::{
    ConsumerRequest, ConsumerResponse, Heartbeat, HeartbeatReply, indexes_by_topic,
};
use coordinator::{Client, GroupRequest, GroupResponse};
use model::security::{AclOperation, ResourceType};
use model::{PartitionIndex, PartitionKey, TopicId};
use protocol::ErrorCode;
use protocol::messages::consumer_group_heartbeat::{
    Assignment, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, TopicPartitions,
};
use std::sync::Arc;
use tracing::debug;

/// The first version in which the client generates its member ID (KIP-1082).
const CLIENT_ID_FROM: i16 = 1;

/// An error code with its message.
type Failure = (ErrorCode, Option<String>);

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: ConsumerGroupHeartbeatRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    let owned = request.topic_partitions.iter().flatten().map(|topic| topic.partitions.len());
    check_entry_count(owned.chain(request.subscribed_topic_names.iter().flatten().map(|_| 0)))?;
    let heartbeat = match prepare(context, &request_ctx, &access, request).await {
        Ok(heartbeat) => heartbeat,
        Err(failure) => return Ok(Outcome::Ready(encode(&request_ctx, &response(Err(failure)), Vec::new()))),
    };
    let group = heartbeat.group.clone();
    let request = GroupRequest::Consumer(ConsumerRequest::Heartbeat(Box::new(heartbeat)));
    let pending = context.coordinators.send(&group, request).await;
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut result = match routing::result(&context, pending).await {
            Ok(GroupResponse::Consumer(ConsumerResponse::Heartbeat(reply))) => {
                reply.map_err(|rejection| (error_codes::group(rejection.error), Some(rejection.message)))
            }
            Ok(other) => routing::unexpected_response(&other),
            Err(code) => Err((code, None)),
        };
        if let Ok(reply) = &mut result
            && let Some(regex) = reply.stale_regex.take()
        {
            match_again(&context, &access, group, reply.member.clone(), regex).await;
        }
        encode(&request_ctx, &response(result), Vec::new())
    })))
}

/// Authorizes the request, and matches its regular expression.
async fn prepare(
    context: &Context,
    request_ctx: &RequestContext,
    access: &Access,
    request: ConsumerGroupHeartbeatRequest,
) -> Result<Heartbeat, Failure> {
    if context.image().feature_level(GROUP_VERSION) == 0 {
        return Err((ErrorCode::UnsupportedVersion, None));
    }
    if let Some(code) = denial::of_group(access, AclOperation::Read, &request.group_id) {
        return Err((code, None));
    }
    let mut topics = request.subscribed_topic_names.iter().flatten();
    if !topics.all(|topic| access.authorize(AclOperation::Describe, ResourceType::Topic, topic)) {
        return Err((ErrorCode::TopicAuthorizationFailed, None));
    }
    if request_ctx.version >= CLIENT_ID_FROM && request.member_id.trim().is_empty() {
        return Err((ErrorCode::InvalidRequest, Some("MemberId can't be empty.".to_owned())));
    }
    // A member that leaves changes no subscription.
    let regex = match request.subscribed_topic_regex.filter(|_| request.member_epoch >= 0) {
        Some(regex) => {
            let matches = topic_regex::matches(&context.image(), access, regex).await;
            Some(matches.map_err(|message| (ErrorCode::InvalidRegularExpression, Some(message)))?)
        }
        None => None,
    };
    let keys = |TopicPartitions { topic_id, partitions }| {
        partitions
            .into_iter()
            .map(move |index| PartitionKey { topic: TopicId(topic_id), index: PartitionIndex(index) })
    };
    Ok(Heartbeat {
        group: request.group_id,
        member: request.member_id,
        epoch: request.member_epoch,
        instance: request.instance_id,
        rack: request.rack_id,
        client: Client {
            id: request_ctx.client_id.clone().unwrap_or_default(),
            host: format!("/{}", request_ctx.peer),
        },
        rebalance_timeout_ms: Some(request.rebalance_timeout_ms).filter(|ms| *ms != -1),
        topics: request.subscribed_topic_names.map(|names| names.into_iter().collect()),
        regex,
        assignor: request.server_assignor,
        owned: request.topic_partitions.map(|topics| topics.into_iter().flat_map(keys).collect()),
    })
}

/// Matches a member's expression against the current topics. If that fails, the group keeps its topics, and
/// the coordinator asks again with a later heartbeat.
async fn match_again(context: &Context, access: &Access, group: String, member: String, regex: String) {
    match topic_regex::matches(&context.image(), access, regex).await {
        Ok(matches) => {
            let request = ConsumerRequest::Matched { group: group.clone(), member, matches };
            // The member gets the new topics in its next heartbeat, so this one does not wait.
            drop(context.coordinators.send(&group, GroupRequest::Consumer(request)).await);
        }
        // Kafka may have stored an expression with syntax that only it supports.
        Err(error) => debug!(?group, ?error, "cannot match the regular expression of a member"),
    }
}

fn response(result: Result<HeartbeatReply, Failure>) -> ConsumerGroupHeartbeatResponse {
    match result {
        Ok(reply) => ConsumerGroupHeartbeatResponse {
            member_id: Some(reply.member),
            member_epoch: reply.epoch,
            heartbeat_interval_ms: reply.interval_ms,
            assignment: reply.assignment.map(|partitions| {
                let topics = indexes_by_topic(&partitions).into_iter();
                let topics =
                    topics.map(|(topic, partitions)| TopicPartitions { topic_id: topic.0, partitions });
                Assignment { topic_partitions: topics.collect() }
            }),
            ..ConsumerGroupHeartbeatResponse::default()
        },
        Err((code, error_message)) => {
            ConsumerGroupHeartbeatResponse { error_code: code as i16, error_message, ..Default::default() }
        }
    }
}

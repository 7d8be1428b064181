//! ShareGroupHeartbeat (key 76): a member joins or leaves a share group, and gets its assignment.
//!
//! * Version 1. The client needs Read on the group and Describe on each subscribed topic.
//! * If subscribed partitions have no state yet, a task initializes it, and a later heartbeat assigns them.
//! * `share.auto.offset.reset` applies only to a topic for which the group has no state. Further partitions
//!   start at offset 0, so the group gets the records from before their assignment (KAFKA-20742).

use super::routing::{self, Failure};
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, encode};
use coordinator::Client;
use coordinator::share_group::{ShareHeartbeat, ShareMembership, ShareRequest, ShareResponse, StateWork};
use model::security::{AclOperation, ResourceType};
use protocol::ErrorCode;
use protocol::messages::share_group_heartbeat::{
    Assignment, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, TopicPartitions,
};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: ShareGroupHeartbeatRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    let ShareGroupHeartbeatRequest { group_id, member_id, member_epoch, rack_id, subscribed_topic_names } =
        request;
    check_entry_count(subscribed_topic_names.iter().map(Vec::len))?;
    let admitted = routing::admit(context, &access, AclOperation::Read, &group_id).and_then(|()| {
        let mut topics = subscribed_topic_names.iter().flatten();
        let is_allowed =
            topics.all(|topic| access.authorize(AclOperation::Describe, ResourceType::Topic, topic));
        is_allowed.then_some(()).ok_or(ErrorCode::TopicAuthorizationFailed.into())
    });
    let client = Client {
        id: request_ctx.client_id.clone().unwrap_or_default(),
        host: format!("/{}", request_ctx.peer),
    };
    let request = ShareHeartbeat {
        member: member_id.clone(),
        epoch: member_epoch,
        rack: rack_id,
        topics: subscribed_topic_names,
        client,
    };
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let result = match admitted {
            Ok(()) => heartbeat_and_initialize(&context, &group_id, request).await,
            Err(failure) => Err(failure),
        };
        encode(&request_ctx, &response(member_id, result), Vec::new())
    })))
}

async fn heartbeat_and_initialize(
    context: &Arc<Context>,
    group: &str,
    request: ShareHeartbeat,
) -> Result<ShareMembership, Failure> {
    let mut membership = heartbeat(context, group, request).await?;
    if let Some(work) = membership.work.take() {
        let service = context.shares.service(&context.settings).await;
        let (context, group) = (context.clone(), group.to_owned());
        // The group has one attempt for a topic at a time. After a failure, a later heartbeat tries again.
        service.spawn("share-initialize", async move { drop(initialize(&context, &group, work).await) });
    }
    Ok(membership)
}

/// Initializes the state of the partitions in `work`.
async fn initialize(context: &Arc<Context>, group: &str, work: StateWork) -> Result<(), Failure> {
    // The group's records list these topics, so a new coordinator chooses the same offsets.
    let known = match routing::call(context, group, ShareRequest::Describe).await? {
        ShareResponse::Described(description) => description.initialized,
        other => routing::unexpected_response(other),
    };
    let added = work.partitions.iter().filter(|key| known.contains_key(&key.topic));
    let start_offsets = added.map(|key| (*key, 0)).collect();
    routing::perform(context, group, work, &start_offsets).await.map(drop)
}

async fn heartbeat(
    context: &Context,
    group: &str,
    request: ShareHeartbeat,
) -> Result<ShareMembership, Failure> {
    match routing::call(context, group, ShareRequest::Heartbeat(request)).await? {
        ShareResponse::Membership(membership) => Ok(membership),
        other => routing::unexpected_response(other),
    }
}

fn response(member_id: String, result: Result<ShareMembership, Failure>) -> ShareGroupHeartbeatResponse {
    match result {
        Ok(ShareMembership { epoch, interval_ms, assignment, .. }) => ShareGroupHeartbeatResponse {
            member_id: Some(member_id),
            member_epoch: epoch,
            heartbeat_interval_ms: interval_ms,
            assignment: assignment.map(|topics| Assignment {
                topic_partitions: Vec::from_iter(topics.into_iter().map(|(id, partitions)| {
                    TopicPartitions { topic_id: id.0, partitions: partitions.into_iter().collect() }
                })),
            }),
            ..Default::default()
        },
        Err(Failure { code, message }) => ShareGroupHeartbeatResponse {
            error_code: code as i16,
            error_message: message,
            ..Default::default()
        },
    }
}

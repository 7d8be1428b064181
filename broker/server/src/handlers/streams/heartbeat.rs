//! StreamsGroupHeartbeat (key 88): a thread of a Kafka Streams application joins its group, stays alive,
//! receives and revokes tasks, and leaves.
//!
//! * Versions 0 and 1. The coordinator never requests the topology's description of version 1.
//! * The client needs Describe on each topic of its topology, and Create on the missing internal ones.
//! * The response is sent when the group's records are committed.

use super::{internal_topics, task_ids};
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, denial, encode};
use crate::handlers::group::{error_codes, routing};
use crate::security::Access;
use controller::check_topic_name;
use controller::features::STREAMS_VERSION;
use coordinator::streams_group::{
    EndpointPartitions, Heartbeat, HeartbeatReply, ID_BYTES_MAX, MemberSettings, Role, Status,
    StreamsRequest, StreamsResponse, TaskId, TaskOffsets, Tasks, tasks_of, topic_names,
};
use coordinator::{Client, GroupRequest, GroupResponse};
use model::INTERNAL_TOPICS;
use model::security::{AclOperation, ResourceType};
use protocol::ErrorCode;
use protocol::messages::streams_group_heartbeat::{
    self as wire, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
};
use records::streams_group::{self as stored, StreamsGroupTopologyValue};
use std::sync::Arc;

/// The status of a member that lacks a rack-aware tag. A client of version 0 fails on this code.
const MISSING_CLIENT_TAGS: i8 = 6;

/// An error code with its message.
type Failure = (ErrorCode, Option<String>);

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: StreamsGroupHeartbeatRequest,
) -> Result<Outcome, RequestError> {
    let tasks = task_lists(&request).into_iter().flat_map(|(_, list)| list.iter().flatten());
    let offsets = request.task_offsets.iter().chain(&request.task_end_offsets).map(Vec::len);
    check_entry_count(tasks.map(|it| it.partitions.len()).chain(offsets))?;
    let heartbeat = match prepare(context, &request_ctx, request) {
        Ok(heartbeat) => Box::new(heartbeat),
        Err(failure) => return Ok(Outcome::Ready(encode(&request_ctx, &failed(failure), Vec::new()))),
    };
    let (context, group, member) = (context.clone(), heartbeat.group.clone(), heartbeat.member.clone());
    let request = GroupRequest::Streams(StreamsRequest::Heartbeat(heartbeat));
    let pending = context.coordinators.send(&group, request).await;
    Ok(Outcome::Delayed(Box::pin(async move {
        let response = match routing::response(&context, pending).await.map(|it| it.body) {
            Ok(GroupResponse::Streams(StreamsResponse::Heartbeat(Ok(mut reply)))) => {
                let missing = reply.statuses.iter_mut().find(|it| it.0 == Status::MissingInternalTopics);
                if let Some((_, detail)) = missing
                    && let Err(why) =
                        internal_topics::create(&context, &request_ctx, &reply.missing_topics).await
                {
                    *detail += &format!("; {why}");
                }
                let settings = reply.settings.take();
                let mut response = response(member, reply);
                if let Some(settings) = settings {
                    add_settings(&mut response, &settings, request_ctx.version);
                }
                response
            }
            Ok(GroupResponse::Streams(StreamsResponse::Heartbeat(Err(rejection)))) => {
                failed((error_codes::group(rejection.error), Some(rejection.message)))
            }
            Ok(other) => routing::unexpected_response(&other),
            Err(code) => failed((code, None)),
        };
        encode(&request_ctx, &response, Vec::new())
    })))
}

/// Authorizes the request and converts it.
fn prepare(
    context: &Context,
    request_ctx: &RequestContext,
    mut request: StreamsGroupHeartbeatRequest,
) -> Result<Heartbeat, Failure> {
    let access = request_ctx.access();
    if context.image().feature_level(STREAMS_VERSION) == 0 {
        return Err((ErrorCode::UnsupportedVersion, None));
    } else if let Some(code) = denial::of_group(&access, AclOperation::Read, &request.group_id) {
        return Err((code, None));
    }
    let topology = request.topology.take().map(topology);
    topology.iter().try_for_each(|topology| check_topics(topology, &access))?;
    let tag = |wire::KeyValue { key, value }| stored::KeyValue { key, value };
    let id = request_ctx.client_id.clone().unwrap_or_default();
    Ok(Heartbeat {
        owned: owned(&request).map_err(|message| (ErrorCode::InvalidRequest, Some(message.to_owned())))?,
        topology,
        client: Client { id, host: format!("/{}", request_ctx.peer) },
        group: request.group_id,
        member: request.member_id,
        epoch: request.member_epoch,
        endpoints_epoch: request.endpoint_information_epoch,
        instance: request.instance_id,
        rack: request.rack_id,
        rebalance_timeout_ms: Some(request.rebalance_timeout_ms).filter(|ms| *ms != -1),
        process: request.process_id,
        endpoint: request.user_endpoint.map(|wire::Endpoint { host, port }| stored::Endpoint { host, port }),
        tags: request.client_tags.map(|tags| tags.into_iter().map(tag).collect()),
        task_offsets: request.task_offsets.map(offsets).transpose()?,
        task_end_offsets: request.task_end_offsets.map(offsets).transpose()?,
        shutdown: request.shutdown_application,
    })
}

fn check_topics(topology: &StreamsGroupTopologyValue, access: &Access) -> Result<(), Failure> {
    let invalid = |message| Err((ErrorCode::StreamsInvalidTopology, Some(message)));
    for name in topic_names(topology) {
        if INTERNAL_TOPICS.contains(&name.as_str()) {
            return invalid(format!("A topology cannot use the broker's internal topic {name}."));
        } else if check_topic_name(name).is_err() {
            return invalid(format!("{name:?} is not a valid topic name."));
        }
    }
    match topic_names(topology)
        .all(|name| access.authorize(AclOperation::Describe, ResourceType::Topic, name))
    {
        true => Ok(()),
        false => Err((ErrorCode::TopicAuthorizationFailed, None)),
    }
}

fn task_lists(request: &StreamsGroupHeartbeatRequest) -> [(Role, &Option<Vec<wire::TaskIds>>); 3] {
    [
        (Role::Active, &request.active_tasks),
        (Role::Standby, &request.standby_tasks),
        (Role::Warmup, &request.warmup_tasks),
    ]
}

fn owned(request: &StreamsGroupHeartbeatRequest) -> Result<Option<Tasks>, &'static str> {
    if task_lists(request).iter().all(|(_, list)| list.is_none()) {
        return Ok(None);
    }
    let mut tasks = Tasks::new();
    for (role, list) in task_lists(request) {
        for it in list.as_ref().ok_or("The three lists of tasks must all be null, or none of them.")? {
            if it.subtopology_id.len() > ID_BYTES_MAX {
                return Err("A subtopology ID is too long.");
            }
            tasks.extend(tasks_of(role, &it.subtopology_id, &it.partitions));
        }
    }
    Ok(Some(tasks))
}

fn offsets(list: Vec<wire::TaskOffset>) -> Result<TaskOffsets, Failure> {
    let entry = |wire::TaskOffset { subtopology_id, partition, offset }| {
        (TaskId { subtopology: subtopology_id.into(), partition }, offset)
    };
    let count = list.len();
    let offsets: TaskOffsets = list.into_iter().map(entry).collect();
    if offsets.len() < count {
        return Err((ErrorCode::InvalidRequest, Some("A list of task offsets has a task twice.".to_owned())));
    }
    Ok(offsets)
}

fn topology(topology: wire::Topology) -> StreamsGroupTopologyValue {
    let config = |wire::KeyValue { key, value }| stored::TopicConfig { key, value };
    let topic = |wire::TopicInfo { name, partitions, replication_factor, topic_configs }| {
        let topic_configs = topic_configs.into_iter().map(config).collect();
        stored::TopicInfo { name, partitions, replication_factor, topic_configs }
    };
    let group = |wire::CopartitionGroup { source_topics, source_topic_regex, repartition_source_topics }| {
        stored::CopartitionGroup { source_topics, source_topic_regex, repartition_source_topics }
    };
    let subtopologies = topology.subtopologies.into_iter().map(|it| stored::Subtopology {
        subtopology_id: it.subtopology_id,
        source_topics: it.source_topics,
        source_topic_regex: it.source_topic_regex,
        state_changelog_topics: it.state_changelog_topics.into_iter().map(topic).collect(),
        repartition_sink_topics: it.repartition_sink_topics,
        repartition_source_topics: it.repartition_source_topics.into_iter().map(topic).collect(),
        copartition_groups: it.copartition_groups.into_iter().map(group).collect(),
    });
    StreamsGroupTopologyValue { epoch: topology.epoch, subtopologies: subtopologies.collect() }
}

fn response(member_id: String, reply: HeartbeatReply) -> StreamsGroupHeartbeatResponse {
    let tasks = |role| reply.assignment.as_ref().map(|tasks| task_ids(tasks, role));
    let status =
        |(status, status_detail): (Status, String)| wire::Status { status_code: status as i8, status_detail };
    let topic = |(topic, partitions)| wire::TopicPartition { topic, partitions };
    let endpoint = |EndpointPartitions { endpoint, active, standby }| wire::EndpointToPartitions {
        user_endpoint: wire::Endpoint { host: endpoint.host, port: endpoint.port },
        active_partitions: active.into_iter().map(topic).collect(),
        standby_partitions: standby.into_iter().map(topic).collect(),
    };
    StreamsGroupHeartbeatResponse {
        member_id,
        member_epoch: reply.epoch,
        heartbeat_interval_ms: reply.interval_ms,
        status: Some(reply.statuses.into_iter().map(status).collect()),
        active_tasks: tasks(Role::Active),
        standby_tasks: tasks(Role::Standby),
        warmup_tasks: tasks(Role::Warmup),
        endpoint_information_epoch: reply.endpoints_epoch,
        partitions_by_user_endpoint: reply.endpoints.map(|all| all.iter().cloned().map(endpoint).collect()),
        ..StreamsGroupHeartbeatResponse::default()
    }
}

fn add_settings(response: &mut StreamsGroupHeartbeatResponse, settings: &MemberSettings, version: i16) {
    response.task_offset_interval_ms = settings.task_offset_interval_ms;
    response.acceptable_recovery_lag = settings.acceptable_recovery_lag;
    if version >= 1 && !settings.missing_tags.is_empty() {
        let status_detail = format!(
            "Missing required client tags for rack-aware standby assignment: [{:.1000}]. Set client.tag.KEY for \
             each in the application's config.",
            settings.missing_tags.join(", ")
        );
        response
            .status
            .get_or_insert_default()
            .push(wire::Status { status_code: MISSING_CLIENT_TAGS, status_detail });
    }
}

fn failed((code, error_message): Failure) -> StreamsGroupHeartbeatResponse {
    StreamsGroupHeartbeatResponse { error_code: code as i16, error_message, ..Default::default() }
}

//! StreamsGroupDescribe (key 89): describes streams groups, with their topologies and their members' tasks.
//!
//! * Versions 0 and 1. No description of a topology's processors is stored, as in Kafka without a plugin.
//! * A group whose topology has a topic that the client may not describe gets TOPIC_AUTHORIZATION_FAILED.

use super::task_ids;
use crate::context::Context;
use crate::handlers::common::metadata_view::GROUP_OPERATIONS;
use crate::handlers::common::{Outcome, RequestContext, RequestError, encode};
use crate::handlers::group::{error_codes, routing};
use crate::security::Access;
use controller::features::STREAMS_VERSION;
use coordinator::streams_group::{
    ASSIGNOR, GroupDescription, MemberDescription, Role, StreamsRequest, StreamsResponse, TaskId, Tasks,
    topic_names,
};
use coordinator::{GroupRequest, GroupResponse};
use model::security::{AclOperation, ResourceType};
use protocol::ErrorCode;
use protocol::messages::streams_group_describe::{
    self as wire, DescribedGroup, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse,
};
use records::streams_group as stored;
use std::sync::Arc;

/// The status of a requested topology description that the broker does not have.
const NOT_STORED: i8 = 1;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: StreamsGroupDescribeRequest,
) -> Result<Outcome, RequestError> {
    let (context, access) = (context.clone(), request_ctx.access());
    let describe = |group| GroupRequest::Streams(StreamsRequest::Describe(group));
    let pending =
        routing::describe_each(&context, &access, STREAMS_VERSION, request.group_ids, describe).await?;
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut response = StreamsGroupDescribeResponse::default();
        for (group_id, pending) in pending {
            let result = match async { routing::result(&context, pending?).await }.await {
                Ok(GroupResponse::Streams(StreamsResponse::Described(described))) => {
                    described.map_err(|it| (error_codes::group(it.error), Some(it.message)))
                }
                Ok(other) => routing::unexpected_response(&other),
                Err(code) => Err((code, None)),
            };
            let mut described = DescribedGroup::default();
            match result.and_then(|it| group(it, &access)) {
                Err((code, message)) => {
                    (described.error_code, described.error_message) = (code as i16, message)
                }
                Ok(group) => {
                    described = group;
                    if request.include_authorized_operations {
                        described.authorized_operations =
                            access.operations(GROUP_OPERATIONS, ResourceType::Group, &group_id);
                    }
                    if request.include_topology_description {
                        described.topology_description_status = NOT_STORED;
                    }
                }
            }
            response.groups.push(DescribedGroup { group_id, ..described });
        }
        encode(&request_ctx, &response, Vec::new())
    })))
}

fn group(group: GroupDescription, access: &Access) -> Result<DescribedGroup, (ErrorCode, Option<String>)> {
    if !topic_names(&group.topology)
        .all(|it| access.authorize(AclOperation::Describe, ResourceType::Topic, it))
    {
        let message = "The client may not describe all topics of the group's topology.";
        return Err((ErrorCode::TopicAuthorizationFailed, Some(message.to_owned())));
    }
    let mut subtopologies: Vec<_> = group.topology.subtopologies.into_iter().map(subtopology).collect();
    subtopologies.sort_by(|a, b| a.subtopology_id.cmp(&b.subtopology_id));
    Ok(DescribedGroup {
        group_state: group.state.to_owned(),
        group_epoch: group.epoch,
        assignment_epoch: group.assignment_epoch,
        topology: Some(wire::Topology { epoch: group.topology.epoch, subtopologies: Some(subtopologies) }),
        members: group.members.into_iter().map(member).collect(),
        assignor_name: Some(ASSIGNOR.to_owned()),
        ..DescribedGroup::default()
    })
}

/// As in Kafka, the topics are sorted by name.
fn subtopology(mut it: stored::Subtopology) -> wire::Subtopology {
    let config = |stored::TopicConfig { key, value }| wire::KeyValue { key, value };
    let topic = |stored::TopicInfo { name, partitions, replication_factor, topic_configs }| {
        let topic_configs = topic_configs.into_iter().map(config).collect();
        wire::TopicInfo { name, partitions, replication_factor, topic_configs }
    };
    let internal = |mut topics: Vec<stored::TopicInfo>| {
        topics.sort_by(|a, b| a.name.cmp(&b.name));
        topics.into_iter().map(topic).collect()
    };
    it.source_topics.sort();
    it.repartition_sink_topics.sort();
    wire::Subtopology {
        subtopology_id: it.subtopology_id,
        source_topics: it.source_topics,
        repartition_sink_topics: it.repartition_sink_topics,
        state_changelog_topics: internal(it.state_changelog_topics),
        repartition_source_topics: internal(it.repartition_source_topics),
    }
}

fn member(member: MemberDescription) -> wire::Member {
    let assignment = |tasks: &Tasks| wire::Assignment {
        active_tasks: task_ids(tasks, Role::Active),
        standby_tasks: task_ids(tasks, Role::Standby),
        warmup_tasks: task_ids(tasks, Role::Warmup),
    };
    let offset = |(TaskId { subtopology, partition }, offset)| wire::TaskOffset {
        subtopology_id: subtopology.to_string(),
        partition,
        offset,
    };
    let tag = |stored::KeyValue { key, value }| wire::KeyValue { key, value };
    let metadata = member.metadata;
    wire::Member {
        member_id: member.member,
        member_epoch: member.epoch,
        instance_id: metadata.instance_id,
        rack_id: metadata.rack_id,
        client_id: metadata.client_id,
        client_host: metadata.client_host,
        topology_epoch: metadata.topology_epoch,
        process_id: metadata.process_id,
        user_endpoint: metadata.user_endpoint.map(|it| wire::Endpoint { host: it.host, port: it.port }),
        client_tags: metadata.client_tags.into_iter().map(tag).collect(),
        task_offsets: member.task_offsets.into_iter().map(offset).collect(),
        task_end_offsets: member.task_end_offsets.into_iter().map(offset).collect(),
        assignment: assignment(&member.assigned),
        target_assignment: assignment(&member.target),
        is_classic: false,
    }
}

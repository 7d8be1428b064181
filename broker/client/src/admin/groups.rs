//! Lists, describes and deletes groups.

use super::routing::{Batched, Parsed};
use super::{Admin, AdminError, StreamsMember, Subtopology, TopicPartition, check};
use crate::error::CallError;
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use protocol::ErrorCode;
use protocol::messages::consumer_group_describe::{
    Assignment, ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse,
};
use protocol::messages::delete_groups::{DeleteGroupsRequest, DeleteGroupsResponse};
use protocol::messages::describe_groups::{
    DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroupMember,
};
use protocol::messages::list_groups::ListGroupsRequest;
use records::consumer_protocol::{self, ConsumerProtocolAssignment};
use std::collections::BTreeMap;

/// Kafka's names of the group types.
const CLASSIC: &str = "classic";
const CONSUMER: &str = "consumer";
/// The state that DescribeGroups reports, before version 6, for a group that does not exist.
const DEAD: &str = "Dead";
/// The member type with which ConsumerGroupDescribe marks a member of the classic protocol.
const CLASSIC_MEMBER: i8 = 0;

/// One result for each group of a call, by group ID.
pub type PerGroup<T> = BTreeMap<String, Result<T, AdminError>>;

/// The groups of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupList {
    /// The groups that the client may describe, sorted by ID.
    pub groups: Vec<GroupListing>,
    /// The brokers that did not list their groups. Those groups are missing from `groups`.
    pub failed_brokers: BTreeMap<i32, AdminError>,
}

/// A group in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupListing {
    /// The group ID.
    pub id: String,
    /// The group type in lower case: `classic`, `consumer`, `share` or `streams`.
    pub group_type: String,
    /// The protocol type, such as `consumer` or `connect`. It is empty for a group that only has offsets.
    pub protocol_type: String,
    /// The state as Kafka names it, such as `Stable`.
    pub state: String,
    /// The ID of the broker that coordinates the group.
    pub coordinator: i32,
}

impl GroupListing {
    /// Whether the state shows that the group has no members, so that describing it adds nothing.
    pub fn is_empty(&self) -> bool {
        self.state == "Empty"
    }
}

/// A group with its members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupDescription {
    /// The group ID.
    pub id: String,
    /// `classic`, `consumer`, `share` or `streams`.
    pub group_type: String,
    /// See [`GroupListing::protocol_type`].
    pub protocol_type: String,
    /// The state as Kafka names it.
    pub state: String,
    /// The assignor's name. It is empty if the group has not chosen one.
    pub assignor: String,
    /// The ID of the broker that coordinates the group.
    pub coordinator: i32,
    /// The members, sorted by member ID.
    pub members: Vec<GroupMember>,
    /// The epochs of a group whose coordinator computes the assignment. A classic group has none.
    pub epochs: Option<GroupEpochs>,
    /// The topology of a streams group. Empty for other groups.
    pub topology: Vec<Subtopology>,
}

/// The epochs of a group. They are equal once the target assignment reflects the latest change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupEpochs {
    /// Grows when the members, their subscriptions or the subscribed topics change.
    pub group: i32,
    /// The group epoch for which the coordinator computed the target assignment.
    pub assignment: i32,
}

/// A member of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupMember {
    /// The member ID.
    pub member_id: String,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<String>,
    /// The member's `client.id`.
    pub client_id: String,
    /// The member's address, as the coordinator reports it.
    pub host: String,
    /// The assigned partitions, sorted.
    pub assignment: Vec<TopicPartition>,
    /// The state that only a member of a consumer group has.
    pub consumer: Option<ConsumerMember>,
    /// The state that only a member of a streams group has.
    pub streams: Option<StreamsMember>,
}

/// The subscription of a consumer group's member, and its progress towards the target assignment (KIP-848).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerMember {
    /// The assignment epoch that the member has reached, or -2 while a static member is away.
    pub epoch: i32,
    /// Whether the member still uses the classic protocol.
    pub is_classic: bool,
    /// The topics that the member subscribes to by name.
    pub topics: Vec<String>,
    /// The regular expression that the member subscribes to.
    pub regex: Option<String>,
    /// The partitions that the member will have when the group is stable, sorted.
    pub target: Vec<TopicPartition>,
}

impl Admin {
    /// Lists the groups of all live brokers.
    pub fn list_groups(&mut self) -> BoxFuture<'_, Result<GroupList, AdminError>> {
        Box::pin(async move {
            let mut list = GroupList::default();
            for (coordinator, response) in self.call_all_brokers(&ListGroupsRequest::default()).await? {
                let groups = response.map(|response| {
                    // A coordinator that is loading some partitions may still list the groups of the others.
                    if let Err(error) = check(response.error_code, None) {
                        list.failed_brokers.insert(coordinator, error);
                    }
                    response.groups
                });
                match groups {
                    Ok(groups) => list.groups.extend(groups.into_iter().map(|group| GroupListing {
                        id: group.group_id,
                        group_type: match group.group_type.as_str() {
                            "" => CLASSIC.to_owned(),
                            name => name.to_ascii_lowercase(),
                        },
                        protocol_type: group.protocol_type,
                        state: group.group_state,
                        coordinator,
                    })),
                    Err(error) => drop(list.failed_brokers.insert(coordinator, error)),
                }
            }
            list.groups.sort_by(|a, b| a.id.cmp(&b.id));
            // Two brokers may list a group while its coordinator changes.
            list.groups.dedup_by(|a, b| a.id == b.id);
            self.coordinators =
                list.groups.iter().map(|group| (group.id.clone(), group.coordinator)).collect_by_insert();
            Ok(list)
        })
    }

    /// Describes one group.
    pub async fn describe_group(&mut self, group: &str) -> Result<GroupDescription, AdminError> {
        only(self.describe_groups(&[group.to_owned()]).await?)
    }

    /// Describes groups of any type. The error for an unknown ID is GROUP_ID_NOT_FOUND.
    pub fn describe_groups<'a>(
        &'a mut self,
        groups: &'a [String],
    ) -> BoxFuture<'a, Result<PerGroup<GroupDescription>, AdminError>> {
        Box::pin(async move {
            let build =
                |groups: &[String]| DescribeGroupsRequest { groups: groups.to_vec(), ..Default::default() };
            let call = Batched { newest_version: i16::MAX, build: &build, parse: &classic_groups };
            let mut described = self.call_coordinators(groups, &call).await?;

            let build = |groups: &[String]| ConsumerGroupDescribeRequest {
                group_ids: groups.to_vec(),
                ..Default::default()
            };
            let call = Batched { newest_version: i16::MAX, build: &build, parse: &consumer_groups };
            let consumer = self.call_coordinators(&not_found(&described), &call).await?;
            described.extend(consumer.into_iter().filter(is_supported));
            let share = self.describe_share_groups(&not_found(&described)).await?;
            described.extend(share.into_iter().filter(is_supported));
            let streams = self.describe_streams_groups(&not_found(&described)).await?;
            described.extend(streams.into_iter().filter(is_supported));

            for group in described.values_mut().flatten() {
                group.coordinator = self.coordinators.get(&group.id).copied().unwrap_or(-1);
                group.members.sort_unstable_by(|a, b| a.member_id.cmp(&b.member_id));
                group.members.iter_mut().for_each(|member| member.assignment.sort_unstable());
            }
            Ok(described)
        })
    }

    /// Deletes groups that have no members, with their offsets.
    pub fn delete_groups<'a>(
        &'a mut self,
        groups: &'a [String],
    ) -> BoxFuture<'a, Result<PerGroup<()>, AdminError>> {
        Box::pin(async move {
            let build = |groups: &[String]| DeleteGroupsRequest { groups_names: groups.to_vec() };
            let parse = |response: DeleteGroupsResponse| {
                let results = response.results.into_iter();
                results.map(|group| (group.group_id, check(group.error_code, group.error_message))).collect()
            };
            self.call_coordinators(
                groups,
                &Batched { newest_version: i16::MAX, build: &build, parse: &parse },
            )
            .await
        })
    }
}

/// The groups that may be of another type.
fn not_found(described: &PerGroup<GroupDescription>) -> Vec<String> {
    let unknown =
        described.iter().filter(|(_, group)| group.as_ref().is_err_and(AdminError::is_unknown_group));
    unknown.map(|(id, _)| id.clone()).collect()
}

/// Whether the coordinator has the type of group that it was asked to describe.
fn is_supported((_, group): &(String, Result<GroupDescription, AdminError>)) -> bool {
    !group.as_ref().is_err_and(|error| {
        *error == AdminError::Failed(CallError::Unspoken)
            || error.code() == Some(ErrorCode::UnsupportedVersion)
    })
}

/// The result of a call for one group.
pub(super) fn only<T>(mut results: PerGroup<T>) -> Result<T, AdminError> {
    results.pop_first().ok_or_else(AdminError::omitted)?.1
}

fn classic_groups(response: DescribeGroupsResponse) -> Parsed<String, GroupDescription> {
    let described = response.groups.into_iter().map(|group| {
        let id = group.group_id.clone();
        let result = check(group.error_code, group.error_message).and_then(|()| {
            if group.group_state == DEAD {
                return Err(AdminError::rejected(ErrorCode::GroupIdNotFound));
            }
            let is_consumer = group.protocol_type == consumer_protocol::PROTOCOL_TYPE;
            Ok(GroupDescription {
                id: group.group_id,
                group_type: CLASSIC.to_owned(),
                protocol_type: group.protocol_type,
                state: group.group_state,
                assignor: group.protocol_data,
                coordinator: -1,
                members: group
                    .members
                    .into_iter()
                    .map(|member| classic_member(member, is_consumer))
                    .collect(),
                topology: Vec::new(),
                epochs: None,
            })
        });
        (id, result)
    });
    described.collect()
}

fn classic_member(member: DescribedGroupMember, is_consumer: bool) -> GroupMember {
    let mut assignment = Vec::new();
    // The assignment is empty during a rebalance, and opaque for other protocols such as Connect's.
    if is_consumer
        && let Ok(decoded) = consumer_protocol::decode::<ConsumerProtocolAssignment>(member.member_assignment)
    {
        for topic in decoded.assigned_partitions {
            assignment.extend(topic.partitions.iter().map(|index| TopicPartition::new(&topic.topic, *index)));
        }
    }
    GroupMember {
        member_id: member.member_id,
        instance_id: member.group_instance_id,
        client_id: member.client_id,
        host: member.client_host,
        assignment,
        streams: None,
        consumer: None,
    }
}

fn consumer_groups(response: ConsumerGroupDescribeResponse) -> Parsed<String, GroupDescription> {
    let described = response.groups.into_iter().map(|group| {
        let members = group.members.into_iter().map(|member| GroupMember {
            assignment: sorted_partitions(&member.assignment),
            streams: None,
            consumer: Some(ConsumerMember {
                epoch: member.member_epoch,
                is_classic: member.member_type == CLASSIC_MEMBER,
                topics: member.subscribed_topic_names,
                regex: member.subscribed_topic_regex.filter(|regex| !regex.is_empty()),
                target: sorted_partitions(&member.target_assignment),
            }),
            member_id: member.member_id,
            instance_id: member.instance_id,
            client_id: member.client_id,
            host: member.client_host,
        });
        let description = GroupDescription {
            id: group.group_id.clone(),
            group_type: CONSUMER.to_owned(),
            protocol_type: consumer_protocol::PROTOCOL_TYPE.to_owned(),
            state: group.group_state,
            assignor: group.assignor_name,
            coordinator: -1,
            members: members.collect(),
            topology: Vec::new(),
            epochs: Some(GroupEpochs { group: group.group_epoch, assignment: group.assignment_epoch }),
        };
        (group.group_id, check(group.error_code, group.error_message).map(|()| description))
    });
    described.collect()
}

fn sorted_partitions(assignment: &Assignment) -> Vec<TopicPartition> {
    let partitions = assignment.topic_partitions.iter().flat_map(|topic| {
        topic.partitions.iter().map(|index| TopicPartition::new(&topic.topic_name, *index))
    });
    let mut partitions: Vec<TopicPartition> = partitions.collect();
    partitions.sort_unstable();
    partitions
}

//! Lists, describes and deletes groups.

use super::routing::{Batched, Parsed};
use super::{Admin, AdminError, TopicPartition, check};
use crate::error::CallError;
use protocol::ErrorCode;
use protocol::messages::consumer_group_describe::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse,
};
use protocol::messages::delete_groups::{DeleteGroupsRequest, DeleteGroupsResponse};
use protocol::messages::describe_groups::{
    DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroupMember,
};
use protocol::messages::list_groups::ListGroupsRequest;
use records::consumer_protocol::{self, ConsumerProtocolAssignment};
use runtime::Runtime;
use std::collections::BTreeMap;

/// Kafka's names of the group types.
const CLASSIC: &str = "classic";
const CONSUMER: &str = "consumer";
/// The state that DescribeGroups reports, before version 6, for a group that does not exist.
const DEAD: &str = "Dead";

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

/// A classic or consumer group with its members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupDescription {
    /// The group ID.
    pub id: String,
    /// `classic` or `consumer`.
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
}

/// A member of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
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
}

impl<R: Runtime> Admin<R> {
    /// Lists the groups of all live brokers.
    pub async fn list_groups(&mut self) -> Result<GroupList, AdminError> {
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
        self.coordinators = list.groups.iter().map(|group| (group.id.clone(), group.coordinator)).collect();
        Ok(list)
    }

    /// Describes one classic or consumer group.
    pub async fn describe_group(&mut self, group: &str) -> Result<GroupDescription, AdminError> {
        only(self.describe_groups(&[group.to_owned()]).await?)
    }

    /// Describes classic and consumer groups. The error for any other ID is GROUP_ID_NOT_FOUND.
    pub async fn describe_groups(
        &mut self,
        groups: &[String],
    ) -> Result<PerGroup<GroupDescription>, AdminError> {
        let build =
            |groups: &[String]| DescribeGroupsRequest { groups: groups.to_vec(), ..Default::default() };
        let call = Batched { newest_version: i16::MAX, build: &build, parse: &classic_groups };
        let mut described = self.call_coordinators(groups, &call).await?;

        let not_classic =
            described.iter().filter(|(_, group)| group.as_ref().is_err_and(AdminError::is_unknown_group));
        let not_classic: Vec<String> = not_classic.map(|(id, _)| id.clone()).collect();
        let build = |groups: &[String]| ConsumerGroupDescribeRequest {
            group_ids: groups.to_vec(),
            ..Default::default()
        };
        let call = Batched { newest_version: i16::MAX, build: &build, parse: &consumer_groups };
        for (id, group) in self.call_coordinators(&not_classic, &call).await? {
            let is_unsupported = group.as_ref().is_err_and(|error| {
                *error == AdminError::Failed(CallError::Unspoken)
                    || error.code() == Some(ErrorCode::UnsupportedVersion)
            });
            if !is_unsupported {
                described.insert(id, group);
            }
        }

        for group in described.values_mut().flatten() {
            group.coordinator = self.coordinators.get(&group.id).copied().unwrap_or(-1);
            group.members.sort_by(|a, b| a.member_id.cmp(&b.member_id));
            group.members.iter_mut().for_each(|member| member.assignment.sort());
        }
        Ok(described)
    }

    /// Deletes groups that have no members, with their offsets.
    pub async fn delete_groups(&mut self, groups: &[String]) -> Result<PerGroup<()>, AdminError> {
        let build = |groups: &[String]| DeleteGroupsRequest { groups_names: groups.to_vec() };
        let parse = |response: DeleteGroupsResponse| {
            let results = response.results.into_iter();
            results.map(|group| (group.group_id, check(group.error_code, group.error_message))).collect()
        };
        self.call_coordinators(groups, &Batched { newest_version: i16::MAX, build: &build, parse: &parse })
            .await
    }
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
    }
}

fn consumer_groups(response: ConsumerGroupDescribeResponse) -> Parsed<String, GroupDescription> {
    let described = response.groups.into_iter().map(|group| {
        let members = group.members.into_iter().map(|member| {
            let topics = member.assignment.topic_partitions.iter();
            let assignment = topics.flat_map(|topic| {
                topic.partitions.iter().map(|index| TopicPartition::new(&topic.topic_name, *index))
            });
            GroupMember {
                assignment: assignment.collect(),
                member_id: member.member_id,
                instance_id: member.instance_id,
                client_id: member.client_id,
                host: member.client_host,
            }
        });
        let description = GroupDescription {
            id: group.group_id.clone(),
            group_type: CONSUMER.to_owned(),
            protocol_type: consumer_protocol::PROTOCOL_TYPE.to_owned(),
            state: group.group_state,
            assignor: group.assignor_name,
            coordinator: -1,
            members: members.collect(),
        };
        (group.group_id, check(group.error_code, group.error_message).map(|()| description))
    });
    described.collect()
}

//! Describes share groups (KIP-932), and reads, resets and deletes their start offsets.

use super::groups::only;
use super::routing::{Batched, Parsed, by_topic};
use super::{
    Admin, AdminError, GroupDescription, GroupEpochs, GroupListing, GroupMember, PerGroup, PerPartition,
    TopicPartition, check,
};
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use protocol::messages::alter_share_group_offsets as alter;
use protocol::messages::delete_share_group_offsets as delete;
use protocol::messages::describe_share_group_offsets as offsets;
use protocol::messages::share_group_describe::{ShareGroupDescribeRequest, ShareGroupDescribeResponse};
use std::collections::BTreeMap;

/// Kafka's name of the group type and of its protocol type.
const SHARE: &str = "share";

/// A share group's position in each partition for which it has state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareOffsets(pub BTreeMap<TopicPartition, ShareOffset>);

/// A share group's position in one partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ShareOffset {
    /// The delivery of all earlier records is complete. `None` before the first fetch, and if the share
    /// coordinator is unavailable.
    pub start: Option<i64>,
    /// The number of offsets whose delivery is not complete, if the broker reports it.
    pub lag: Option<u64>,
}

impl ShareOffsets {
    /// The lag in all partitions, unless there are none or the lag of one is unknown.
    pub fn lag(&self) -> Option<u64> {
        self.0.values().map(|at| at.lag).sum::<Option<u64>>().filter(|_| !self.0.is_empty())
    }
}

impl GroupDescription {
    /// Whether this is a share group, which has start offsets in place of committed offsets.
    pub fn is_share(&self) -> bool {
        self.group_type == SHARE
    }
}

impl GroupListing {
    /// As [`GroupDescription::is_share`].
    pub fn is_share(&self) -> bool {
        self.group_type == SHARE
    }
}

impl Admin {
    /// Describes share groups, without their coordinators.
    pub(super) async fn describe_share_groups(
        &mut self,
        groups: &[String],
    ) -> Result<PerGroup<GroupDescription>, AdminError> {
        let build = |groups: &[String]| ShareGroupDescribeRequest {
            group_ids: groups.to_vec(),
            ..Default::default()
        };
        self.call_coordinators(
            groups,
            &Batched { newest_version: i16::MAX, build: &build, parse: &descriptions },
        )
        .await
    }

    /// The start offsets of one share group.
    pub async fn share_group_offsets(&mut self, group: &str) -> Result<ShareOffsets, AdminError> {
        only(self.share_offsets(&[group.to_owned()]).await?)
    }

    /// The start offsets of each share group. Any other group has none.
    pub fn share_offsets<'a>(
        &'a mut self,
        groups: &'a [String],
    ) -> BoxFuture<'a, Result<PerGroup<ShareOffsets>, AdminError>> {
        Box::pin(async move {
            let group = |id: &String| offsets::DescribeShareGroupOffsetsRequestGroup {
                group_id: id.clone(),
                topics: None,
            };
            let build = |groups: &[String]| offsets::DescribeShareGroupOffsetsRequest {
                groups: groups.iter().map(group).collect(),
            };
            self.call_coordinators(
                groups,
                &Batched { newest_version: i16::MAX, build: &build, parse: &start_offsets },
            )
            .await
        })
    }

    /// Sets start offsets, which also erases the delivery counts. The share group is created if necessary.
    /// Fails with NON_EMPTY_GROUP while it has members.
    pub fn set_share_offsets<'a>(
        &'a mut self,
        group: &'a str,
        offsets: &'a BTreeMap<TopicPartition, i64>,
    ) -> BoxFuture<'a, Result<PerPartition<()>, AdminError>> {
        Box::pin(async move {
            let build = |_: &[String]| alter::AlterShareGroupOffsetsRequest {
                group_id: group.to_owned(),
                topics: by_topic(
                    offsets.keys(),
                    |at| alter::AlterShareGroupOffsetsRequestPartition {
                        partition_index: at.partition,
                        start_offset: offsets[at],
                    },
                    |topic_name, partitions| alter::AlterShareGroupOffsetsRequestTopic {
                        topic_name,
                        partitions,
                    },
                ),
            };
            let parse = |response: alter::AlterShareGroupOffsetsResponse| {
                let mut results = PerPartition::new();
                for topic in response.responses {
                    for at in topic.partitions {
                        let partition = TopicPartition::new(&topic.topic_name, at.partition_index);
                        results.insert(partition, check(at.error_code, at.error_message));
                    }
                }
                vec![(group.to_owned(), check(response.error_code, response.error_message).map(|()| results))]
            };
            let call = Batched { newest_version: i16::MAX, build: &build, parse: &parse };
            only(self.call_coordinators(&[group.to_owned()], &call).await?)
        })
    }

    /// Deletes a share group's state of whole topics, and returns the result of each. Fails with
    /// NON_EMPTY_GROUP while the group has members.
    pub async fn delete_share_offsets(
        &mut self,
        group: &str,
        topics: &[String],
    ) -> Result<BTreeMap<String, Result<(), AdminError>>, AdminError> {
        let build = |_: &[String]| delete::DeleteShareGroupOffsetsRequest {
            group_id: group.to_owned(),
            topics: topics
                .iter()
                .map(|name| delete::DeleteShareGroupOffsetsRequestTopic { topic_name: name.clone() })
                .collect(),
        };
        let parse = |response: delete::DeleteShareGroupOffsetsResponse| {
            let topics = response.responses.into_iter();
            let results =
                topics.map(|it| (it.topic_name, check(it.error_code, it.error_message))).collect_by_insert();
            vec![(group.to_owned(), check(response.error_code, response.error_message).map(|()| results))]
        };
        let call = Batched { newest_version: i16::MAX, build: &build, parse: &parse };
        only(self.call_coordinators(&[group.to_owned()], &call).await?)
    }
}

fn descriptions(response: ShareGroupDescribeResponse) -> Parsed<String, GroupDescription> {
    let described = response.groups.into_iter().map(|group| {
        let members = group.members.into_iter().map(|member| {
            let assignment = member.assignment.topic_partitions.iter().flat_map(|topic| {
                topic.partitions.iter().map(|index| TopicPartition::new(&topic.topic_name, *index))
            });
            GroupMember {
                assignment: assignment.collect(),
                member_id: member.member_id,
                client_id: member.client_id,
                host: member.client_host,
                ..GroupMember::default()
            }
        });
        let description = GroupDescription {
            id: group.group_id.clone(),
            group_type: SHARE.to_owned(),
            protocol_type: SHARE.to_owned(),
            state: group.group_state,
            assignor: group.assignor_name,
            members: members.collect(),
            topology: Vec::new(),
            epochs: Some(GroupEpochs { group: group.group_epoch, assignment: group.assignment_epoch }),
            ..GroupDescription::default()
        };
        (group.group_id, check(group.error_code, group.error_message).map(|()| description))
    });
    described.collect()
}

fn start_offsets(response: offsets::DescribeShareGroupOffsetsResponse) -> Parsed<String, ShareOffsets> {
    let groups = response.groups.into_iter().map(|group| {
        let mut offsets = ShareOffsets::default();
        for topic in group.topics {
            for at in topic.partitions {
                let start = Some(at.start_offset).filter(|start| at.error_code == 0 && *start >= 0);
                let offset = ShareOffset { start, lag: start.and(at.lag.try_into().ok()) };
                offsets.0.insert(TopicPartition::new(&topic.topic_name, at.partition_index), offset);
            }
        }
        (group.group_id, check(group.error_code, group.error_message).map(|()| offsets))
    });
    groups.collect()
}

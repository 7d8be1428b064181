//! Deletes groups and committed offsets while their members come and go.

use super::super::{Client, Session, call};
use super::Targets;
use crate::workload::{coordinators, durable};
use protocol::ErrorCode;
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::groups::Observed;
use sim_checkers::checkers::membership::{self, CommitResult, Deletion, Partition};
use sim_scenario::scenario::Group;
use std::sync::Arc;

pub(super) async fn delete(client: &mut Client, targets: &Targets) -> Option<()> {
    client.context.topics = Arc::new(durable(client));
    if let Some(group) = client.stream.pick(&targets.classic_groups) {
        delete_in_classic_group(client, group).await;
    }
    let group = client.stream.pick(&targets.heartbeat_groups).filter(|group| **group != Group::Share)?;
    delete_in_heartbeat_group(client, *group).await
}

async fn delete_in_classic_group(client: &mut Client, group: &str) -> Option<()> {
    let mut session = coordinators::session(client, group).await?;
    let (partition, began) = (client.any_partition().filter(|_| client.random_flag()), client.true_now());
    let report = |observed| client.observed(began, Observation::ClassicGroup(observed));
    report(Observed::Deleting { group: group.into(), partition: partition.clone() });
    let result = send(client, &mut session, group, partition).await;
    report(Observed::Deleted { group: group.into(), result });
    Some(())
}

async fn delete_in_heartbeat_group(client: &mut Client, group: Group) -> Option<()> {
    Arc::make_mut(&mut client.context.topics).retain(|topic| group.owns(&topic.name));
    let mut session = coordinators::session(client, group.id()).await?;
    let (partition, began) = (client.any_partition().filter(|_| client.random_flag()), client.true_now());
    let report = |observed| client.observed(began, Observation::Membership(client.name.clone(), observed));
    let deletion = Deletion { topic_prefix: group.topic_prefix(), partition: partition.clone() };
    report(membership::Observed::Deleting(deletion.clone()));
    let result = send(client, &mut session, group.id(), partition).await;
    report(membership::Observed::Deleted(deletion, result));
    Some(())
}

/// Sends OffsetDelete for a partition, or with `None` DeleteGroups.
pub(super) async fn send(
    client: &Client,
    session: &mut Session,
    group: &str,
    partition: Option<Partition>,
) -> CommitResult {
    result_of(match partition {
        Some(partition) => delete_offset(client, session, group, partition).await,
        None => {
            let request = DeleteGroupsRequest { groups_names: vec![group.into()] };
            call(client, session, 0, &request).await.and_then(|it| Some(it.results.first()?.error_code))
        }
    })
}

async fn delete_offset(
    client: &Client,
    session: &mut Session,
    group: &str,
    partition: Partition,
) -> Option<i16> {
    let partitions = vec![OffsetDeleteRequestPartition { partition_index: partition.1 }];
    let topics = vec![OffsetDeleteRequestTopic { name: partition.0, partitions }];
    let response = call(client, session, 0, &OffsetDeleteRequest { group_id: group.into(), topics }).await?;
    match response.error_code {
        0 => Some(response.topics.first()?.partitions.first()?.error_code),
        code => Some(code),
    }
}

/// What the error code of a deletion or a commit says about its effect.
pub(super) fn result_of(code: Option<i16>) -> CommitResult {
    match code.map(ErrorCode::from_code) {
        Some(ErrorCode::None) => CommitResult::Acknowledged,
        Some(
            ErrorCode::NonEmptyGroup
            | ErrorCode::GroupIdNotFound
            | ErrorCode::UnknownMemberId
            | ErrorCode::StaleMemberEpoch
            | ErrorCode::IllegalGeneration
            | ErrorCode::UnsupportedVersion
            | ErrorCode::GroupSubscribedToTopic
            | ErrorCode::UnknownTopicOrPartition
            | ErrorCode::CoordinatorLoadInProgress,
        ) => CommitResult::Rejected,
        _ => CommitResult::Unknown,
    }
}

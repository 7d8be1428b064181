//! Describes streams groups (KIP-1071).

use super::groups::only;
use super::routing::{Batched, Parsed};
use super::{Admin, AdminError, GroupDescription, GroupEpochs, GroupMember, PerGroup, TopicPartition, check};
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use protocol::messages::streams_group_describe::{
    self as wire, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse,
};
use std::collections::{BTreeMap, BTreeSet};

/// Kafka's name of the group type and of its protocol type.
const STREAMS: &str = "streams";

/// A part of a streams group's topology, which has one task for each input partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subtopology {
    /// The subtopology ID.
    pub id: String,
    /// The source topics and repartition topics that it reads.
    pub inputs: Vec<String>,
    /// The repartition topics that it writes.
    pub repartition_sinks: Vec<String>,
    /// The changelog topics of its state stores.
    pub changelogs: Vec<String>,
}

/// The process and the tasks of a streams group's member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamsMember {
    /// The assignment epoch that the member has reached, or -2 while a static member is away.
    pub epoch: i32,
    /// The ID of its process.
    pub process: String,
    /// The tasks that it may run.
    pub tasks: StreamsTasks,
    /// The tasks that it will have when the group is stable.
    pub target: StreamsTasks,
}

/// Tasks, named as in Kafka Streams' log: `1_3` is partition 3 of subtopology 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamsTasks {
    /// The active tasks.
    pub active: Vec<String>,
    /// The standby and warm-up tasks.
    pub standby: Vec<String>,
}

impl Admin {
    /// Removes the warm-up tasks from the standby tasks of a described group, and returns them by member ID.
    /// It describes the group again, unless each member has the standby tasks of its target.
    pub fn take_warmup_tasks<'a>(
        &'a mut self,
        group: &'a mut GroupDescription,
    ) -> BoxFuture<'a, Result<BTreeMap<String, Vec<String>>, AdminError>> {
        Box::pin(async move {
            if group
                .members
                .iter()
                .flat_map(|member| &member.streams)
                .all(|it| it.tasks.standby == it.target.standby)
            {
                return Ok(BTreeMap::new());
            }
            let build = |ids: &[String]| StreamsGroupDescribeRequest {
                group_ids: ids.to_vec(),
                ..Default::default()
            };
            let call = Batched { newest_version: i16::MAX, build: &build, parse: &parse_warmups };
            let mut warmups = only(self.call_coordinators(std::slice::from_ref(&group.id), &call).await?)?;
            for member in &mut group.members {
                if let (Some(streams), Some(own)) = (&mut member.streams, warmups.get_mut(&member.member_id))
                {
                    let replicas = std::mem::take(&mut streams.tasks.standby).into_iter();
                    (*own, streams.tasks.standby) = replicas.partition(|task| own.contains(task));
                }
            }
            warmups.retain(|_, tasks| !tasks.is_empty());
            Ok(warmups)
        })
    }

    /// Describes streams groups, without their coordinators. A member's assignment is the input partitions of
    /// its active tasks.
    pub(super) async fn describe_streams_groups(
        &mut self,
        groups: &[String],
    ) -> Result<PerGroup<GroupDescription>, AdminError> {
        let build =
            |ids: &[String]| StreamsGroupDescribeRequest { group_ids: ids.to_vec(), ..Default::default() };
        let call = Batched { newest_version: i16::MAX, build: &build, parse: &parse };
        let mut described = self.call_coordinators(groups, &call).await?;
        // Of several inputs, one may have fewer partitions than the subtopology has tasks.
        let mut uneven = BTreeSet::new();
        for it in described.values().flatten().flat_map(|group| &group.topology) {
            uneven.extend(it.inputs.iter().filter(|_| it.inputs.len() > 1).cloned());
        }
        if !uneven.is_empty() {
            let topics = self.topics_named(&Vec::from_iter(uneven)).await?;
            for member in described.values_mut().flatten().flat_map(|group| &mut group.members) {
                member.assignment.retain(|at| match topics.get(&at.topic) {
                    Some(Ok(topic)) => (at.partition as usize) < topic.partitions.len(),
                    _ => true,
                });
            }
        }
        Ok(described)
    }
}

fn parse(response: StreamsGroupDescribeResponse) -> Parsed<String, GroupDescription> {
    let described = response.groups.into_iter().map(|group| {
        let subtopologies = group.topology.and_then(|it| it.subtopologies).into_iter().flatten();
        let topology: Vec<Subtopology> = subtopologies.map(subtopology).collect();
        let inputs = topology.iter().map(|it| (&*it.id, &*it.inputs)).collect_by_insert();
        let description = GroupDescription {
            members: group.members.into_iter().map(|it| member(it, &inputs)).collect(),
            topology,
            id: group.group_id.clone(),
            group_type: STREAMS.to_owned(),
            protocol_type: STREAMS.to_owned(),
            state: group.group_state,
            assignor: group.assignor_name.unwrap_or_default(),
            coordinator: -1,
            epochs: Some(GroupEpochs { group: group.group_epoch, assignment: group.assignment_epoch }),
        };
        (group.group_id, check(group.error_code, group.error_message).map(|()| description))
    });
    described.collect()
}

fn parse_warmups(response: StreamsGroupDescribeResponse) -> Parsed<String, BTreeMap<String, Vec<String>>> {
    let of_member =
        |it: wire::Member| (it.member_id, Vec::from_iter(task_names(&it.assignment.warmup_tasks)));
    let described = response.groups.into_iter().map(|group| {
        let warmups = group.members.into_iter().map(of_member).collect_by_insert();
        (group.group_id, check(group.error_code, group.error_message).map(|()| warmups))
    });
    described.collect()
}

fn subtopology(it: wire::Subtopology) -> Subtopology {
    let names = |topics: Vec<wire::TopicInfo>| topics.into_iter().map(|topic| topic.name);
    Subtopology {
        id: it.subtopology_id,
        inputs: it.source_topics.into_iter().chain(names(it.repartition_source_topics)).collect(),
        repartition_sinks: it.repartition_sink_topics,
        changelogs: names(it.state_changelog_topics).collect(),
    }
}

fn member(member: wire::Member, inputs: &BTreeMap<&str, &[String]>) -> GroupMember {
    let mut assignment = Vec::new();
    for tasks in &member.assignment.active_tasks {
        for topic in inputs.get(&*tasks.subtopology_id).copied().unwrap_or_default() {
            assignment.extend(tasks.partitions.iter().map(|index| TopicPartition::new(topic, *index)));
        }
    }
    let [tasks, target] = [member.assignment, member.target_assignment].map(|it| StreamsTasks {
        active: task_names(&it.active_tasks).collect(),
        standby: task_names(&it.standby_tasks).chain(task_names(&it.warmup_tasks)).collect(),
    });
    GroupMember {
        assignment,
        consumer: None,
        streams: Some(StreamsMember {
            epoch: member.member_epoch,
            process: member.process_id,
            tasks,
            target,
        }),
        member_id: member.member_id,
        instance_id: member.instance_id,
        client_id: member.client_id,
        host: member.client_host,
    }
}

fn task_names(tasks: &[wire::TaskIds]) -> impl Iterator<Item = String> {
    tasks
        .iter()
        .flat_map(|it| it.partitions.iter().map(|partition| format!("{}_{partition}", it.subtopology_id)))
}

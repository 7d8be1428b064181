//! The topology of the streams group, and StreamsGroupHeartbeat.
//!
//! A subtopology has the name of its first source topic, so an active task is the partition for which its
//! member commits. A standby task has the prefix [`STANDBY`].
//!
//! ```text
//! growing ─┬─▶ joined, copartitioned with fixed (with a store)
//!          └─▶ sized (with a store) ─▶ derived
//! ```

use super::super::{Client, Session, call};
use super::heartbeats::{Heartbeat, REBALANCE_TIMEOUT_MS, Response, by_topic};
use super::{Group, Member};
use protocol::messages::streams_group_heartbeat::{
    CopartitionGroup, StreamsGroupHeartbeatRequest, Subtopology, TaskIds, TopicInfo, Topology,
};
use sim_checkers::checkers::membership::{Partition, Partitions};
use std::collections::BTreeSet;

const STANDBY: &str = "standby of ";
const JOINED: &str = "streams-joined-repartition";
const SIZED: &str = "streams-sized-repartition";
const DERIVED: &str = "streams-derived-repartition";
const JOINED_STORE: &str = "streams-joined-changelog";
const SIZED_STORE: &str = "streams-sized-changelog";
/// The only partition count that the topology specifies.
const SIZED_PARTITIONS: i32 = 3;

fn topology(brokers: usize) -> Topology {
    let [growing, fixed, _] = Group::Streams.topics();
    let replication_factor = brokers.min(3) as i16;
    let internal = |name: &str, partitions| {
        vec![TopicInfo { name: name.into(), partitions, replication_factor, topic_configs: Vec::new() }]
    };
    let named = |id: &str| Subtopology { subtopology_id: id.into(), ..Subtopology::default() };
    let copartitioned =
        CopartitionGroup { source_topics: vec![0], repartition_source_topics: vec![0], ..Default::default() };
    let subtopologies = vec![
        Subtopology { repartition_source_topics: internal(DERIVED, 0), ..named(DERIVED) },
        Subtopology {
            source_topics: vec![fixed.clone()],
            repartition_source_topics: internal(JOINED, 0),
            state_changelog_topics: internal(JOINED_STORE, 0),
            copartition_groups: vec![copartitioned],
            ..named(&fixed)
        },
        Subtopology {
            source_topics: vec![growing.clone()],
            repartition_sink_topics: vec![JOINED.into(), SIZED.into()],
            ..named(&growing)
        },
        Subtopology {
            repartition_source_topics: internal(SIZED, SIZED_PARTITIONS),
            state_changelog_topics: internal(SIZED_STORE, 0),
            repartition_sink_topics: vec![DERIVED.into()],
            ..named(SIZED)
        },
    ];
    Topology { epoch: 0, subtopologies }
}

/// The topics whose partitions are the tasks.
pub(super) fn task_topics() -> Vec<String> {
    topology(1).subtopologies.into_iter().map(|it| it.subtopology_id).collect()
}

pub(super) fn is_standby((name, _): &Partition) -> bool {
    name.starts_with(STANDBY)
}

pub(super) fn standby_of((name, index): &Partition) -> Partition {
    (format!("{STANDBY}{name}"), *index)
}

/// What no other member may have while a member of `process` has these tasks: each active task, and each
/// task in either role in that process.
pub(super) fn exclusive(tasks: &Partitions, process: &str) -> Partitions {
    let in_process =
        |(name, index): &Partition| (format!("{} in {process}", name.trim_start_matches(STANDBY)), *index);
    tasks.iter().filter(|task| !is_standby(task)).cloned().chain(tasks.iter().map(in_process)).collect()
}

/// Describes an internal topic with a wrong partition count, or a task with wrong standbys. `all` has the
/// partitions of the group's topics.
pub(super) fn defect(members: &[Member], all: &Partitions, standby_replicas: usize) -> Option<String> {
    let [_, fixed, _] = Group::Streams.topics();
    let count = |topic: &str| all.iter().filter(|(name, _)| name == topic).count() as i32;
    let joined = [JOINED, JOINED_STORE].map(|topic| (topic, count(&fixed)));
    let mut expected =
        [SIZED, SIZED_STORE, DERIVED].map(|topic| (topic, SIZED_PARTITIONS)).into_iter().chain(joined);
    if let Some((topic, expected)) = expected.find(|(topic, expected)| count(topic) != *expected) {
        return Some(format!("{topic} has {} partitions instead of {expected}", count(topic)));
    }
    let processes = BTreeSet::from_iter(members.iter().map(|member| &member.subscription.process)).len();
    all.iter().find_map(|task| {
        let expected =
            if task.0 == fixed || task.0 == SIZED { standby_replicas.min(processes - 1) } else { 0 };
        let found = members.iter().filter(|member| member.owned.contains(&standby_of(task))).count();
        (found != expected).then(|| format!("{task:?} has {found} standbys instead of {expected}"))
    })
}

impl Heartbeat<'_> {
    pub(super) async fn send_streams(&self, client: &Client, session: &mut Session) -> Option<Response> {
        let tasks = |are_standby: bool| {
            let topics = by_topic(self.owned?)
                .into_iter()
                .filter(|(name, _)| name.starts_with(STANDBY) == are_standby);
            let ids = topics.map(|(name, partitions)| TaskIds {
                subtopology_id: name.trim_start_matches(STANDBY).into(),
                partitions,
            });
            Some(ids.collect())
        };
        let request = StreamsGroupHeartbeatRequest {
            group_id: Group::Streams.id().into(),
            member_id: self.member.into(),
            member_epoch: self.epoch,
            rebalance_timeout_ms: self.subscription.map_or(-1, |_| REBALANCE_TIMEOUT_MS as i32),
            topology: (self.epoch == 0).then(|| topology(client.brokers())),
            active_tasks: tasks(false),
            standby_tasks: tasks(true),
            warmup_tasks: self.owned.map(|_| Vec::new()),
            rack_id: self.rack(client),
            process_id: self.subscription.map(|it| it.process.clone()),
            ..Default::default()
        };
        let response = call(client, session, 0, &request).await?;
        let each =
            |it: TaskIds| it.partitions.into_iter().map(move |index| (it.subtopology_id.clone(), index));
        let standbys =
            response.standby_tasks.into_iter().flatten().flat_map(each).map(|task| standby_of(&task));
        let assigned =
            response.active_tasks.map(|active| active.into_iter().flat_map(each).chain(standbys).collect());
        Some(Response { error_code: response.error_code, epoch: response.member_epoch, assigned })
    }
}

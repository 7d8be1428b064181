//! The topology of the streams group, and StreamsGroupHeartbeat.
//!
//! A subtopology has the name of its first source topic, so an active task is the partition for which its
//! member commits. A standby task has the prefix [`STANDBY`], and a warm-up task [`WARMUP`].
//!
//! ```text
//! growing ─┬─▶ joined, copartitioned with fixed (with a store)
//!          └─▶ sized (with a store) ─▶ derived
//! ```

use super::super::{Client, Session, call};
use super::heartbeats::{Heartbeat, REBALANCE_TIMEOUT_MS, Response, by_topic};
use super::warmups::Restorer;
use super::{Group, Member};
use protocol::messages::streams_group_heartbeat::{
    CopartitionGroup, KeyValue, StreamsGroupHeartbeatRequest, Subtopology, TaskIds, TopicInfo, Topology,
};
use sim_checkers::checkers::membership::{Observed, Partition, Partitions};
use std::collections::BTreeSet;

const STANDBY: &str = "standby of ";
pub(super) const WARMUP: &str = "warm-up of ";
/// The only client tag of the members.
const ZONE: &str = "zone";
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

/// Splits the name of a task into the prefix of its role and its subtopology.
fn split_role(name: &str) -> (&str, &str) {
    name.split_at([STANDBY, WARMUP].into_iter().find(|it| name.starts_with(it)).map_or(0, str::len))
}

/// Whether this is a standby or warm-up task.
pub(super) fn is_replica((name, _): &Partition) -> bool {
    !split_role(name).0.is_empty()
}

fn standby_of((name, index): &Partition) -> Partition {
    (format!("{STANDBY}{name}"), *index)
}

fn is_stateful(subtopology: &str) -> bool {
    subtopology == SIZED || subtopology == Group::Streams.topics()[1]
}

/// Two of the three processes share a zone.
fn zone_of(process: &str) -> &'static str {
    if process.ends_with('0') { "east" } else { "west" }
}

/// Whether the coordinator must spread the copies of a task over the zones.
pub(super) fn has_zones(client: &Client) -> bool {
    let name = "group.streams.rack.aware.assignment.tags";
    client.recorder().conditions(|run| run.configs.get(name).is_some_and(|tags| tags.contains(ZONE)))
}

/// What no other member may have while a member of `process` has these tasks: each active task, and each
/// task in any role in that process.
pub(super) fn exclusive(tasks: &Partitions, process: &str) -> Partitions {
    let in_process = |(name, index): &Partition| (format!("{} in {process}", split_role(name).1), *index);
    tasks.iter().filter(|task| !is_replica(task)).cloned().chain(tasks.iter().map(in_process)).collect()
}

/// The warm-up tasks of an assignment, and the tasks that it has in two roles.
pub(super) fn observe_roles(client: &Client, member: &str, assigned: &Partitions) -> Vec<Observed> {
    let (mut seen, mut observed) = (BTreeSet::new(), Vec::new());
    for task @ (name, index) in assigned {
        let (role, subtopology) = split_role(name);
        if !seen.insert((subtopology, index)) {
            observed.push(Observed::Invalid(format!("got {task:?} and the same task in another role")));
        }
        if role == WARMUP {
            let reports_offsets = Restorer::of(client, member) != Restorer::Older;
            observed.push(Observed::Warmup {
                task: task.clone(),
                is_stateful: is_stateful(subtopology),
                reports_offsets,
            });
        }
    }
    observed
}

/// Describes an internal topic with a wrong partition count, a warm-up task, or a task with wrong standbys.
/// `all` has the partitions of the group's topics.
pub(super) fn defect(
    members: &[Member],
    all: &Partitions,
    standby_replicas: usize,
    has_zones: bool,
) -> Option<String> {
    let [_, fixed, _] = Group::Streams.topics();
    let count = |topic: &str| all.iter().filter(|(name, _)| name == topic).count() as i32;
    let joined = [JOINED, JOINED_STORE].map(|topic| (topic, count(&fixed)));
    let mut expected =
        [SIZED, SIZED_STORE, DERIVED].map(|topic| (topic, SIZED_PARTITIONS)).into_iter().chain(joined);
    if let Some((topic, expected)) = expected.find(|(topic, expected)| count(topic) != *expected) {
        return Some(format!("{topic} has {} partitions instead of {expected}", count(topic)));
    }
    if let Some(task) = members.iter().flat_map(|member| &member.owned).find(|it| it.0.starts_with(WARMUP)) {
        return Some(format!("{task:?} does not end"));
    }
    let zone = |member: &Member| zone_of(&member.subscription.process);
    let zones = BTreeSet::from_iter(members.iter().map(zone));
    let processes = BTreeSet::from_iter(members.iter().map(|member| &member.subscription.process)).len();
    all.iter().find_map(|task| {
        let expected = if is_stateful(&task.0) { standby_replicas.min(processes - 1) } else { 0 };
        let found = members.iter().filter(|member| member.owned.contains(&standby_of(task))).count();
        let holders =
            members.iter().filter(|it| it.owned.contains(task) || it.owned.contains(&standby_of(task)));
        if has_zones && found > 0 && BTreeSet::from_iter(holders.map(zone)) != zones {
            return Some(format!("{task:?} has no copy in one of the zones {zones:?}"));
        }
        (found != expected).then(|| format!("{task:?} has {found} standbys instead of {expected}"))
    })
}

/// Whether the coordinator waits for a revocation. A copy of a task changes its role without one.
pub(super) fn must_release(Member { owned, assigned, .. }: &Member) -> bool {
    let task = |it: &Partition| (split_role(&it.0).1.to_owned(), it.1);
    owned.difference(assigned).any(|old| !is_replica(old) || !assigned.iter().any(|it| task(it) == task(old)))
}

impl Heartbeat<'_> {
    pub(super) async fn send_streams(&self, client: &Client, session: &mut Session) -> Option<Response> {
        let tasks = |role: &str| {
            let topics = by_topic(self.owned?).into_iter().filter(|(name, _)| split_role(name).0 == role);
            let ids = topics
                .map(|(name, partitions)| TaskIds { subtopology_id: split_role(name).1.into(), partitions });
            Some(ids.collect())
        };
        let (task_offsets, task_end_offsets) =
            self.warmups.offsets(Restorer::of(client, self.member)).unzip();
        let tags = |process: &str| vec![KeyValue { key: ZONE.into(), value: zone_of(process).into() }];
        let request = StreamsGroupHeartbeatRequest {
            group_id: Group::Streams.id().into(),
            member_id: self.member.into(),
            member_epoch: self.epoch,
            rebalance_timeout_ms: self.subscription.map_or(-1, |_| REBALANCE_TIMEOUT_MS as i32),
            topology: (self.epoch == 0).then(|| topology(client.brokers())),
            active_tasks: tasks(""),
            standby_tasks: tasks(STANDBY),
            warmup_tasks: tasks(WARMUP),
            task_offsets,
            task_end_offsets,
            client_tags: self.subscription.filter(|_| has_zones(client)).map(|it| tags(&it.process)),
            rack_id: self.rack(client),
            process_id: self.subscription.map(|it| it.process.clone()),
            ..Default::default()
        };
        let response = call(client, session, 0, &request).await?;
        let mut assigned = None::<Partitions>;
        for (role, list) in
            [("", response.active_tasks), (STANDBY, response.standby_tasks), (WARMUP, response.warmup_tasks)]
        {
            let each = |it: TaskIds| {
                it.partitions.into_iter().map(move |index| (format!("{role}{}", it.subtopology_id), index))
            };
            if let Some(list) = list {
                assigned.get_or_insert_default().extend(list.into_iter().flat_map(each));
            }
        }
        Some(Response { error_code: response.error_code, epoch: response.member_epoch, assigned })
    }
}

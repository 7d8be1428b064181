//! Test fixture: topologies and requests for the streams group `g`.

use super::*;
use crate::kind::GroupKind;
pub(super) use crate::log_fixture::Fixture;
use crate::{GroupError, GroupRequest, GroupResponse, Groups};
use model::time::Duration;
use records::streams_group::{StreamsGroupTopologyValue, Subtopology, TopicInfo};
use std::collections::BTreeMap;

/// A coordinator whose cluster has the topics of [`join`].
pub(super) fn coordinator(standbys: usize) -> Fixture {
    let mut fixture = Fixture::with_state(|groups, _| {
        let Some(group) = group(groups) else { return String::new() };
        let members = group.members.iter().map(|(id, it)| (id, &it.metadata, &it.target, &it.current));
        format!(
            "{:?}",
            (&group.metadata, group.assignment_epoch, &group.topology, members.collect::<Vec<_>>())
        )
    });
    fixture.cluster.set_topic("log", 4);
    fixture.cluster.set_config("g", "streams.num.standby.replicas", &standbys.to_string());
    fixture
}

pub(super) fn group(groups: &Groups) -> Option<&StreamsGroup> {
    let GroupKind::Streams(group) = &groups.by_id.get("g")?.kind else { return None };
    Some(group)
}

pub(super) fn described(fixture: &Fixture) -> GroupDescription {
    group(&fixture.groups).unwrap().describe()
}

pub(super) fn send(fixture: &mut Fixture, request: Heartbeat) -> Result<HeartbeatReply, GroupError> {
    let records = fixture.log.len();
    let response = fixture.call(GroupRequest::Streams(StreamsRequest::Heartbeat(Box::new(request))));
    let GroupResponse::Streams(StreamsResponse::Heartbeat(result)) = response else { panic!("{response:?}") };
    assert!(result.is_ok() || fixture.log.len() == records, "a rejected heartbeat writes nothing");
    result.map_err(|rejection| rejection.error)
}

/// A subtopology from words: `source`, `<repartition_source[:count]`, `>repartition_sink` and `#changelog`.
pub(super) fn subtopology(id: usize, words: &str) -> Subtopology {
    let mut it = Subtopology { subtopology_id: id.to_string(), ..Subtopology::default() };
    for word in words.split_whitespace() {
        let (name, count) = word[1..].split_once(':').unwrap_or((&word[1..], "0"));
        let topic =
            TopicInfo { name: name.into(), partitions: count.parse().unwrap(), ..TopicInfo::default() };
        match &word[..1] {
            "<" => it.repartition_source_topics.push(topic),
            ">" => it.repartition_sink_topics.push(topic.name),
            "#" => it.state_changelog_topics.push(topic),
            _ => it.source_topics.push(word.into()),
        }
    }
    it
}

/// Subtopologies, separated by commas.
pub(super) fn topology(text: &str) -> StreamsGroupTopologyValue {
    let subtopologies = text.split(',').enumerate().map(|(id, words)| subtopology(id, words)).collect();
    StreamsGroupTopologyValue { epoch: 0, subtopologies }
}

pub(super) fn tasks(active: &[i32], standby: &[i32]) -> Tasks {
    tasks_of(Role::Active, "0", active).chain(tasks_of(Role::Standby, "0", standby)).collect()
}

pub(super) fn beat(member: &str, epoch: i32) -> Heartbeat {
    Heartbeat { group: "g".into(), member: member.into(), epoch, ..Heartbeat::default() }
}

pub(super) fn owning(member: &str, epoch: i32, owned: Tasks) -> Heartbeat {
    Heartbeat { owned: Some(owned), ..beat(member, epoch) }
}

/// A join with four stateful tasks. The member's first letter names its process.
pub(super) fn join(member: &str) -> Heartbeat {
    Heartbeat {
        rebalance_timeout_ms: Some(10_000),
        topology: Some(topology("t #log")),
        process: Some(member[..1].into()),
        ..owning(member, 0, Tasks::new())
    }
}

/// Adds the partition, offset and end offset of some tasks, as Kafka Streams 4.4 does.
pub(super) fn reporting(request: Heartbeat, offsets: &[(i32, i64, i64)]) -> Heartbeat {
    let task = |partition| TaskId { subtopology: "0".into(), partition };
    Heartbeat {
        task_offsets: Some(offsets.iter().map(|it| (task(it.0), it.1)).collect()),
        task_end_offsets: Some(offsets.iter().map(|it| (task(it.0), it.2)).collect()),
        ..request
    }
}

/// Members that apply each assignment at once.
pub(super) struct Application {
    pub(super) fixture: Fixture,
    /// The epoch and the tasks of each member.
    pub(super) members: BTreeMap<String, (i32, Tasks)>,
    /// The settings in the last response to each member.
    pub(super) settings: BTreeMap<String, super::MemberSettings>,
}

impl Application {
    pub(super) fn new(standbys: usize) -> Application {
        Application { fixture: coordinator(standbys), members: BTreeMap::new(), settings: BTreeMap::new() }
    }

    pub(super) fn start(&mut self, join: Heartbeat) {
        self.members.insert(join.member.clone(), Default::default());
        self.exchange(join);
    }

    pub(super) fn stop(&mut self, leave: Heartbeat) {
        self.members.remove(&leave.member);
        send(&mut self.fixture, leave).unwrap();
    }

    pub(super) fn poll(&mut self, id: &str) {
        self.exchange(beat(id, 0));
    }

    pub(super) fn report(&mut self, id: &str, offsets: &[(i32, i64, i64)]) {
        self.exchange(reporting(beat(id, 0), offsets));
    }

    /// Lets each member send a heartbeat per second. Returns their tasks, each with the initial of its role.
    pub(super) fn run(&mut self, seconds: usize) -> String {
        for _ in 0..seconds {
            self.members.clone().keys().for_each(|id| self.poll(id));
            self.fixture.advance(Duration::from_secs(1));
        }
        let name =
            |(role, task): &(Role, TaskId)| format!("{}{}", ["A", "S", "W"][*role as usize], task.partition);
        let members = self
            .members
            .iter()
            .map(|(id, it)| format!("{id}: {}", Vec::from_iter(it.1.iter().map(name)).join(" ")));
        Vec::from_iter(members).join(", ")
    }

    /// Sends a request with the member's epoch and tasks.
    fn exchange(&mut self, request: Heartbeat) {
        let id = request.member.clone();
        let (epoch, tasks) = self.members.get_mut(&request.member).unwrap();
        let reply =
            send(&mut self.fixture, Heartbeat { epoch: *epoch, owned: Some(tasks.clone()), ..request })
                .unwrap();
        self.settings.extend(reply.settings.map(|settings| (id, *settings)));
        *epoch = reply.epoch;
        if let Some(assignment) = reply.assignment {
            *tasks = assignment;
        }
    }
}

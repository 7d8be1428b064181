//! Each departure from a sound cluster gives its own finding, and no other.

use super::*;
use crate::admin::{LogDirDescription, PartitionDescription, TopicDescription};
use crate::status::BrokerStatus;
use inspection::{ListenerFacts, NodeFacts};
use model::CollectByInsert;

fn sound() -> Examination {
    let partition = PartitionDescription {
        leader: Some(1),
        replicas: vec![1, 2, 3],
        in_sync: vec![1, 2, 3],
        index: 0,
        leader_epoch: 0,
    };
    let topic = TopicDescription {
        name: "t".into(),
        id: model::TopicId(model::Uuid::ZERO),
        internal: false,
        partitions: vec![partition],
    };
    let listener = ListenerFacts {
        listener: "L".into(),
        is_loopback: false,
        authenticates: true,
        expires_ms: Some(1 << 40),
    };
    let node = |id| NodeFacts {
        id,
        descriptors: Some((100, 1 << 20)),
        listeners: vec![listener.clone()],
        has_authorizer: true,
        file_systems: vec![("/d".into(), "xfs".into())],
        ..NodeFacts::default()
    };
    let broker = |id| BrokerDescription {
        id,
        endpoint: format!("h{id}:1").parse().ok(),
        rack: Some(format!("r{id}")),
        is_fenced: false,
    };
    let configs =
        TOPIC_CONFIGS.into_iter().zip(["1", "2", "false"]).map(|(key, value)| (key.into(), value.into()));
    Examination {
        status: ClusterStatus {
            cluster_id: None,
            controller: Some(1),
            behind: Vec::new(),
            voters: 3,
            brokers: (1..=3).map(|id| BrokerStatus { id, endpoint: None, bytes: Some(0) }).collect(),
            topics: vec![topic],
            min_in_sync: BTreeMap::new(),
            groups: Vec::new(),
            directories: BTreeMap::new(),
            moving_partitions: 0,
        },
        storage: StorageStatus::default(),
        brokers: (1..=3).map(broker).collect(),
        nodes: Ok(Nodes { nodes: (1..=3).map(node).collect(), silent: Vec::new() }),
        topic_configs: BTreeMap::from([("t".into(), configs.collect_by_insert())]),
        broker_configs: BTreeMap::new(),
    }
}

fn node(seen: &mut Examination) -> &mut NodeFacts {
    &mut seen.nodes.as_mut().unwrap().nodes[1]
}

fn set(seen: &mut Examination, key: &str, value: &str) {
    seen.topic_configs.get_mut("t").unwrap().insert(key.into(), value.into());
}

#[test]
fn each_problem_is_found_alone() {
    assert_eq!(sound().findings(), []);
    type Case = (&'static str, &'static str, fn(&mut Examination));
    let cases: [Case; 16] = [
        ("health", "offline", |it| it.status.behind.push(2)),
        ("quorum", "1 of 3 voters", |it| it.status.voters = 1),
        ("replicas", "fewer than three replicas: t", |it| {
            it.status.topics[0].partitions[0].replicas.truncate(2)
        }),
        ("replicas", "rejects writes", |it| set(it, "min.insync.replicas", "3")),
        ("durability", "one replica", |it| set(it, "min.insync.replicas", "1")),
        ("durability", "an election", |it| set(it, "unclean.leader.election.enable", "true")),
        ("racks", "no rack: 2", |it| it.brokers[1].rack = None),
        ("racks", "fewer racks", |it| {
            it.brokers.push(BrokerDescription { id: 4, endpoint: None, ..it.brokers[2].clone() });
            it.brokers[2].rack = Some("r1".into());
        }),
        ("security", "no login on: L on node 2", |it| node(it).listeners[0].authenticates = false),
        ("security", "not encrypted", |it| node(it).listeners[0].expires_ms = None),
        ("security", "super user on nodes: 2", |it| node(it).is_anonymous_super_user = true),
        ("certificates", "node 2 (2 days left)", |it| node(it).listeners[0].expires_ms = Some(200_000_000)),
        ("disks", "/d on node 2 (nfs)", |it| node(it).file_systems[0].1 = "nfs".into()),
        ("disks", "(85 %)", |it| {
            let disk = LogDirDescription {
                total_bytes: Some(100 << 30),
                usable_bytes: Some(15 << 30),
                ..Default::default()
            };
            it.storage.directories.insert(1, Ok(vec![disk]));
        }),
        ("files", "node 2 (100 of 1024 open)", |it| node(it).descriptors = Some((100, 1_024))),
        ("clocks", "4.0 s ahead of node 2's", |it| node(it).clock_offset_ms = -4_000),
    ];
    for (check, text, change) in cases {
        let mut seen = sound();
        change(&mut seen);
        let found = seen.findings();
        let is_right =
            |it: &Finding| (it.check, it.severity) == (check, Severity::Problem) && it.finding.contains(text);
        assert!(found.len() == 1 && is_right(&found[0]), "{text}: {found:?}");
    }
}

#[test]
fn check_that_lacks_a_node_has_not_passed() {
    let mut seen = sound();
    seen.nodes.as_mut().unwrap().silent.push(4);
    assert_eq!(
        passed_checks(&seen.findings()),
        ["health", "quorum", "replicas", "durability", "racks", "settings"]
    );
}

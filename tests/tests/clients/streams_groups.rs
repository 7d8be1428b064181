//! Tests streams groups with Kafka Streams, `kafka-streams-groups` and `tidemark groups`, and across a change
//! from Apache Kafka to Tidemark and back.

use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;
use tidemark_tests::Software::{Kafka, Tidemark};
use tidemark_tests::{Broker, MixedCluster, binary, kafka_tools, root, run, run_interactive};

const SETTINGS: [&str; 5] = [
    "offsets.topic.num.partitions=1",
    "offsets.topic.replication.factor=1",
    "group.streams.min.heartbeat.interval.ms=200",
    "group.streams.heartbeat.interval.ms=200",
    "group.streams.initial.rebalance.delay.ms=0",
];

/// The long session timeout keeps the warm-up of a paused instance from timing out.
const WARMUP_SETTINGS: [&str; 5] = [
    "group.streams.max.session.timeout.ms=600000",
    "group.streams.session.timeout.ms=600000",
    "group.streams.min.task.offset.interval.ms=200",
    "group.streams.task.offset.interval.ms=200",
    "group.streams.assignment.interval.ms=0",
];

fn application(name: &str, scratch: &Path, arguments: &[&str]) -> Option<Command> {
    let mut java = kafka_tools()?;
    java.arg(format!("-Djava.io.tmpdir={}", scratch.display()));
    java.arg(root().join("tests/clients").join(name)).args(arguments);
    Some(java)
}

#[test]
fn serial_application_runs_with_standbys_and_is_described() {
    let _lock = crate::serial::lock();
    let broker = Broker::start(&SETTINGS);
    let address = broker.address();
    let Some(mut java) = application("StreamsGroups.java", broker.scratch(), &[&address, "1"]) else {
        return;
    };
    let passed = run_interactive(&mut java, "pause", || {
        let mut tool = kafka_tools().expect("the application uses the tools");
        tool.arg("org.apache.kafka.tools.streams.StreamsGroupCommand");
        tool.args(["--bootstrap-server", &address, "--describe", "--members", "--group", "counter"]);
        let described = run(&mut tool, b"").expect("kafka-streams-groups").text();
        assert!(described.contains("ACTIVE") && described.contains("STANDBY"), "{described}");

        let mut command = Command::new(binary());
        command.args(["groups", "describe", "counter", "-b", &address]);
        let text = run(&mut command, b"").expect("groups describe").text();
        assert!(text.contains("Stable, streams, 2 members") && text.contains("1_3"), "{text}");
        let text = run(command.args(["--output", "json"]), b"").expect("groups describe").text();
        let group: Value = serde_json::from_str(&text).expect("JSON");
        assert_eq!(group["subtopologies"][1]["changelog_topics"], json!(["counter-counts-changelog"]));
        let member = &group["members"][0];
        let lists = [&member["tasks"]["active"], &member["tasks"]["standby"], &member["assignment"]];
        assert_eq!(lists.map(|list| list.as_array().map(Vec::len)), [Some(4), Some(2), Some(4)], "{member}");
    });
    assert!(passed, "StreamsGroups.java failed");
}

#[test]
fn serial_application_warms_up_across_a_restart_and_has_standbys_in_another_zone() {
    let _lock = crate::serial::lock();
    let mut broker = Broker::start(&[SETTINGS, WARMUP_SETTINGS].concat());
    let address = broker.address();
    let Some(mut java) = application("StreamsWarmups.java", broker.scratch(), &[&address]) else { return };
    let passed = run_interactive(&mut java, "pause", || {
        let mut command = Command::new(binary());
        command.args(["groups", "describe", "counter", "-b", &address]);
        let text = run(&mut command, b"").expect("groups describe").text();
        assert!(text.contains("WARM-UP") && text.contains(" 0_2\n"), "{text}");
        let text = run(command.args(["--output", "json"]), b"").expect("groups describe").text();
        let group: Value = serde_json::from_str(&text).expect("JSON");
        let warms_up =
            |it: &Value| it["warmup_tasks"] == json!(["0_2"]) && it["tasks"]["standby"] == json!([]);
        assert!(group["members"].as_array().expect("members").iter().any(warms_up), "{group}");
        broker.kill();
        broker.restart();
    });
    assert!(passed, "StreamsWarmups.java failed");
}

#[test]
#[ignore = "starts Apache Kafka: cargo xtask conformance migration"]
fn migration_to_kafka_finishes_a_warmup() {
    let _lock = crate::serial::lock();
    let kafka = Kafka("4.4.0");
    let Some(mut cluster) = MixedCluster::new(1, &[SETTINGS, WARMUP_SETTINGS].concat()) else { return };
    cluster.format(1, kafka, &["--standalone"]);
    cluster.start(&[1], Tidemark);
    let (settings, address) = (cluster.settings_file(1), cluster.bootstrap());
    let Some(mut java) =
        application("StreamsWarmups.java", settings.parent().unwrap(), &[&address, "replaced"])
    else {
        return;
    };
    let passed = run_interactive(&mut java, "pause", || {
        cluster.stop(1);
        cluster.start(&[1], kafka);
    });
    assert!(passed, "StreamsWarmups.java failed");
}

#[test]
#[ignore = "starts Apache Kafka: cargo xtask conformance migration"]
fn migration_keeps_the_members_of_a_streams_group() {
    let _lock = crate::serial::lock();
    // Streams groups are on by default from Kafka 4.2.
    for kafka in ["4.4.0", "4.3.0", "4.2.0"].map(Kafka) {
        let Some(mut cluster) = MixedCluster::new(1, &SETTINGS) else { return };
        cluster.format(1, kafka, &["--standalone"]);
        cluster.start(&[1], kafka);
        let log = cluster.settings_file(1).with_extension("log");
        let Some(mut java) =
            application("StreamsGroups.java", log.parent().unwrap(), &[&cluster.bootstrap(), "2"])
        else {
            return;
        };
        let mut successors = [Tidemark, kafka].into_iter();
        let passed = run_interactive(&mut java, "pause", || {
            cluster.stop(1);
            cluster.start(&[1], successors.next().expect("two replacements"));
        });
        assert!(passed && successors.len() == 0, "StreamsGroups.java failed with {kafka:?}");
        assert!(!std::fs::read_to_string(log).unwrap().contains("cannot be decoded"), "records of {kafka:?}");
    }
}

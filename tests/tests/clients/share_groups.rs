//! Tests share groups with Apache Kafka's Java client and `kafka-share-groups`: through kills of all nodes,
//! and across a change from Apache Kafka to Tidemark and back.

use serde_json::Value;
use std::process::Command;
use tidemark_tests::{Broker, Peer, binary, kafka_tools, root, run, run_interactive};

/// Small internal topics, short heartbeats and short locks.
const SETTINGS: [&str; 6] = [
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=3",
    "group.share.min.heartbeat.interval.ms=200",
    "group.share.heartbeat.interval.ms=200",
    "group.share.min.record.lock.duration.ms=1000",
];

fn java(address: &str, arguments: &[&str]) -> Option<Command> {
    let mut java = kafka_tools()?;
    java.arg(root().join("tests").join("clients").join("ShareGroups.java")).arg(address).args(arguments);
    Some(java)
}

#[test]
fn serial_java_client_acknowledges_renews_and_resets() {
    let _lock = crate::serial::lock();
    let broker =
        Broker::start(&[&SETTINGS[..], &["errors.deadletterqueue.auto.create.topics.enable=true"]].concat());
    let Some(mut checks) = java(&broker.address(), &["checks"]) else { return };
    run(&mut checks, b"").expect("ShareGroups.java");
    let mut tool = kafka_tools().expect("the checks have used the tools");
    tool.arg("org.apache.kafka.tools.consumer.group.ShareGroupCommand");
    tool.args(["--bootstrap-server", &broker.address(), "--describe", "--all-groups"]);
    let described = run(&mut tool, b"").expect("kafka-share-groups").text();
    assert!(described.contains("START-OFFSET") && described.contains("queue-"), "{described}");
    if std::env::var_os("TIDEMARK_PEER").is_none() {
        commands_describe_reset_and_delete(&broker);
    }
}

/// Uses the group with the most records: it has four, and their delivery is complete.
fn commands_describe_reset_and_delete(broker: &Broker) {
    let groups = |line: String| -> Value {
        let mut command = Command::new(binary());
        command.arg("groups").args(line.split(' ')).args(["-b", &broker.address(), "--output", "json"]);
        serde_json::from_str(&run(&mut command, b"").expect(&line).text()).expect("JSON")
    };
    let listed = groups("list --type share".to_owned());
    let ids = listed.as_array().expect("groups").iter().filter_map(|group| group["group"].as_str());
    let position = |id: &str| {
        let partition = &groups(format!("describe {id}"))["partitions"][0];
        (partition["start_offset"].as_i64(), partition["lag"].as_i64())
    };
    let id = ids.max_by_key(|id| position(id)).expect("the checks have left groups");
    assert_eq!(position(id), (Some(4), Some(0)));
    assert_eq!(groups(format!("reset {id} --shift-by -2"))["partitions"][0]["new_offset"], 2);
    groups(format!("reset {id} --to-earliest --execute"));
    assert_eq!(position(id), (Some(0), Some(4)));
    groups(format!("delete-offsets {id} --topic {id}"));
    assert_eq!(position(id), (None, None));
    assert_eq!(groups(format!("delete {id}"))["deleted"][0], id);
}

#[test]
#[ignore = "cargo xtask conformance"]
fn accepted_records_are_not_delivered_again_after_kills() {
    let _lock = crate::serial::lock();
    let settings = [&SETTINGS[..], &["share.coordinator.state.topic.prune.interval.ms=500"]].concat();
    let Some(mut nodes) = Broker::start_cluster(3, &settings) else { return };
    let addresses: Vec<String> = nodes.iter().map(Broker::address).collect();
    let Some(mut java) = java(&addresses.join(","), &["restarts", "2"]) else { return };
    let mut victims = [0..1, 0..3].into_iter();
    let passed = run_interactive(&mut java, "restart", || {
        let victims = &mut nodes[victims.next().expect("two restarts")];
        victims.iter_mut().for_each(Broker::kill);
        // A node serves only with a quorum, so they start together.
        std::thread::scope(|scope| victims.iter_mut().for_each(|node| drop(scope.spawn(|| node.restart()))));
    });
    assert!(passed && victims.len() == 0, "ShareGroups.java failed");
}

fn take_over_in_both_directions() -> Option<()> {
    let one_replica =
        ["share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1"];
    let mut kafka = Some(Peer::start_configured(&[], &[&SETTINGS[..], &one_replica].concat())?);
    let mut tidemark = None;
    let mut java = java(&kafka.as_ref()?.address(), &["restarts", "2"])?;
    let passed = run_interactive(&mut java, "restart", || match (kafka.take(), tidemark.take()) {
        (Some(peer), _) => tidemark = Some(peer.replace_with_tidemark(true)),
        (None, broker) => kafka = broker.and_then(Peer::replace_tidemark),
    });
    assert!(passed && kafka.is_some(), "ShareGroups.java failed");
    Some(())
}

#[test]
#[ignore = "cargo xtask conformance"]
fn share_groups_pass_from_kafka_to_tidemark_and_back() {
    let _lock = crate::serial::lock();
    let _ = take_over_in_both_directions();
}

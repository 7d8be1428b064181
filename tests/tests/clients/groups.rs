//! Tests consumer groups with stock clients and kafka-consumer-groups, across restarts of one node. Failover
//! tests are in `conformance.rs`.

use std::process::Command;
use tidemark_tests::{Broker, kafka_tools, kcat, python, root, run, script};

/// Produces 10 lines to partition 0 of a topic, then consumes and commits them as a group.
fn read_by_a_group(address: &str, topic: &str, group: &str) -> Option<()> {
    let lines: String = (0..10).map(|n| format!("{n}\n")).collect();
    let produce = ["-P", "-t", topic, "-p", "0"];
    run(&mut kcat(address, &produce)?, lines.as_bytes()).expect("producing");
    assert_eq!(read(address, topic, group, "10"), lines);
    Some(())
}

/// Consumes `count` records as a member of the group.
fn read(address: &str, topic: &str, group: &str, count: &str) -> String {
    let arguments = ["-G", group, "-c", count, "-q", "-X", "auto.offset.reset=earliest", topic];
    run(&mut kcat(address, &arguments).expect("checked earlier"), b"").expect("reading as a group").text()
}

#[test]
fn librdkafka_and_kafka_python_read_as_groups() {
    let Some(python) = python() else { return };
    let broker = Broker::start(&[]);
    script(&python, "group_checks.py", &[&broker.address()]).expect("group_checks.py");
}

/// Makes members of the consumer protocol notice changes quickly.
const SHORT_HEARTBEATS: &[&str] = &[
    "group.consumer.heartbeat.interval.ms=100",
    "group.consumer.min.heartbeat.interval.ms=100",
    "group.consumer.assignment.interval.ms=0",
];

#[test]
fn librdkafka_uses_the_consumer_protocol() {
    let Some(python) = python() else { return };
    let broker = Broker::start(SHORT_HEARTBEATS);
    script(&python, "consumer_protocol_checks.py", &[&broker.address()])
        .expect("consumer_protocol_checks.py");
}

#[test]
fn serial_java_consumers_of_both_protocols_share_a_group() {
    let _lock = crate::serial::lock();
    let Some(mut java) = kafka_tools() else { return };
    let broker = Broker::start(SHORT_HEARTBEATS);
    java.arg(root().join("tests").join("clients").join("ConsumerProtocol.java")).arg(broker.address());
    let output = run(&mut java, b"").expect("ConsumerProtocol.java").text();
    assert!(output.contains("uniform"), "kafka-consumer-groups shows the assignor: {output}");
}

#[test]
fn group_resumes_after_restart_and_kill() {
    let Some(mut broker) = Broker::start_own(&[]) else { return };
    if read_by_a_group(&broker.address(), "kept", "readers").is_none() {
        return;
    }
    for (round, kill) in [true, false].into_iter().enumerate() {
        if kill {
            broker.kill()
        } else {
            broker.stop()
        }
        broker.restart();
        let produce = ["-P", "-t", "kept", "-p", "0"];
        let line = format!("after {round}\n");
        run(&mut kcat(&broker.address(), &produce).expect("checked earlier"), line.as_bytes())
            .expect("producing");
        assert_eq!(read(&broker.address(), "kept", "readers", "1"), line);
    }
}

#[test]
fn serial_kafka_consumer_groups_lists_describes_resets_and_deletes() {
    let _lock = crate::serial::lock();
    if kafka_tools().is_none() {
        return;
    }
    let broker = Broker::start(&[]);
    let tool = |arguments: &[&str]| {
        let mut java: Command = kafka_tools().expect("checked earlier");
        java.arg("org.apache.kafka.tools.consumer.group.ConsumerGroupCommand").args(arguments);
        run(java.args(["--bootstrap-server", &broker.address()]), b"")
    };
    let stamp = std::process::id();
    let (topic, group) = (format!("told-{stamp}"), format!("group-{stamp}"));
    if read_by_a_group(&broker.address(), &topic, &group).is_none() {
        return;
    }
    let listed = tool(&["--list"]).expect("listing").text();
    assert!(listed.lines().any(|line| line.trim() == group), "{listed}");
    let columns = |text: &str| -> Vec<Vec<String>> {
        let topic_rows = text.lines().filter(|line| line.contains(&topic));
        topic_rows.map(|line| line.split_whitespace().map(str::to_owned).collect()).collect()
    };
    let described = tool(&["--describe", "--group", &group]).expect("describing").text();
    // Group, topic, partition, committed offset, log end offset, lag.
    assert_eq!(columns(&described)[0][..6], [&group, &topic, "0", "10", "10", "0"], "{described}");
    let state = tool(&["--describe", "--group", &group, "--state"]).expect("describing").text();
    assert!(state.contains("Empty"), "{state}");

    let reset = ["--reset-offsets", "--group", &group, "--topic", &topic, "--to-offset", "3", "--execute"];
    let reset = tool(&reset).expect("resetting").text();
    assert!(columns(&reset)[0].ends_with(&["3".to_owned()]), "{reset}");
    assert_eq!(read(&broker.address(), &topic, &group, "7"), "3\n4\n5\n6\n7\n8\n9\n");
    let delete_offsets = ["--delete-offsets", "--group", &group, "--topic", &topic];
    tool(&delete_offsets).expect("deleting offsets");
    let deleted = tool(&["--delete", "--group", &group]).text();
    assert!(deleted.contains("successful") || deleted.contains("does not exist"), "{deleted}");
    assert!(!tool(&["--list"]).expect("listing").text().contains(&group));
}

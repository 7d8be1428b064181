//! Moves clusters of Apache Kafka to Tidemark and back. `cargo xtask conformance
//! migration` runs these tests.

use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;
use tidemark_tests::Software::{Kafka, Tidemark};
use tidemark_tests::{
    MixedCluster, files, kafka_tools, python, root, run_interactive, script_command, wait_until,
};

const RELEASES: [&str; 5] = ["4.0.0", "4.1.0", "4.2.0", "4.3.0", "4.4.0"];

const SECURED: &[&str] = &[
    "listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms=SCRAM-SHA-256",
    "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256",
    "listener.name.client.scram-sha-256.sasl.jaas.config=\
     org.apache.kafka.common.security.scram.ScramLoginModule required username=\"admin\" password=\"secret\";",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:admin;User:ANONYMOUS",
    "default.replication.factor=3",
    "min.insync.replicas=2",
    "num.partitions=6",
];

const ADMIN: &str = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=\
    org.apache.kafka.common.security.scram.ScramLoginModule required username=\"admin\" password=\"secret\";";

#[test]
#[ignore = "starts Apache Kafka: cargo xtask conformance migration"]
fn migration_of_a_standalone_directory_works_for_each_release() {
    let _lock = crate::serial::lock();
    let settings = [
        "offsets.topic.replication.factor=1",
        "group.initial.rebalance.delay.ms=0",
        "metadata.log.max.record.bytes.between.snapshots=200",
    ];
    for release in RELEASES {
        let Some(mut cluster) = MixedCluster::new(1, &settings) else { return };
        cluster.format(1, Kafka(release), &["--standalone"]);
        // Tidemark runs both on a directory that was only formatted, and after Kafka.
        for (turn, software) in [Tidemark, Kafka(release), Tidemark, Kafka(release)].into_iter().enumerate() {
            println!("{software:?} on a directory of {release}");
            cluster.start(&[1], software);
            cluster.client(&["produce", "tide"], &format!("{turn}\n")).expect("produce");
            let read = cluster.client(&["consume", "tide", "--group", "g", "--from-beginning", "-e"], "");
            assert_eq!(read.expect("consume").text(), format!("{turn}\n"), "{software:?} after {release}");
            cluster.stop(1);
        }
        assert!(files(&cluster.data(1).join("__cluster_metadata-0"), ".checkpoint").len() > 1, "no snapshot");
    }
}

#[test]
#[ignore = "starts Apache Kafka: cargo xtask conformance migration"]
fn migration_rebuilds_the_segment_list_after_kafka_has_compacted_the_log() {
    let _lock = crate::serial::lock();
    for release in [RELEASES[0], RELEASES[4]] {
        let Some(mut cluster) = MixedCluster::new(1, &["log.cleaner.backoff.ms=200"]) else { return };
        let run = |cluster: &MixedCluster, command: &str, input: &str| {
            cluster.client(&Vec::from_iter(command.split(' ')), input).expect(command).text().to_string()
        };
        let dir = cluster.data(1).join("tide-0");
        let list = dir.join("segment-list.deleted");
        cluster.format(1, Kafka(release), &["--standalone"]);
        cluster.start(&[1], Tidemark);
        run(&cluster, "topics create tide -p 1 -c segment.ms=1", "");
        for value in 0..5 {
            run(&cluster, "produce tide -K :", &format!("key:{value}\n"));
        }
        wait_until("the segment list", || list.exists());
        cluster.stop(1);

        cluster.start(&[1], Kafka(release));
        run(&cluster, "configs set --topic tide cleanup.policy=compact", "");
        wait_until("Kafka's compaction", || files(&dir, ".log").len() == 2);
        cluster.stop(1);
        assert!(!list.exists(), "Kafka {release} has kept the list");

        cluster.start(&[1], Tidemark);
        wait_until("a new segment list", || list.exists());
        assert_eq!(run(&cluster, "consume tide --from-beginning -e", ""), "3\n4\n");
        run(&cluster, "status", "");
    }
}

#[test]
#[ignore = "starts Apache Kafka: cargo xtask conformance migration"]
fn migration_keeps_the_members_and_positions_of_each_kind_of_group() {
    let _lock = crate::serial::lock();
    let settings = [
        "offsets.topic.replication.factor=1",
        "share.coordinator.state.topic.replication.factor=1",
        "share.coordinator.state.topic.min.isr=1",
    ];
    for release in RELEASES.into_iter().rev() {
        let (Some(mut cluster), Some(mut java)) = (MixedCluster::new(1, &settings), kafka_tools()) else {
            return;
        };
        cluster.format(1, Kafka(release), &["--standalone"]);
        cluster.start(&[1], Kafka(release));
        java.arg(root().join("tests/clients/GroupTakeOver.java")).args([&cluster.bootstrap(), "consumer"]);
        // Share groups are on by default from Kafka 4.2.
        java.args((release >= "4.2").then_some("share"));
        let mut successors = [Tidemark, Kafka(release)].into_iter();
        let passed = run_interactive(&mut java, "replace", || {
            cluster.stop(1);
            cluster.start(&[1], successors.next().expect("two replacements"));
        });
        assert!(passed && successors.len() == 0, "GroupTakeOver.java failed with Kafka {release}");
        let log = std::fs::read_to_string(cluster.settings_file(1).with_extension("log")).unwrap();
        assert!(!log.contains("cannot be decoded"), "Tidemark skipped records of Kafka {release}");
    }
}

#[test]
#[ignore = "starts Apache Kafka: cargo xtask conformance migration"]
fn migration_node_by_node_under_load_loses_and_duplicates_nothing() {
    let _lock = crate::serial::lock();
    let kafka = Kafka(RELEASES[4]);
    let (Some(mut cluster), Some(python)) = (MixedCluster::new(3, SECURED), python()) else { return };
    let users = ["SCRAM-SHA-256=[name=admin,password=secret]", "SCRAM-SHA-256=[name=app,password=its]"];
    let voters = cluster.initial_controllers();
    for id in 1..=3 {
        cluster.format(id, kafka, &["--initial-controllers", &voters, "-S", users[0], "-S", users[1]]);
    }
    cluster.start(&[1, 2, 3], kafka);
    let file = cluster.settings_file(1).with_file_name("admin.properties");
    std::fs::write(&file, ADMIN).unwrap();
    let admin = |cluster: &MixedCluster, command: &str| {
        let words: Vec<&str> =
            command.split(' ').chain(["--command-config", file.to_str().unwrap()]).collect();
        cluster.client(&words, "")
    };
    wait_until("three brokers", || admin(&cluster, "status").success);
    for topic in ["input", "output"] {
        admin(&cluster, &format!("topics create {topic}")).expect("creating a topic");
    }
    admin(&cluster, "acls add app --operation all --topic * --group * --transactional-id *")
        .expect("adding ACLs");

    let mut load = script_command(&python, "migration_load.py");
    load.args([&cluster.bootstrap(), "app", "its"]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut load = load.spawn().unwrap();
    let (mut requests, mut replies) =
        (load.stdin.take().unwrap(), BufReader::new(load.stdout.take().unwrap()).lines());
    let mut wait_for_progress = |state: String| {
        writeln!(requests).unwrap();
        println!("{state}: {} records copied", replies.next().expect("the load has failed").unwrap());
    };
    wait_for_progress(format!("all nodes run {kafka:?}"));
    for software in [Tidemark, kafka] {
        for id in 1..=3 {
            cluster.stop(id);
            cluster.start(&[id], software);
            wait_until("all replicas in sync", || admin(&cluster, "status").success);
            admin(&cluster, "cluster elect-leaders").expect("electing the preferred leaders");
            wait_for_progress(format!("node {id} runs {software:?}"));
        }
    }
    drop(requests);
    replies.for_each(|line| println!("{}", line.unwrap()));
    assert!(load.wait().unwrap().success());
}

//! Tests the status output for healthy and unhealthy clusters.

use super::*;
use client::admin::{ReplicaLog, TopicDescription};
use model::{TopicId, Uuid};
use std::collections::BTreeMap;

fn cluster(in_sync: &[i32], partitions: i32) -> ClusterStatus {
    let partition = |index| PartitionDescription {
        index,
        leader: in_sync.first().copied(),
        leader_epoch: 0,
        replicas: vec![1, 2],
        in_sync: in_sync.to_vec(),
    };
    let broker = |id: i32| BrokerStatus {
        id,
        endpoint: in_sync.contains(&id).then(|| format!("host{id}:9092").parse().unwrap()),
        bytes: Some(1_234_567),
    };
    let topic = TopicDescription {
        name: "tide".to_owned(),
        id: TopicId(Uuid::ZERO),
        internal: false,
        partitions: (0..partitions).map(partition).collect(),
    };
    let group = |name: &str, lag| GroupStatus {
        name: name.to_owned(),
        state: "Stable".to_owned(),
        members: 2,
        lag: TotalLag::Exact(lag),
    };
    ClusterStatus {
        cluster_id: Some("id".to_owned()),
        controller: Some(1),
        behind: Vec::new(),
        voters: 3,
        brokers: vec![broker(1), broker(2)],
        topics: vec![topic],
        min_in_sync: BTreeMap::new(),
        groups: vec![group("a", 3), group("b", 500)],
        directories: BTreeMap::new(),
        moving_partitions: 0,
    }
}

/// The text for a cluster with healthy storage.
fn render(status: &ClusterStatus) -> String {
    super::render(status, &StorageStatus::default())
}

#[test]
fn unknown_lag_is_not_shown_as_zero() {
    let cases = [
        (7, TotalLag::AtLeast(7), ">=7", false),
        (0, TotalLag::AtLeast(0), "unknown", false),
        (0, TotalLag::Unknown, "unknown", false),
        (0, TotalLag::NoOffsets, "-", false),
        (0, TotalLag::Exact(0), "0", true),
    ];
    for (lag, total, text, is_known) in cases {
        let mut status = cluster(&[1, 2], 1);
        status.groups = vec![GroupStatus { lag: total, ..status.groups.remove(0) }];
        let storage = StorageStatus::default();
        assert_eq!(super::render(&status, &storage).split_whitespace().last(), Some(text));
        let group = &to_json(&status, &storage)["groups"][0];
        assert_eq!((&group["lag"], &group["lag_known"]), (&json!(lag), &json!(is_known)));
    }
}

#[test]
fn healthy_partitions_are_counted() {
    let output = render(&cluster(&[1, 2], 1));
    assert!(output.contains("cluster id, active controller 1\n"), "{output}");
    assert!(output.contains("host2:9092"), "{output}");
    assert!(output.contains("1.2 MB\n"), "{output}");
    assert!(output.contains("1 topic, 1 partition: all replicas are in sync\n"), "{output}");
    assert!(
        output.find("b   ").unwrap() < output.find("a   ").unwrap(),
        "the group with the most lag comes first: {output}"
    );
}

#[test]
fn only_voter_of_several_brokers_is_named_and_healthy() {
    let mut status = ClusterStatus { voters: 1, ..cluster(&[1, 2], 1) };
    assert!(render(&status).contains("active controller 1\nit is the only voter") && status.is_healthy());
    status.brokers.pop();
    assert!(!render(&status).contains("voter") && !render(&cluster(&[1, 2], 1)).contains("voter"));
}

#[test]
fn moving_partitions_are_counted_and_healthy() {
    let status = |moving_partitions| ClusterStatus { moving_partitions, ..cluster(&[1, 2], 3) };
    let output = |moving| render(&status(moving));
    assert!(output(1).contains("all replicas are in sync\n1 partition is moving: "), "{}", output(1));
    assert!(output(2).contains("2 partitions are moving: ") && !output(0).contains("moving"));
    let json = to_json(&status(2), &StorageStatus::default());
    assert_eq!((&json["healthy"], &json["moving_partitions"]), (&json!(true), &json!(2)));
}

#[test]
fn unhealthy_partitions_are_listed_up_to_the_limit() {
    let output = render(&cluster(&[1], 12));
    assert!(output.contains("away"), "{output}");
    assert!(
        output.contains("12 offline or under-replicated:\n  tide-0: leader 1, not in sync: 2\n"),
        "{output}"
    );
    assert!(output.contains("  and 2 more\n"), "{output}");
    assert!(render(&cluster(&[], 1)).contains("tide-0: no leader\n"));
    assert!(output.lines().count() <= 40, "{output}");
}

#[test]
fn partitions_below_min_isr_are_marked_and_listed_first() {
    let mut status = cluster(&[1, 2], 12);
    status.min_in_sync.insert("tide".to_owned(), 2);
    let partitions = &mut status.topics[0].partitions;
    partitions.iter_mut().for_each(|at| at.replicas.push(3));
    partitions[11].in_sync.pop();
    let output = render(&status);
    let marked = "  tide-11: leader 1, not in sync: 2, 3; below min.insync.replicas: rejects acks=all\n";
    let first = format!("under-replicated:\n{marked}  tide-0: leader 1, not in sync: 3\n");
    assert!(output.contains(&first), "{output}");
    status.topics[0].partitions[5].leader = None;
    let output = render(&status);
    assert!(output.contains("under-replicated:\n  tide-5: no leader\n  tide-11: "), "{output}");
}

/// A rolling upgrade waits for this line, or for the exit code, after each node.
#[test]
fn all_in_sync_is_reported_only_with_a_healthy_quorum() {
    let all_in_sync = "all replicas are in sync";
    let healthy = cluster(&[1, 2], 1);
    assert!(render(&healthy).contains(all_in_sync) && healthy.is_healthy());
    let without = ClusterStatus { controller: None, ..healthy.clone() };
    let output = render(&without);
    assert!(
        output.starts_with("cluster id, no active controller: ") && !output.contains(all_in_sync),
        "{output}"
    );
    let behind = ClusterStatus { behind: vec![3], ..healthy.clone() };
    let output = render(&behind);
    assert!(output.contains("offline or lagging: 3\n") && !output.contains(all_in_sync), "{output}");
    let mut unresponsive = healthy;
    unresponsive.brokers[1].bytes = None;
    for unhealthy in [without, behind, unresponsive, cluster(&[1], 1), cluster(&[], 1)] {
        assert!(!unhealthy.is_healthy(), "{unhealthy:?}");
    }
}

#[test]
fn full_disk_is_named_also_if_its_broker_is_fenced() {
    let disk = |usable_bytes| {
        Ok(vec![LogDirDescription { total_bytes: Some(100_000), usable_bytes, ..Default::default() }])
    };
    let directories = BTreeMap::from([(1, disk(Some(5_000))), (2, disk(Some(0)))]);
    let mut storage = StorageStatus { directories, ..StorageStatus::default() };
    let status = cluster(&[1], 0);
    let output = super::render(&status, &storage);
    let lines =
        "broker 1: disk almost full: 5.0 KB left for records\nbroker 2: disk full: records are rejected\n";
    assert!(output.contains(lines) && output.contains("fenced"), "{output}");
    let json = to_json(&status, &storage);
    assert_eq!([&json["brokers"][0]["disk"], &json["brokers"][1]["disk"]], ["low", "full"]);
    assert_eq!(json["healthy"], false);
    storage.directories.remove(&2);
    assert!(storage.is_healthy(), "an almost full disk is only a warning");
}

#[test]
fn partition_whose_log_is_not_open_is_unhealthy() {
    let not_open = BTreeMap::from([(TopicPartition::new("tide", 1), vec![1])]);
    let storage = StorageStatus { not_open, ..StorageStatus::default() };
    let status = cluster(&[1, 2], 2);
    let output = super::render(&status, &storage);
    assert!(
        output.contains("1 offline or under-replicated:\n  tide-1: leader 1, not open on: 1\n"),
        "{output}"
    );
    let json = to_json(&status, &storage);
    assert_eq!(
        (&json["healthy"], &json["unhealthy_partitions"][0]["not_open"]),
        (&json!(false), &json!([1]))
    );
}

#[test]
fn closed_log_without_a_leader_gets_the_next_steps() {
    let not_open = BTreeMap::from([(TopicPartition::new("tide", 1), vec![1])]);
    let storage = StorageStatus { not_open, ..StorageStatus::default() };
    let mut status = cluster(&[1, 2], 2);
    assert!(!super::render(&status, &storage).contains("salvage"));
    status.topics[0].partitions[1].leader = None;
    let output = super::render(&status, &storage);
    assert!(output.contains("tide-1: no leader, not open on: 1\n") && output.contains("salvage"), "{output}");
}

#[test]
fn sizes_use_decimal_units() {
    let output: Vec<String> = [0, 999, 1_000, 1_500_000, u64::MAX].into_iter().map(format_size).collect();
    assert_eq!(output, ["0 B", "999 B", "1.0 KB", "1.5 MB", "18446.7 PB"]);
}

#[test]
fn election_is_advised_only_once_all_replicas_run() {
    let mut status = cluster(&[1, 2], 1);
    status.topics[0].partitions[0].leader = None;
    let mut storage = StorageStatus::default();
    for broker in &status.topics[0].partitions[0].replicas {
        assert!(!super::render(&status, &storage).contains("--unclean"));
        storage.directories.insert(*broker, Ok(Vec::new()));
    }
    assert!(super::render(&status, &storage).contains("--unclean"));
}

#[test]
fn offline_directory_is_a_problem_with_its_own_next_step() {
    let directory = |path: &str, is_offline| LogDirDescription {
        path: path.to_owned(),
        is_offline,
        ..Default::default()
    };
    let directories = BTreeMap::from([(1, Ok(vec![directory("/a", false), directory("/b", true)]))]);
    let mut storage = StorageStatus { directories, ..StorageStatus::default() };
    assert!(!storage.is_healthy(), "also if it had no replicas");
    storage.not_open.insert(TopicPartition::new("tide", 0), vec![1]);
    let mut status = cluster(&[1, 2], 1);
    status.topics[0].partitions[0].leader = None;
    let output = super::render(&status, &storage);
    assert!(output.contains("broker 1: log directory /b is offline\n"), "{output}");
    assert!(output.contains("--ignore-formatted") && !output.contains("--unclean"), "{output}");
    assert_eq!(to_json(&status, &storage)["brokers"][0]["log_dirs"][1]["offline"], true);
}

#[test]
fn each_of_several_directories_has_its_state_and_its_moves() {
    let log = |bytes| vec![ReplicaLog { partition: TopicPartition::new("tide", 0), bytes, offset_lag: 0 }];
    let directory = |path: &str, usable| LogDirDescription {
        path: path.to_owned(),
        total_bytes: Some(100_000),
        usable_bytes: Some(usable),
        ..Default::default()
    };
    let source = LogDirDescription { replicas: log(900), is_cordoned: true, ..directory("/a", 0) };
    let target = LogDirDescription { future_replicas: log(300), ..directory("/b", 50_000) };
    let storage = StorageStatus { directories: [(1, Ok(vec![source, target]))].into(), ..Default::default() };
    let output = super::render(&cluster(&[1, 2], 1), &storage);
    for expected in [
        "1       1         900 B   0 B      100.0 KB  /a    disk full, cordoned\n",
        "1       0         300 B   50.0 KB  100.0 KB  /b    ok\n",
        "broker 1: /a: disk full: records are rejected\n",
        "broker 1: tide-0 is moving from /a to /b: 300 B of 900 B copied\n",
    ] {
        assert!(output.contains(expected), "{expected}{output}");
    }
}

#[test]
fn failing_object_store_is_a_problem_with_its_cause() {
    let store_failures = [(1, "cannot open the object store: \x1b[2J".to_owned())].into();
    let storage = StorageStatus { store_failures, ..StorageStatus::default() };
    let status = cluster(&[1, 2], 1);
    let output = super::render(&status, &storage);
    assert!(output.contains("broker 1: tiered storage fails: cannot open the object store: "), "{output}");
    assert!(!output.contains('\x1b') && !storage.is_healthy(), "{output}");
    let error = &to_json(&status, &storage)["brokers"][0]["remote_storage_error"];
    assert_eq!(*error, storage.store_failures[&1]);
}

#[test]
fn registry_that_cannot_use_its_topic_is_a_problem() {
    let storage = StorageStatus { registry_failure: Some("why".to_owned()), ..StorageStatus::default() };
    let status = cluster(&[1, 2], 1);
    assert!(super::render(&status, &storage).contains("the schema registry is unavailable: why\n"));
    let document = to_json(&status, &storage);
    assert_eq!((&document["schema_registry_error"], &document["healthy"]), (&json!("why"), &json!(false)));
}

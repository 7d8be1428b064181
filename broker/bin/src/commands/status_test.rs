//! Tests the status output for healthy and unhealthy clusters.

use super::*;
use client::admin::TopicDescription;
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
    let group =
        |name: &str, lag| GroupStatus { name: name.to_owned(), state: "Stable".to_owned(), members: 2, lag };
    ClusterStatus {
        cluster_id: Some("id".to_owned()),
        controller: Some(1),
        behind: Vec::new(),
        brokers: vec![broker(1), broker(2)],
        topics: vec![topic],
        min_in_sync: BTreeMap::new(),
        groups: vec![group("a", 3), group("b", 500)],
    }
}

#[test]
fn what_is_well_is_counted() {
    let output = render(&cluster(&[1, 2], 1));
    assert!(output.contains("cluster id, active controller 1\n"), "{output}");
    assert!(output.contains("host2:9092"), "{output}");
    assert!(output.contains("1.2 MB\n"), "{output}");
    assert!(output.contains("1 topic, 1 partition: all replicas are in sync\n"), "{output}");
    assert!(
        output.find("b   ").unwrap() < output.find("a   ").unwrap(),
        "who has most to read comes first: {output}"
    );
}

#[test]
fn what_is_not_is_named_as_far_as_there_is_room() {
    let output = render(&cluster(&[1], 12));
    assert!(output.contains("away"), "{output}");
    assert!(output.contains("12 of which lack something:\n  tide-0: led by 1, not in sync: 2\n"), "{output}");
    assert!(output.contains("  and 2 more\n"), "{output}");
    assert!(render(&cluster(&[], 1)).contains("tide-0: nobody leads\n"));
    assert!(output.lines().count() <= 40, "{output}");
}

#[test]
fn partitions_that_refuse_what_is_to_be_safe_are_marked_and_come_first() {
    let mut status = cluster(&[1, 2], 12);
    status.min_in_sync.insert("tide".to_owned(), 2);
    let partitions = &mut status.topics[0].partitions;
    partitions.iter_mut().for_each(|at| at.replicas.push(3));
    partitions[11].in_sync.pop();
    let output = render(&status);
    let marked = "  tide-11: led by 1, not in sync: 2, 3; below min.insync.replicas: refuses acks=all\n";
    let first = format!("lack something:\n{marked}  tide-0: led by 1, not in sync: 3\n");
    assert!(output.contains(&first), "{output}");
    status.topics[0].partitions[5].leader = None;
    let output = render(&status);
    assert!(output.contains("lack something:\n  tide-5: nobody leads\n  tide-11: "), "{output}");
}

/// A rolling upgrade waits for this line, or for the exit code, after each node.
#[test]
fn all_is_in_sync_only_while_somebody_would_notice_otherwise() {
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
    assert!(output.contains("away or behind: 3\n") && !output.contains(all_in_sync), "{output}");
    let mut unresponsive = healthy;
    unresponsive.brokers[1].bytes = None;
    for unhealthy in [without, behind, unresponsive, cluster(&[1], 1), cluster(&[], 1)] {
        assert!(!unhealthy.is_healthy(), "{unhealthy:?}");
    }
}

#[test]
fn sizes_are_for_people() {
    let output: Vec<String> = [0, 999, 1_000, 1_500_000, u64::MAX].into_iter().map(format_size).collect();
    assert_eq!(output, ["0 B", "999 B", "1.0 KB", "1.5 MB", "18446.7 PB"]);
}

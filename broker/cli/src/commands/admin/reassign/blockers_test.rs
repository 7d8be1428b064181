//! Tests the lines that name what blocks reassignments.

use super::*;
use client::admin::TopicPartition;

#[test]
fn partitions_with_one_cause_share_a_line() {
    let moves = [0, 1, 2, 3, 4].map(|index| Reassignment {
        partition: TopicPartition::new("t", index),
        replicas: vec![2, 1],
        adding: vec![2],
        removing: vec![1],
    });
    let throttle = Blocker::Throttle { broker: 1, rate: 5_000, produced: 9_000 };
    let [offline, no_leader] = [Blocker::Offline(2), Blocker::NoLeader(vec![1])].map(Some);
    let blockers = [None, offline.clone(), Some(throttle), offline, no_leader];
    assert_eq!(
        Vec::from_iter(lines(&moves, &blockers).into_values()),
        [
            "t-1 and 1 other partition are blocked: broker 2 is offline or fenced",
            "t-4 is blocked: no leader to copy from, broker 1 is offline or fenced",
            "t-2 is blocked: the throttle of broker 1 is 5.0 KB/s, and producers add 9.0 KB/s to its copies",
        ]
    );
}

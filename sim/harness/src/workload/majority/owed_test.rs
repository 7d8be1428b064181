//! Tests which partitions must be available while broker 3 is faulty.

use super::*;
use protocol::messages::describe_topic_partitions::DescribeTopicPartitionsResponseTopic as Topic;

fn partition(leader_id: i32, isr: &[i32], elr: &[i32]) -> Partition {
    Partition {
        leader_id,
        replica_nodes: vec![1, 2, 3],
        isr_nodes: isr.to_vec(),
        eligible_leader_replicas: Some(elr.to_vec()),
        ..Default::default()
    }
}

/// What the first of the partitions owes.
fn first_owes(scope: Scope, wiped: &[i32], partitions: &[Partition]) -> Owed {
    let topics =
        Topics { all: vec![Topic { partitions: partitions.to_vec(), ..Default::default() }], complete: true };
    let (healthy, only_kills, limit) = (vec![1, 2], false, Default::default());
    let demands = Demands { scope, healthy, only_kills, limit, default_min_insync: 1, session_timeout_ms: 1 };
    owed(&partitions[0], &topics, &demands, wiped)
}

#[test]
fn healthy_leader_owes_a_full_isr_and_then_writes() {
    assert!(matches!(first_owes(Scope::Down, &[], &[partition(1, &[1], &[])]), Owed::Change(_)));
    assert_eq!(first_owes(Scope::Down, &[], &[partition(1, &[1, 2], &[])]), Owed::Writes(1));
}

#[test]
fn election_is_owed_only_to_a_healthy_candidate_with_its_disk() {
    for waiting in [partition(3, &[3, 2], &[]), partition(-1, &[], &[2, 3])] {
        let waiting = [waiting];
        assert!(matches!(first_owes(Scope::CutOff, &[], &waiting), Owed::Change(_)));
        assert_eq!(first_owes(Scope::CutOff, &[2], &waiting), Owed::Nothing);
    }
    assert_eq!(first_owes(Scope::CutOff, &[], &[partition(-1, &[], &[3])]), Owed::Nothing);
}

#[test]
fn leader_with_failed_disk_may_stay_if_another_partition_depends_on_it() {
    let shared = || partition(3, &[1, 2, 3], &[]);
    assert_eq!(first_owes(Scope::DiskFailure, &[], &[shared()]), Owed::Writes(3));
    for dependent in [partition(3, &[3], &[]), partition(-1, &[], &[3])] {
        assert_eq!(first_owes(Scope::DiskFailure, &[], &[shared(), dependent]), Owed::Nothing);
    }
}

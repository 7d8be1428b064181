//! Tests of voter changes in a cluster of five nodes.

use super::cluster::{Cluster, key};
use super::voter_changes::{NODES, voter};
use model::BrokerId;
use model::time::Duration;
use raft::ReplicaKey;
use raft::VoterChange::{Add, Remove, Store};
use raft::VoterChangeError::{Duplicate, Lagging, Last, NotFound, NotLeader, Pending, Static};

const SETTLE: Duration = Duration::from_secs(6);

fn started(voters: usize, starts_static: bool) -> (Cluster, usize) {
    let mut cluster = Cluster::dynamic(voters, starts_static, raft::Timeouts::DEFAULT).unwrap();
    cluster.run_for(SETTLE).unwrap();
    let leader = cluster.leader().unwrap();
    (cluster, leader)
}

#[test]
fn all_voters_can_be_replaced() {
    let (mut cluster, _) = started(1, false);
    for change in [Add(voter(1)), Add(voter(2)), Remove(key(0)), Add(voter(3)), Remove(key(1))] {
        cluster.change_voters(cluster.leader().unwrap(), change).unwrap().unwrap();
        cluster.run_for(SETTLE).unwrap();
    }
    assert!((0..NODES).all(|node| cluster.voters_of(node) == [2, 3]));
    cluster.crash(0, 0).unwrap();
    cluster.crash(1, 0).unwrap();
    let before = cluster.committed.len();
    cluster.propose(cluster.leader().unwrap(), 1).unwrap();
    cluster.run_for(SETTLE).unwrap();
    assert_eq!(cluster.committed.len(), before + 1);
}

#[test]
fn invalid_changes_are_rejected() {
    let (mut cluster, leader) = started(1, false);
    cluster.crash(4, 0).unwrap();
    cluster.run_for(SETTLE).unwrap();
    let other_disk = ReplicaKey { directory: key(1).directory, ..key(0) };
    assert_eq!(cluster.change_voters(1, Add(voter(2))).unwrap(), Err(NotLeader));
    assert_eq!(cluster.change_voters(leader, Add(voter(0))).unwrap(), Err(Duplicate(BrokerId(0))));
    assert_eq!(cluster.change_voters(leader, Add(voter(4))).unwrap(), Err(Lagging(BrokerId(4))));
    assert_eq!(cluster.change_voters(leader, Remove(other_disk)).unwrap(), Err(NotFound(BrokerId(0))));
    assert_eq!(cluster.change_voters(leader, Remove(key(0))).unwrap(), Err(Last));
    assert_eq!(cluster.change_voters(leader, Add(voter(1))).unwrap(), Ok(()));
    assert_eq!(cluster.change_voters(leader, Add(voter(2))).unwrap(), Err(Pending));
}

#[test]
fn static_voters_are_stored_only_while_all_of_them_run() {
    let (mut cluster, leader) = started(3, true);
    let (all, other) = (|| Store((0..3).map(voter).collect()), (leader + 1) % 3);
    assert_eq!(cluster.change_voters(leader, Add(voter(3))).unwrap(), Err(Static));
    cluster.crash(other, 0).unwrap();
    cluster.run_for(SETTLE).unwrap();
    assert_eq!(cluster.change_voters(leader, all()).unwrap(), Err(Lagging(BrokerId(other as i32))));
    cluster.restart(other).unwrap();
    for change in [all(), Add(voter(3))] {
        cluster.run_for(SETTLE).unwrap();
        cluster.change_voters(leader, change).unwrap().unwrap();
    }
    cluster.run_for(SETTLE).unwrap();
    assert_eq!(cluster.voters_of(4), [0, 1, 2, 3]);
}

#[test]
fn a_truncation_restores_the_previous_voters() {
    let (mut cluster, leader) = started(3, false);
    cluster.isolate(leader);
    cluster.change_voters(leader, Add(voter(3))).unwrap().unwrap();
    cluster.run_for(SETTLE).unwrap();
    assert_eq!(cluster.voters_of(leader), [0, 1, 2, 3]);
    cluster.heal().unwrap();
    assert_eq!(cluster.voters_of(leader), [0, 1, 2]);
}

/// The other voter needs the vote of the removed one, whose log is longer.
#[test]
fn a_voter_completes_its_own_uncommitted_removal() {
    let (mut cluster, leader) = started(2, false);
    cluster.isolate(leader);
    cluster.change_voters(leader, Remove(key(leader))).unwrap().unwrap();
    cluster.sync(leader).unwrap();
    cluster.crash(leader, 100).unwrap();
    cluster.heal().unwrap();
    cluster.run_for(SETTLE).unwrap();
    assert_eq!((cluster.leader(), cluster.voters_of(leader)), (Some(1 - leader), vec![1 - leader]));
}

//! Tests of voter changes in a cluster of five nodes.

use super::VoterChange::{Add, Remove, Store};
use super::VoterChangeError::{Duplicate, Lagging, Last, NotFound, NotLeader, Pending, Static};
use crate::ReplicaKey;
use crate::cluster::{Cluster, key};
use crate::dynamic_cluster::{NODES, voter};
use model::BrokerId;
use model::time::Duration;

const SETTLE: Duration = Duration::from_secs(6);

fn started(voters: usize, starts_static: bool) -> (Cluster, usize) {
    let mut cluster = Cluster::dynamic(voters, starts_static);
    cluster.run_for(SETTLE);
    let leader = cluster.leader().unwrap();
    (cluster, leader)
}

fn isolate(cluster: &mut Cluster, node: usize) {
    cluster.partitioned.extend((0..NODES).flat_map(|other| [(node, other), (other, node)]));
}

#[test]
fn all_voters_can_be_replaced() {
    let (mut cluster, _) = started(1, false);
    for change in [Add(voter(1)), Add(voter(2)), Remove(key(0)), Add(voter(3)), Remove(key(1))] {
        cluster.change_voters(cluster.leader().unwrap(), change).unwrap();
        cluster.run_for(SETTLE);
    }
    assert!((0..NODES).all(|node| cluster.voters_of(node) == [2, 3]));
    cluster.crash(0, 0);
    cluster.crash(1, 0);
    let before = cluster.committed.len();
    cluster.propose(cluster.leader().unwrap(), 1);
    cluster.run_for(SETTLE);
    assert_eq!(cluster.committed.len(), before + 1);
}

#[test]
fn invalid_changes_are_rejected() {
    let (mut cluster, leader) = started(1, false);
    cluster.crash(4, 0);
    cluster.run_for(SETTLE);
    let other_disk = ReplicaKey { directory: key(1).directory, ..key(0) };
    assert_eq!(cluster.change_voters(1, Add(voter(2))), Err(NotLeader));
    assert_eq!(cluster.change_voters(leader, Add(voter(0))), Err(Duplicate(BrokerId(0))));
    assert_eq!(cluster.change_voters(leader, Add(voter(4))), Err(Lagging(BrokerId(4))));
    assert_eq!(cluster.change_voters(leader, Remove(other_disk)), Err(NotFound(BrokerId(0))));
    assert_eq!(cluster.change_voters(leader, Remove(key(0))), Err(Last));
    assert_eq!(cluster.change_voters(leader, Add(voter(1))), Ok(()));
    assert_eq!(cluster.change_voters(leader, Add(voter(2))), Err(Pending));
}

#[test]
fn static_voters_are_stored_only_while_all_of_them_run() {
    let (mut cluster, leader) = started(3, true);
    let (all, other) = (|| Store((0..3).map(voter).collect()), (leader + 1) % 3);
    assert_eq!(cluster.change_voters(leader, Add(voter(3))), Err(Static));
    cluster.crash(other, 0);
    cluster.run_for(SETTLE);
    assert_eq!(cluster.change_voters(leader, all()), Err(Lagging(BrokerId(other as i32))));
    cluster.restart(other);
    for change in [all(), Add(voter(3))] {
        cluster.run_for(SETTLE);
        cluster.change_voters(leader, change).unwrap();
    }
    cluster.run_for(SETTLE);
    assert_eq!(cluster.voters_of(4), [0, 1, 2, 3]);
}

#[test]
fn a_truncation_restores_the_previous_voters() {
    let (mut cluster, leader) = started(3, false);
    isolate(&mut cluster, leader);
    cluster.change_voters(leader, Add(voter(3))).unwrap();
    cluster.run_for(SETTLE);
    assert_eq!(cluster.voters_of(leader), [0, 1, 2, 3]);
    cluster.heal();
    assert_eq!(cluster.voters_of(leader), [0, 1, 2]);
}

/// The other voter needs the vote of the removed one, whose log is longer.
#[test]
fn a_voter_completes_its_own_uncommitted_removal() {
    let (mut cluster, leader) = started(2, false);
    isolate(&mut cluster, leader);
    cluster.change_voters(leader, Remove(key(leader))).unwrap();
    cluster.sync(leader);
    cluster.crash(leader, 100);
    cluster.heal();
    cluster.run_for(SETTLE);
    assert_eq!((cluster.leader(), cluster.voters_of(leader)), (Some(1 - leader), vec![1 - leader]));
}

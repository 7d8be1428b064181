//! Builds clusters for tests, and performs the balancer's moves on them.

use crate::*;
use std::collections::BTreeSet;

pub const MIB: u64 = 1 << 20;
pub const PACE: Pace = Pace { per_broker: 2, total: 500 };

/// An online broker with empty disks of these sizes in MiB.
pub fn broker(id: i32, rack: Option<u8>, disks: &[u64]) -> Broker {
    let directory = |(at, mib): (usize, &u64)| {
        let size = DiskSize { total: mib * MIB, usable: mib * MIB };
        Directory::new(format!("/d{at}"), DirectoryState::Open, Some(size))
    };
    let directories = disks.iter().enumerate().map(directory).collect();
    Broker { directories, ..Broker::new(id, rack.map(|rack| format!("rack-{rack}")), Presence::Online) }
}

/// A healthy partition whose replicas are in the first directories of their brokers.
pub fn partition(topic: &str, index: i32, brokers: &[i32], bytes: u64) -> Partition {
    let log = Some(StoredLog { directory: 0, bytes });
    let replicas = brokers.iter().map(|id| Replica { log, ..Replica::new(*id, Role::Stays, true) }).collect();
    let (topic, leader) = (topic.into(), Some(brokers[0]));
    Partition { topic, index, replicas, leader, min_isr: 2, is_excluded: false, has_own_move: false }
}

pub fn cluster(brokers: Vec<Broker>, partitions: Vec<Partition>) -> Cluster {
    let mut cluster = Cluster::new(brokers, partitions, Presence::Lost);
    measure(&mut cluster);
    cluster
}

/// Brokers 0 to `brokers` - 1, and `partitions` partitions with three replicas on the first `used`.
pub fn striped(brokers: i32, used: i32, partitions: i32, bytes: impl Fn(i32) -> u64) -> Cluster {
    let stripe = |at: i32| partition("t", at, &[at % used, (at + 1) % used, (at + 2) % used], bytes(at));
    cluster(
        (0..brokers).map(|id| broker(id, None, &[1 << 20])).collect(),
        (0..partitions).map(stripe).collect(),
    )
}

/// Sets the usable bytes of each disk from its logs.
pub fn measure(cluster: &mut Cluster) {
    let sizes =
        cluster.brokers.iter_mut().flat_map(|it| &mut it.directories).filter_map(|it| it.size.as_mut());
    sizes.for_each(|size| size.usable = size.total);
    for replica in cluster.partitions.iter().flat_map(|partition| &partition.replicas) {
        let at = cluster.brokers.binary_search_by_key(&replica.broker, |broker| broker.id).unwrap();
        for log in replica.log.iter().chain(&replica.future) {
            let size = cluster.brokers[at].directories[log.directory].size.as_mut().unwrap();
            size.usable = size.usable.saturating_sub(log.bytes);
        }
    }
}

pub fn stop(cluster: &mut Cluster, id: i32, presence: Presence) {
    let broker = cluster.broker_mut(id).unwrap();
    (broker.presence, broker.directories) = (presence, Vec::new());
    for partition in &mut cluster.partitions {
        let own = partition.replicas.iter_mut().filter(|replica| replica.broker == id);
        own.for_each(|replica| (replica.is_in_sync, replica.log) = (false, None));
        elect(partition);
    }
}

fn elect(partition: &mut Partition) {
    let in_sync = || partition.replicas.iter().filter(|it| it.is_in_sync).map(|it| it.broker);
    partition.leader = in_sync().find(|id| partition.leader == Some(*id)).or(in_sync().next());
}

pub fn start(cluster: &mut Cluster, planned: &Move) {
    let partition = &mut cluster.partitions[planned.partition];
    let position = |id: i32| partition.replicas.iter().position(|replica| replica.broker == id);
    match planned.action {
        Action::Reassign { to, directory } => {
            assert_eq!(position(to), None, "the target has a replica");
            let (at, log) = (position(planned.from).unwrap(), Some(StoredLog { directory, bytes: 0 }));
            let new = Replica { log, ..Replica::new(to, Role::Adding, false) };
            let old = std::mem::replace(&mut partition.replicas[at], new);
            partition.replicas.push(Replica { role: Role::Removing, ..old });
        }
        Action::ChangeDirectory { directory } => {
            let at = position(planned.from).unwrap();
            partition.replicas[at].future = Some(StoredLog { directory, bytes: 0 });
        }
        Action::Lead { to } => {
            let at = position(to).unwrap();
            assert!(partition.replicas[at].is_in_sync);
            partition.replicas.swap(0, at);
            partition.leader = Some(to);
        }
    }
    partition.has_own_move = partition.is_moving();
}

pub fn complete(partition: &mut Partition) {
    let bytes = partition.bytes();
    partition.replicas.retain(|replica| replica.role != Role::Removing);
    for replica in partition.replicas.iter_mut().filter(|it| it.role == Role::Adding || it.future.is_some()) {
        let log = replica.future.or(replica.log).map(|log| StoredLog { bytes, ..log });
        *replica = Replica { log, ..Replica::new(replica.broker, Role::Stays, true) };
    }
    partition.has_own_move = false;
    elect(partition);
}

pub fn racks_in_sync(cluster: &Cluster, partition: &Partition) -> usize {
    let in_sync = partition.replicas.iter().filter(|it| it.is_in_sync && it.role != Role::Adding);
    let rack =
        |it: &Replica| cluster.broker(it.broker).unwrap().rack.clone().unwrap_or(it.broker.to_string());
    in_sync.map(rack).collect::<BTreeSet<_>>().len()
}

/// Runs the balancer until it has nothing to do, and returns its moves. In each round, about half of the
/// running moves complete. `check` sees the cluster after each round.
pub fn run(cluster: &mut Cluster, goal: &Goal, mut check: impl FnMut(&Cluster)) -> Vec<Move> {
    let (mut goal, mut moves) = (Goal { is_balancing: false, ..goal.clone() }, Vec::new());
    for round in 0..10_000 {
        let next = next_moves(cluster, &plan(cluster, &goal), PACE);
        if next.is_empty() && !cluster.partitions.iter().any(|partition| partition.has_own_move) {
            return moves;
        }
        goal.is_balancing = true;
        next.iter().for_each(|planned| start(cluster, planned));
        moves.extend(next);
        check(cluster);
        let running = cluster.partitions.iter_mut().enumerate().filter(|(_, it)| it.has_own_move);
        running.filter(|(at, _)| (at + round) % 2 == 0).for_each(|(_, partition)| complete(partition));
        measure(cluster);
        check(cluster);
    }
    panic!("the balancer does not converge; its last moves are {:?}", &moves[moves.len() - 6..]);
}

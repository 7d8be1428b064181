//! Cluster scenarios that random steps rarely reach: leader stability, and the speed of a failover.

use super::cluster::{Cluster, Message};
use model::time::Duration;
use model::{Instant, LeaderEpoch};
use raft::{Input, Quorum, RoleName};

/// Runs the cluster for `span`, with instant disks and an instant network.
fn run(cluster: &mut Cluster, span: Duration) {
    let until = cluster.now + span;
    loop {
        cluster.deliver_all().unwrap();
        let next = cluster.next_deadline().filter(|next| *next <= until);
        let Some(next) = next else { break };
        cluster.wait_until(next.max(cluster.now + Duration::from_micros(100))).unwrap();
    }
    cluster.wait_until(until).unwrap();
}

/// A cluster of `voters` voters that has elected a leader, and that leader.
fn cluster_with_leader(voters: usize, seed: u64) -> (Cluster, usize) {
    let mut cluster = Cluster::new(voters, true);
    cluster.rng_state = seed;
    run(&mut cluster, Duration::from_secs(5));
    let leader = cluster.leader().expect("a leader after five seconds");
    (cluster, leader)
}

fn epoch(cluster: &Cluster, at: usize) -> LeaderEpoch {
    cluster.replicas[at].quorum.as_ref().map(Quorum::epoch).expect("the replica is running")
}

#[test]
fn partitioned_voter_rejoins_without_forcing_an_election() {
    for seed in 0..20 {
        for proposes in [false, true] {
            let (mut cluster, leader) = cluster_with_leader(3, seed);
            let before = epoch(&cluster, leader);
            let follower = (leader + 1) % 3;
            cluster.isolate(follower);
            run(&mut cluster, Duration::from_secs(10));
            if proposes {
                cluster.propose(leader, 1).unwrap();
            }
            cluster.partitioned.clear();
            run(&mut cluster, Duration::from_secs(10));
            assert_eq!(cluster.leader(), Some(leader), "seed {seed}");
            assert_eq!(epoch(&cluster, leader), before, "seed {seed}: an election was forced");
        }
    }
}

#[test]
fn restarted_voter_rejoins_without_forcing_an_election() {
    for seed in 0..20 {
        let (mut cluster, leader) = cluster_with_leader(3, seed);
        let before = epoch(&cluster, leader);
        let follower = (leader + 1) % 3;
        cluster.crash(follower, 100).unwrap();
        run(&mut cluster, Duration::from_secs(seed % 7));
        cluster.restart(follower).unwrap();
        run(&mut cluster, Duration::from_secs(5));
        assert_eq!((cluster.leader(), epoch(&cluster, leader)), (Some(leader), before), "seed {seed}");
    }
}

#[test]
fn leader_partitioned_from_the_majority_resigns() {
    for seed in 0..20 {
        let (mut cluster, leader) = cluster_with_leader(5, seed);
        // Partition two voters from the other three and the observer, so that the leader cannot learn of a
        // new epoch.
        let minority = [leader, (leader + 1) % 5];
        for other in (0..6).filter(|other| !minority.contains(other)) {
            cluster.partitioned.extend(minority.iter().flat_map(|one| [(*one, other), (other, *one)]));
        }
        run(&mut cluster, Duration::from_millis(3600));
        assert!(!cluster.leads(leader), "seed {seed}: the leader of a minority did not resign");
    }
}

#[test]
fn leader_that_can_receive_but_not_send_is_replaced() {
    // The leader's messages are lost. It must not keep its followers from electing a new leader.
    for seed in 0..20 {
        let (mut cluster, leader) = cluster_with_leader(3, seed);
        for other in 0..4 {
            cluster.partitioned.insert((leader, other));
        }
        run(&mut cluster, Duration::from_secs(10));
        assert!(cluster.leader().is_some_and(|other| other != leader), "seed {seed}");
    }
}

#[test]
fn crashed_leader_is_replaced_within_400_ms() {
    let mut slowest = Duration::ZERO;
    for seed in 0..100 {
        let (mut cluster, leader) = cluster_with_leader(3, seed);
        let began = cluster.now;
        cluster.crash(leader, 100).unwrap();
        while cluster.leader().is_none() {
            assert!(cluster.now < began + Duration::from_secs(5), "seed {seed}: no leader");
            run(&mut cluster, Duration::from_millis(1));
        }
        slowest = slowest.max(cluster.now.since(began));
    }
    assert!(slowest < Duration::from_millis(400), "the slowest took {slowest:?}");
}

#[test]
fn resigning_leader_is_replaced_within_500_ms() {
    for seed in 0..20 {
        let (mut cluster, leader) = cluster_with_leader(3, seed);
        let began = cluster.now;
        cluster.input(leader, Input::Resign).unwrap();
        while cluster.leader().is_none() {
            assert!(cluster.now < began + Duration::from_millis(500), "seed {seed}: no leader");
            run(&mut cluster, Duration::from_millis(1));
        }
        let role = cluster.replicas[leader].quorum.as_ref().map(Quorum::role);
        assert_ne!(role, Some(RoleName::Leader));
    }
}

#[test]
fn new_cluster_elects_a_leader_within_1500_ms() {
    for seed in 0..100 {
        let mut cluster = Cluster::new(3, seed % 2 == 0);
        cluster.rng_state = seed;
        run(&mut cluster, Duration::from_millis(1500));
        assert!(cluster.leader().is_some(), "seed {seed}: no leader at {:?}", cluster.now);
        assert!(cluster.now > Instant(0));
    }
}

fn end_of(cluster: &Cluster, at: usize) -> usize {
    cluster.running(at).unwrap().log().end().0.0 as usize
}

/// Runs until `done`, one message or deadline at a time.
fn run_until(cluster: &mut Cluster, done: impl Fn(&Cluster) -> bool) {
    let until = cluster.now + Duration::from_secs(30);
    while !done(cluster) {
        assert!(cluster.now < until, "the condition was not reached in 30 s");
        if !cluster.network.is_empty() {
            cluster.deliver(0).unwrap();
        } else {
            for at in 0..cluster.replicas.len() {
                cluster.sync(at).unwrap();
            }
            if cluster.network.is_empty() {
                let next = cluster.next_deadline().expect("a replica has a deadline");
                cluster.wait_until(next.max(cluster.now + Duration::from_micros(100))).unwrap();
            }
        }
    }
}

#[test]
fn longer_log_of_older_epoch_loses_to_shorter_log_of_newer_epoch() {
    for seed in 0..20 {
        let (mut cluster, old) = cluster_with_leader(3, seed);
        cluster.isolate(old);
        cluster.propose(old, 20).unwrap();
        cluster.sync(old).unwrap();
        run_until(&mut cluster, |cluster| cluster.leader().is_some_and(|new| new != old));
        let new = cluster.leader().expect("just seen");
        run(&mut cluster, Duration::from_secs(1));
        // The new leader and the third voter have committed records. Only the third voter survives.
        let other = 3 - old - new;
        assert!(end_of(&cluster, other) < end_of(&cluster, old));
        cluster.crash(new, 100).unwrap();
        cluster.partitioned.clear();
        run(&mut cluster, Duration::from_secs(10));
        assert_eq!(cluster.leader(), Some(other), "seed {seed}");
        cluster.heal().unwrap();
    }
}

/// Figure 8 of the Raft paper: records of an earlier epoch may be overwritten even if a majority has them.
#[test]
fn records_of_an_earlier_epoch_are_not_committed_by_counting_replicas() {
    for seed in 0..20 {
        let (mut cluster, first) = cluster_with_leader(3, seed);
        // Five records that only the first leader has.
        cluster.isolate(first);
        cluster.propose(first, 5).unwrap();
        cluster.sync(first).unwrap();
        cluster.crash(first, 100).unwrap();
        // A second leader, whose first record is not replicated.
        run_until(&mut cluster, |cluster| cluster.leader().is_some_and(|second| second != first));
        let second = cluster.leader().expect("just seen");
        let third = 3 - first - second;
        let before = end_of(&cluster, third);
        cluster.sync(second).unwrap();
        cluster.isolate(second);
        cluster.crash(second, 100).unwrap();
        cluster.network.clear();
        assert_eq!(end_of(&cluster, third), before);
        // The first leader is elected again, and replicates two or three of its old records to the third
        // voter.
        cluster.partitioned.clear();
        cluster.isolate(second);
        cluster.crash(third, 100).unwrap();
        cluster.restart(first).unwrap();
        cluster.restart(third).unwrap();
        run_until(&mut cluster, |cluster| {
            let epoch = cluster.replicas[first].quorum.as_ref().map(Quorum::epoch);
            cluster.leads(first) && epoch > Some(LeaderEpoch(2)) && end_of(cluster, third) > before
        });
        cluster.sync(third).unwrap();
        // The leader receives the acknowledgement of those records, but of none after them.
        let known = end_of(&cluster, third);
        run_until(&mut cluster, |cluster| {
            cluster.known_end(first, third) >= known || end_of(cluster, third) > known
        });
        cluster.crash(first, 100).unwrap();
        cluster.crash(third, 100).unwrap();
        // The second leader returns with an epoch between the two, and may overwrite the records.
        cluster.partitioned.clear();
        cluster.restart(second).unwrap();
        cluster.restart(third).unwrap();
        run(&mut cluster, Duration::from_secs(10));
        cluster.heal().unwrap();
    }
}

#[test]
fn observer_backs_off_while_a_voter_names_a_leader_that_is_down() {
    const OBSERVER: usize = 3;
    for seed in 0..20 {
        let (mut cluster, leader) = cluster_with_leader(3, seed);
        cluster.crash(leader, 100).unwrap();
        cluster.crash((leader + 1) % 3, 100).unwrap();
        run(&mut cluster, Duration::from_secs(15));
        let (until, mut requests) = (cluster.now + Duration::from_secs(30), 0);
        while cluster.now < until {
            while let Some(message) = cluster.network.pop_front() {
                requests += usize::from(matches!(message, Message::Request { from: OBSERVER, .. }));
                cluster.arrive(message).unwrap();
            }
            let next = cluster.next_deadline().expect("the replicas keep searching");
            cluster.wait_until(next.max(cluster.now + Duration::from_micros(100))).unwrap();
        }
        assert!((1..=150).contains(&requests), "seed {seed}: {requests} requests in 30 s");
    }
}

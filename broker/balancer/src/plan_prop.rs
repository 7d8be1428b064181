//! Properties of the balancer on any cluster: it lowers no partition's safety, fills no disk, leaves other
//! moves alone, converges, and then moves nothing.

use crate::fixture::*;
use crate::*;
use proptest::prelude::*;

/// What has happened to a broker.
#[derive(Clone, Copy, Debug)]
enum Event {
    Nothing,
    Stopped(Presence),
    Requested(Intent),
    Cordoned,
}

fn events() -> impl Strategy<Value = Event> {
    prop_oneof![
        30 => Just(Event::Nothing),
        1 => Just(Event::Stopped(Presence::Offline)),
        2 => Just(Event::Stopped(Presence::Lost)),
        1 => Just(Event::Requested(Intent::Maintenance)),
        2 => Just(Event::Requested(Intent::Decommission)),
        1 => Just(Event::Cordoned),
    ]
}

fn clusters() -> impl Strategy<Value = Cluster> {
    (3..7_i32, 0..4_i32, 0..4_u8).prop_flat_map(|(used, empty, racks)| {
        let disks = prop::collection::vec(prop_oneof![1_500..4_000_u64, Just(100_000)], 1..3);
        let brokers = prop::collection::vec((0..racks.max(1), disks, events()), (used + empty) as usize);
        let replicas = prop::sample::subsequence(Vec::from_iter(0..used), 1..=3).prop_shuffle();
        let bytes = prop_oneof![Just(0), 0..MIB, MIB..100 * MIB, 100 * MIB..400 * MIB];
        let partitions = prop::collection::vec((0..4_u8, replicas, bytes), 0..50);
        (brokers, partitions).prop_map(move |(brokers, partitions)| {
            let sized = |((topic, replicas, bytes), at): ((u8, Vec<i32>, u64), i32)| Partition {
                is_excluded: topic == 0 && at % 2 == 0,
                ..partition(&format!("t{topic}"), at, &replicas, bytes)
            };
            let built = brokers
                .iter()
                .zip(0..)
                .map(|((rack, disks, _), id)| broker(id, (racks > 0).then_some(*rack), disks));
            let mut cluster = cluster(built.collect(), partitions.into_iter().zip(0..).map(sized).collect());
            for (at, (.., event)) in brokers.into_iter().enumerate() {
                match event {
                    Event::Nothing => {}
                    Event::Stopped(presence) => stop(&mut cluster, at as i32, presence),
                    Event::Requested(intent) => cluster.brokers[at].intent = intent,
                    Event::Cordoned => cluster.brokers[at].directories[0].state = DirectoryState::Cordoned,
                }
            }
            cluster
        })
    })
}

fn in_sync(partition: &Partition) -> usize {
    partition.replicas.iter().filter(|replica| replica.is_in_sync).count()
}

/// Checks that each directory that receives a copy has room for all of them.
fn check_space(cluster: &Cluster) {
    let mut full = cluster.clone();
    let mut receivers = Vec::new();
    for partition in full.partitions.iter_mut().filter(|partition| partition.has_own_move) {
        let bytes = partition.bytes();
        for replica in &mut partition.replicas {
            let copy = if replica.role == Role::Adding { &mut replica.log } else { &mut replica.future };
            copy.iter_mut().for_each(|log| log.bytes = bytes);
            receivers.extend(copy.map(|log| (replica.broker, log.directory)));
        }
    }
    measure(&mut full);
    for (id, at) in receivers {
        let broker = full.broker(id).unwrap();
        let (directory, size) = (&broker.directories[at], broker.directories[at].size.unwrap());
        assert!(size.usable >= copy_headroom(size.total), "{directory:?} of broker {id} fills up");
        assert_eq!((broker.presence, directory.state), (Presence::Online, DirectoryState::Open));
    }
}

proptest! {
    #[test]
    fn balancer_is_safe_and_converges(before in clusters()) {
        let (mut cluster, goal) = (before.clone(), Goal::new(Scope::All));
        let is_drained = |id: i32| before.broker(id).unwrap().intent == Intent::Decommission;
        let moves = run(&mut cluster, &goal, |now| {
            check_space(now);
            for (old, new) in before.partitions.iter().zip(&now.partitions) {
                assert!(in_sync(new) >= in_sync(old), "{old:?} has become {new:?}");
                assert_eq!(new.replicas.iter().filter(|it| it.role != Role::Adding).count(), old.replicas.len());
                if !old.replicas.iter().any(|replica| is_drained(replica.broker)) {
                    assert!(racks_in_sync(now, new) >= racks_in_sync(&before, old), "{old:?} has become {new:?}");
                }
            }
        });
        for planned in &moves {
            prop_assert!(planned.reason == Reason::Drain || !before.partitions[planned.partition].is_excluded);
            let is_reassignment = matches!(planned.action, Action::Reassign { .. });
            prop_assert!(!is_reassignment || before.broker(planned.to()).unwrap().intent == Intent::Serve);
        }
        let last = plan(&cluster, &Goal { is_balancing: false, ..goal });
        prop_assert_eq!(&last.moves, &[]);
        for (at, partition) in cluster.partitions.iter().enumerate() {
            for replica in partition.replicas.iter().filter(|replica| is_drained(replica.broker)) {
                prop_assert!(last.blocked.iter().any(|it| (it.partition, it.broker) == (at, replica.broker)));
            }
        }
    }

    #[test]
    fn plan_predicts_the_result_of_its_moves(before in clusters()) {
        let (mut cluster, planned) = (before.clone(), plan(&before, &Goal::new(Scope::All)));
        for next in &planned.moves {
            start(&mut cluster, next);
            complete(&mut cluster.partitions[next.partition]);
        }
        for (at, (old, new)) in before.partitions.iter().zip(&cluster.partitions).enumerate() {
            let brokers = |it: &Partition| Vec::from_iter(it.replicas.iter().map(|replica| replica.broker));
            let (mut expected, mut actual) = (planned.assignment.get(&at).cloned().unwrap_or(brokers(old)), brokers(new));
            expected[1..].sort_unstable();
            actual[1..].sort_unstable();
            prop_assert_eq!(actual, expected);
        }
    }

    #[test]
    fn move_of_an_operator_is_left_alone(mut cluster in clusters()) {
        let goal = Goal::new(Scope::All);
        let mut moved = next_moves(&cluster, &plan(&cluster, &goal), PACE);
        moved.retain(|planned| planned.reason != Reason::Leaders);
        moved.iter().for_each(|planned| start(&mut cluster, planned));
        cluster.partitions.iter_mut().for_each(|partition| partition.has_own_move = false);
        let own = run(&mut cluster, &goal, check_space);
        prop_assert!(own.iter().all(|planned| moved.iter().all(|it| it.partition != planned.partition)));
    }
}

proptest! {
    /// A round may make only the first changes of a plan, and the next round makes a new plan.
    #[test]
    fn first_change_of_a_leader_evens_out_the_counts_if_any_of_the_plan_does(
        replicas in prop::collection::vec(prop::sample::subsequence(Vec::from_iter(0..7), 1..4), 60),
    ) {
        let brokers = (0..7).map(|id| broker(id, None, &[1000])).collect();
        let partitions = replicas.iter().zip(0..).map(|(ids, at)| partition("t", at, ids, 0)).collect();
        let (mut cluster, goal) = (cluster(brokers, partitions), Goal::new(Scope::All));
        loop {
            let moves = plan(&cluster, &goal).moves;
            let Some(copy) = moves.iter().find(|planned| planned.reason != Reason::Leaders) else { break };
            start(&mut cluster, copy);
            complete(&mut cluster.partitions[copy.partition]);
        }
        for round in 0.. {
            let moves = plan(&cluster, &goal).moves;
            let Some(first) = moves.first() else { break };
            let count = |id| cluster.partitions.iter().filter(|it| it.replicas[0].broker == id).count();
            let gains = |it: &Move| count(cluster.partitions[it.partition].replicas[0].broker) > count(it.to()) + 1;
            prop_assert!(round < 100 && gains(first) == moves.iter().any(gains), "round {round}: {moves:?}");
            start(&mut cluster, first);
        }
    }
}

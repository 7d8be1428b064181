//! Tests the check of a plan's size, and the causes that are named for a reassignment that cannot complete.

use super::*;
use crate::admin::throttle_lists::LISTS;
use model::time::Duration;

fn at(index: i32) -> TopicPartition {
    TopicPartition::new("t", index)
}

fn moving(index: i32, original: &[i32], target: &[i32]) -> Reassignment {
    let without =
        |all: &[i32], other: &[i32]| Vec::from_iter(all.iter().copied().filter(|id| !other.contains(id)));
    let (adding, removing) = (without(target, original), without(original, target));
    Reassignment { partition: at(index), replicas: [target, &removing].concat(), adding, removing }
}

/// Three live brokers with `room` each. The original replicas of `moves` are in sync and have 100 bytes.
fn sample(moves: &[Reassignment], room: u64) -> MoveSample {
    let mut sample = MoveSample {
        live: [1, 2, 3].into(),
        room: [1, 2, 3].map(|id| (id, room)).into(),
        ..Default::default()
    };
    for moving in moves {
        let (index, replicas, in_sync) =
            (moving.partition.partition, moving.replicas.clone(), moving.original());
        sample.sizes.insert(at(index), in_sync.iter().map(|id| (*id, 100)).collect());
        let state =
            PartitionDescription { index, leader: Some(in_sync[0]), leader_epoch: 0, replicas, in_sync };
        sample.partitions.insert(at(index), state);
    }
    sample
}

#[test]
fn offline_broker_is_named_if_the_move_waits_for_it() {
    let blocker = |original: &[i32], target: &[i32]| {
        let moves = [moving(0, original, target)];
        let mut sample = sample(&moves, 1_000);
        sample.live.remove(&2);
        let state = sample.partitions.get_mut(&at(0)).unwrap();
        state.in_sync.retain(|id| *id != 2);
        state.leader = state.in_sync.first().copied();
        sample.blockers(&moves, None).remove(0)
    };
    assert_eq!(blocker(&[1], &[2]), Some(Blocker::Offline(2)));
    assert_eq!(blocker(&[1, 2], &[2]), Some(Blocker::Offline(2)));
    assert_eq!(blocker(&[2], &[1]), Some(Blocker::NoLeader(vec![2])));
    assert_eq!(blocker(&[1, 2], &[1, 3]), None);
    assert_eq!(blocker(&[1, 2], &[3, 2]), None);
}

#[test]
fn lack_of_space_is_named_once_the_rest_of_a_copy_does_not_fit() {
    let moves = [moving(0, &[1], &[2]), moving(1, &[1], &[2])];
    let mut sample = sample(&moves, 50);
    sample.sizes.get_mut(&at(0)).unwrap().insert(2, 60);
    assert_eq!(
        sample.blockers(&moves, None),
        [None, Some(Blocker::NoSpace { broker: 2, needed: 140, room: 50 })]
    );
}

#[test]
fn throttle_is_named_if_its_copies_together_grow_as_fast() {
    let moves = [moving(0, &[1], &[2]), moving(1, &[1], &[3])];
    let earlier = sample(&moves, 1_000);
    let blockers = |leader_rate, follower_rate, lists: &str| {
        let mut later = MoveSample { at: earlier.at + Duration::from_secs(2), ..earlier.clone() };
        later.sizes.values_mut().for_each(|sizes| *sizes = [(1, 120)].into());
        later.rates = [(1, [Some(leader_rate), None]), (2, [None, Some(follower_rate)])].into();
        let configs = LISTS.map(|name| (name.to_owned(), lists.to_owned())).into();
        later.lists.insert("t".to_owned(), ThrottleLists::parse(&configs));
        later.blockers(&moves, Some(&earlier))
    };
    let too_low = |broker, rate, produced| Some(Blocker::Throttle { broker, rate, produced });
    assert_eq!(blockers(21, 11, "*"), [None, None]);
    assert_eq!(blockers(15, 11, "*"), [too_low(1, 15, 20), too_low(1, 15, 20)]);
    assert_eq!(blockers(21, 9, "*"), [too_low(2, 9, 10), None]);
    assert_eq!(blockers(1, 1, "5:1"), [None, None]);
}

#[test]
fn plan_must_fit_together_with_running_moves_and_after_its_removals() {
    let running = [moving(0, &[1], &[2])];
    let all = [running[0].clone(), moving(1, &[1], &[1]), moving(2, &[2], &[2]), moving(3, &[1], &[1])];
    let shortage = |room, plan: &[(i32, i32)]| {
        let plan = plan.iter().map(|(index, broker)| (at(*index), vec![*broker])).collect();
        sample(&all, room).shortage(&plan, &running)
    };
    assert_eq!(shortage(200, &[(1, 2)]), None);
    assert_eq!(shortage(199, &[(1, 2)]), Some(Blocker::NoSpace { broker: 2, needed: 200, room: 199 }));
    assert_eq!(shortage(100, &[(1, 2), (2, 3)]), None, "broker 2 loses a replica");
    assert_eq!(shortage(100, &[(0, 3), (1, 2)]), None, "the plan replaces the running move");
    assert_eq!(
        shortage(100, &[(1, 3), (3, 3)]),
        Some(Blocker::NoSpace { broker: 3, needed: 200, room: 100 })
    );
    assert_eq!(shortage(0, &[(0, 1)]), None, "the plan copies nothing");
    assert_eq!(shortage(0, &[(1, 4)]), None, "the disk of broker 4 is unknown");
}

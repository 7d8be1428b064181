//! Properties of generated plans: they are valid, keep rack diversity, reach their goal and move little.

use super::*;
use proptest::prelude::*;
use std::collections::BTreeSet;

fn broker(id: i32, rack: Option<u8>, is_fenced: bool) -> BrokerDescription {
    BrokerDescription { id, endpoint: None, rack: rack.map(|rack| format!("rack-{rack}")), is_fenced }
}

/// Brokers 0 to n - 1 with racks or without, and partitions on the first n - `empty` of them.
fn clusters(empty: i32) -> impl Strategy<Value = (Vec<BrokerDescription>, Assignment)> {
    (3..8_i32, 0..4_u8).prop_flat_map(move |(count, racks)| {
        let shape = (0..racks.max(1), prop::bool::weighted(0.1));
        let brokers = prop::collection::vec(shape, (count + empty) as usize).prop_map(move |shapes| {
            let described =
                |(id, (rack, is_fenced))| broker(id, (racks > 0).then_some(rack), is_fenced && id < count);
            (0..).zip(shapes).map(described).collect()
        });
        let replicas = prop::sample::subsequence((0..count).collect::<Vec<_>>(), 1..=3).prop_shuffle();
        let assignment = prop::collection::vec((0..3_u8, replicas), 0..60).prop_map(|partitions| {
            let named =
                |(index, (topic, replicas))| (TopicPartition::new(format!("t{topic}"), index), replicas);
            (0..).zip(partitions).map(named).collect()
        });
        (brokers, assignment)
    })
}

fn applied(current: &Assignment, plan: &Assignment) -> Assignment {
    current.iter().chain(plan).map(|(at, replicas)| (at.clone(), replicas.clone())).collect()
}

fn count(assignment: &Assignment, broker: i32) -> usize {
    assignment.values().filter(|replicas| replicas.contains(&broker)).count()
}

/// The brokers that receive a copy, once for each copy.
fn copies(current: &Assignment, plan: &Assignment) -> Vec<i32> {
    plan.iter().flat_map(|(at, new)| new.iter().copied().filter(|id| !current[at].contains(id))).collect()
}

fn rack_count(brokers: &[BrokerDescription], replicas: &[i32]) -> usize {
    let rack = |id: &i32| brokers[*id as usize].rack.clone().unwrap_or(id.to_string());
    replicas.iter().map(rack).collect::<BTreeSet<_>>().len()
}

fn assert_valid(brokers: &[BrokerDescription], current: &Assignment, plan: &Assignment) {
    for (at, replicas) in plan {
        assert_eq!(replicas.iter().collect::<BTreeSet<_>>().len(), current[at].len(), "{at}: {replicas:?}");
        assert_eq!(replicas.len(), current[at].len());
        assert!(replicas.iter().any(|id| !current[at].contains(id)), "{at} is listed and does not move");
    }
    assert!(copies(current, plan).iter().all(|id| !brokers[*id as usize].is_fenced));
}

fn assert_racks_kept(brokers: &[BrokerDescription], current: &Assignment, plan: &Assignment) {
    for (at, replicas) in plan {
        assert!(rack_count(brokers, replicas) >= rack_count(brokers, &current[at]), "{at}: {replicas:?}");
    }
}

proptest! {
    #[test]
    fn drain_moves_exactly_the_drained_replicas_to_the_most_racks((brokers, current) in clusters(0)) {
        let is_target = |id: &i32| *id != 0 && !brokers[*id as usize].is_fenced;
        let targets: Vec<i32> = (0..brokers.len() as i32).filter(is_target).collect();
        let Ok(plan) = plan_reassignment(&current, &brokers, &PlanFacts::default(), &PlanGoal::Drain(vec![0])) else {
            let is_stuck = |replicas: &Vec<i32>| replicas.contains(&0) && targets.iter().all(|id| replicas.contains(id));
            prop_assert!(current.values().any(is_stuck));
            return Ok(());
        };
        assert_valid(&brokers, &current, &plan);
        prop_assert_eq!(count(&applied(&current, &plan), 0), 0);
        prop_assert_eq!(copies(&current, &plan).len(), count(&current, 0));
        for (at, replicas) in &plan {
            let with = |target: &i32| current[at].iter().map(|id| if *id == 0 { *target } else { *id }).collect::<Vec<_>>();
            let best = targets.iter().map(|target| rack_count(&brokers, &with(target))).max();
            prop_assert_eq!(Some(rack_count(&brokers, replicas)), best);
        }
    }

    #[test]
    fn add_copies_only_to_the_new_brokers_and_no_more_than_their_share((brokers, current) in clusters(2)) {
        let new: Vec<i32> = (brokers.len() as i32 - 2..brokers.len() as i32).collect();
        let goal = PlanGoal::Add(new.clone());
        let plan = plan_reassignment(&current, &brokers, &PlanFacts::default(), &goal).unwrap();
        assert_valid(&brokers, &current, &plan);
        assert_racks_kept(&brokers, &current, &plan);
        prop_assert!(copies(&current, &plan).iter().all(|id| new.contains(id)));
        let after = applied(&current, &plan);
        prop_assert_eq!(plan_reassignment(&after, &brokers, &PlanFacts::default(), &goal), Ok(Assignment::new()));
        if brokers[0].rack.is_none() {
            let emptiest = new.iter().map(|id| count(&after, *id)).min().unwrap();
            for old in brokers.iter().filter(|broker| !broker.is_fenced && !new.contains(&broker.id)) {
                prop_assert!(count(&after, old.id) <= emptiest + 1);
                prop_assert!(count(&after, old.id) >= emptiest.min(count(&current, old.id)));
            }
        }
    }

    #[test]
    fn balance_keeps_racks_and_without_racks_is_even_with_the_fewest_copies((brokers, current) in clusters(1)) {
        let plan = plan_reassignment(&current, &brokers, &PlanFacts::default(), &PlanGoal::Balance).unwrap();
        assert_valid(&brokers, &current, &plan);
        assert_racks_kept(&brokers, &current, &plan);
        let after = applied(&current, &plan);
        prop_assert_eq!(plan_reassignment(&after, &brokers, &PlanFacts::default(), &PlanGoal::Balance), Ok(Assignment::new()));
        if brokers[0].rack.is_none() {
            let live = || brokers.iter().filter(|broker| !broker.is_fenced).map(|broker| broker.id);
            let counts: BTreeSet<usize> = live().map(|id| count(&after, id)).collect();
            prop_assert!(counts.last().unwrap() - counts.first().unwrap() <= 1);
            let gained: usize = live().map(|id| count(&after, id).saturating_sub(count(&current, id))).sum();
            prop_assert_eq!(copies(&current, &plan).len(), gained);
        }
    }
}

#[test]
fn new_broker_gets_its_share_of_each_topic_and_of_the_leaders() {
    let mut current = Assignment::new();
    for (topic, index) in (0..50).flat_map(|topic| (0..120).map(move |index| (topic, index))) {
        let replicas = (0..3).map(|position| (index + position) % 3).collect();
        current.insert(TopicPartition::new(format!("t{topic}"), index), replicas);
    }
    let brokers: Vec<_> = (0..4).map(|id| broker(id, None, false)).collect();
    let plan = plan_reassignment(&current, &brokers, &PlanFacts::default(), &PlanGoal::Add(vec![3])).unwrap();
    assert_eq!(plan.len(), 4_500);
    assert_eq!(plan.keys().filter(|at| at.topic == "t7").count(), 90);
    let led = plan.values().filter(|replicas| replicas[0] == 3).count();
    assert!(led.abs_diff(1_500) <= 1, "{led}");
}

#[test]
fn unknown_and_offline_brokers_are_rejected() {
    let brokers = [broker(0, None, false), broker(1, None, true)];
    let plan = |goal| plan_reassignment(&Assignment::new(), &brokers, &PlanFacts::default(), &goal);
    assert_eq!(plan(PlanGoal::Drain(vec![7])), Err(PlanError::UnknownBroker(7)));
    assert_eq!(plan(PlanGoal::Add(vec![1])), Err(PlanError::OfflineBroker(1)));
}

#[test]
fn replica_does_not_go_to_a_broker_that_has_its_share() {
    let lists: [&[i32]; 5] = [&[1, 2], &[1], &[2], &[0, 2], &[1]];
    let small = [1, 1, 1, 2, 2].into_iter().zip(lists);
    let all = (0..).zip([(0, &[0, 1, 2][..]); 5].into_iter().chain(small));
    let current: Assignment = all
        .map(|(index, (topic, replicas))| {
            (TopicPartition::new(format!("t{topic}"), index), replicas.to_vec())
        })
        .collect();
    let brokers: Vec<_> = (0..4).map(|id| broker(id, None, false)).collect();
    let plan = plan_reassignment(&current, &brokers, &PlanFacts::default(), &PlanGoal::Balance).unwrap();
    assert_eq!(copies(&current, &plan), [3; 5]);
}

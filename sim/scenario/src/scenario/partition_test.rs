//! Tests the shapes of partitions, their placement on roles, and their shrinking.

use super::*;
use crate::scenario::distribution::Distribution;
use crate::scenario::{Action, Scenario};
use crate::shrink::{Verdict, shrink};

fn scenario(brokers: u32, keys: &str, seed: u64) -> Scenario {
    let text = format!(
        "name = \"any\"\nclaim = \"\"\nbrokers = {{ count = {brokers} }}\n[[faults]]\ncount = 1\n\
         action = {{ partition = {{ for_ms = 100, {keys} }} }}"
    );
    Distribution::from_toml(&text).unwrap().sample(seed)
}

fn partition(scenario: &Scenario) -> Option<&Partition> {
    match &scenario.faults.first()?.action {
        Action::Partition { partition, .. } => Some(partition),
        other => panic!("{other:?} is not a partition"),
    }
}

/// A partition of five brokers that blocks all traffic in both directions.
fn of_shape(shape: &str, seed: u64) -> Partition {
    let keys = format!("shapes = [\"{shape}\"], listeners = [\"all\"], one_way_percent = 0");
    partition(&scenario(5, &keys, seed)).unwrap().clone()
}

/// The brokers to which `id` cannot send, sorted.
fn unreachable(partition: &Partition, id: i32) -> Vec<i32> {
    let links = partition.links.iter().filter(|link| link.from == Endpoint::Broker(id));
    let mut ids: Vec<i32> = links.filter_map(|link| link.brokers().last()).collect();
    ids.sort_unstable();
    ids
}

#[test]
fn each_shape_blocks_its_number_of_peers() {
    let shapes = [
        ("isolate", [1, 1, 1, 1, 4]),
        ("split", [2, 2, 2, 3, 3]),
        ("bridge", [0, 2, 2, 2, 2]),
        ("ring", [2, 2, 2, 2, 2]),
        ("no_controller", [0, 0, 0, 1, 1]),
        ("only_controller", [0, 1, 1, 1, 3]),
    ];
    for (shape, expected) in shapes {
        for seed in 0..10 {
            let partition = of_shape(shape, seed);
            let mut counts = [1, 2, 3, 4, 5].map(|id| unreachable(&partition, id).len());
            counts.sort_unstable();
            assert_eq!(counts, expected, "{shape}: {partition}");
        }
    }
}

#[test]
fn roles_take_their_places() {
    for seed in 0..10 {
        let partition = of_shape("no_controller", seed);
        for target in 1..=5 {
            for controller in 1..=5 {
                let blocked = unreachable(&partition.placed(target, Some(controller)), target);
                assert_eq!(blocked.len(), 1);
                assert!(blocked == [controller] || target == controller, "{partition:?}");
            }
        }
    }
    let scenario = scenario(3, "shapes = [\"isolate\"], one_way_percent = 0, around_controller = true", 1);
    assert_eq!(unreachable(&partition(&scenario).unwrap().placed(1, Some(2)), 2), [1, 3]);
}

#[test]
fn every_cluster_size_samples_valid_partitions() {
    for brokers in 1..=6 {
        for seed in 0..50 {
            let scenario = scenario(brokers, "one_way_percent = 50", seed);
            assert_eq!(Scenario::from_json(&scenario.to_json()), Ok(scenario));
        }
    }
}

#[test]
fn link_to_unknown_broker_is_rejected() {
    assert_eq!(of_shape("ring", 0).validate(&[1, 2, 3, 4]), Err("there is no broker 5".to_string()));
}

#[test]
fn shrinking_leaves_only_the_link_that_matters() {
    let whole = scenario(5, "shapes = [\"ring\"]", 3);
    let needed = partition(&whole).unwrap().links[2];
    let verdict = |candidate: &Scenario| match partition(candidate) {
        Some(partition) if partition.links.contains(&needed) => Verdict::Fails,
        _ => Verdict::Passes,
    };
    let shrunk = shrink(&whole, verdict, |_, _, _| {}).scenario;
    assert_eq!(partition(&shrunk).unwrap().links, [needed]);
    assert!(shrunk.topology.brokers.len() <= 3);
}

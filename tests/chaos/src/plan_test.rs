//! Tests that the schedule is deterministic, valid, and includes every kind of fault.

use super::*;
use std::collections::BTreeMap;

fn steps(seed: u64, nodes: u8, lane: u8) -> Vec<Step> {
    Plan::new(seed, nodes, lane).take(2000).collect()
}

#[test]
fn plan_is_determined_by_seed() {
    assert_eq!(steps(7, 3, 0), steps(7, 3, 0));
    assert_ne!(steps(7, 3, 0), steps(8, 3, 0));
    assert_ne!(steps(7, 5, 0), steps(7, 5, 1), "lanes differ");
}

#[test]
fn lane_count_is_largest_minority() {
    assert_eq!([1, 2, 3, 4, 5].map(lanes), [0, 0, 1, 1, 2]);
}

#[test]
fn every_fault_has_valid_parameters() {
    for nodes in 3..=5 {
        let is_node = |id: HostId| (1..=nodes).contains(&id);
        for Step { pause, fault, duration: lasts } in steps(u64::from(nodes), nodes, 0) {
            assert!(pause <= Duration::from_secs(8) && lasts <= Duration::from_secs(20));
            match fault.target() {
                Some(Target::Node(id)) => assert!(is_node(id)),
                Some(Target::Leader { topic, partition }) => {
                    assert!(topic < TOPICS && partition < u32::from(nodes));
                }
                Some(Target::Controller) | None => {}
            }
            match fault {
                Fault::OneWay(from, to) => assert!(from != to && is_node(from) && is_node(to)),
                Fault::Slow { delay, jitter, .. } => {
                    assert!((10..=200).contains(&delay.as_millis()) && jitter < delay);
                }
                Fault::Lossy { loss_ppm, .. } => assert!((10_000..=50_000).contains(&loss_ppm)),
                _ => {}
            }
        }
    }
}

#[test]
fn every_fault_kind_occurs_and_leaders_are_preferred() {
    let mut kinds: BTreeMap<String, u32> = BTreeMap::new();
    for step in steps(1, 3, 0) {
        let target = step.fault.target().unwrap_or(Target::Controller);
        *kinds.entry(step.fault.kind(target)).or_default() += 1;
    }
    assert_eq!(kinds.len(), 19, "{kinds:?}");
    assert!(kinds["kill -9 of a leader"] > kinds["kill -9 of a node"]);
}

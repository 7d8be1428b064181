//! Tests that removing parts leaves a valid scenario and changes nothing else.

use super::*;
use crate::scenario::distribution::Distribution;

fn scenario(seed: u64) -> Scenario {
    let text = include_str!("../../../../scenarios/disk_faults.toml");
    Distribution::from_toml(text).expect("a distribution").sample(seed)
}

#[test]
fn keep_removes_only_the_omitted_part() {
    for seed in 0..20 {
        let whole = scenario(seed);
        for kind in Kind::ALL {
            let all = of(&whole, kind);
            assert_eq!(keep(&whole, kind, &all), whole);
            for part in &all {
                let rest: Vec<Part> = all.iter().filter(|other| *other != part).cloned().collect();
                let left = keep(&whole, kind, &rest);
                assert_eq!(of(&left, kind), rest);
                let untouched = Kind::ALL.into_iter().filter(|other| *other != kind);
                for other in untouched.filter(|other| !depends(kind, *other)) {
                    assert_eq!(of(&left, other), of(&whole, other), "{other} without {part:?}");
                }
                assert!(left.validate().is_ok() || kind == Kind::Brokers);
            }
        }
    }
}

/// Whether removing a part of the first kind also removes parts of the second.
fn depends(first: Kind, second: Kind) -> bool {
    matches!((first, second), (Kind::Brokers, Kind::Faults) | (Kind::Topics, Kind::Configs))
}

#[test]
fn size_counts_parts_and_operations() {
    let mut scenario = scenario(3);
    let size = Size::of(&scenario);
    assert_eq!((size.faults, size.clients), (scenario.faults.len(), scenario.clients.len()));
    assert!(size.to_string().contains("with no operation limit"));
    scenario.clients.iter_mut().for_each(|client| client.operations_max = Some(3));
    assert_eq!(Size::of(&scenario).operations, Some(3 * scenario.clients.len() as u64));
}

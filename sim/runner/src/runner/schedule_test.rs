//! Tests of a hunt's schedule.

use super::*;
use proptest::prelude::*;
use std::collections::BTreeSet;

fn named(weights: &[f64]) -> Vec<(f64, Kind)> {
    weights.iter().map(|weight| (*weight, Kind::Named)).collect()
}

#[test]
fn processor_time_follows_the_weights_whatever_a_run_costs() {
    let (costs, mut spent) = ([900_000_000, 50_000_000, 2_000_000_000], [0u64; 3]);
    let mut schedule = Schedule::new(&named(&[2.0, 1.0, 1.0]), 0, (0, 1));
    for _ in 0..5_000 {
        let (source, _) = schedule.next();
        schedule.finished(source, costs[source]);
        spent[source] += costs[source];
    }
    assert_eq!(
        spent.map(|nanos| (100.0 * nanos as f64 / spent.iter().sum::<u64>() as f64).round()),
        [50.0, 25.0, 25.0]
    );
}

proptest! {
    #[test]
    fn shards_never_run_the_same_seed(from: u64, count in 1..9u64) {
        let mut seen = BTreeSet::new();
        for index in 0..count {
            let mut schedule = Schedule::new(&named(&[3.0, 1.0]), from, (index, count));
            for _ in 0..40 {
                prop_assert!(seen.insert(schedule.next()));
            }
        }
    }
}

#[test]
fn heavy_source_and_light_sources_alternate_from_the_start() {
    let weights: Vec<f64> = [80.0].into_iter().chain([1.0; 80]).collect();
    let mut schedule = Schedule::new(&named(&weights), 0, (0, 1));
    let heavy = (0..20).filter(|_| schedule.next().0 == 0).count();
    assert!((9..=11).contains(&heavy), "{heavy}");
}

#[test]
fn light_sources_with_slow_runs_get_only_their_share_of_a_short_hunt() {
    let weights: Vec<f64> = [200.0].into_iter().chain([1.0; 200]).collect();
    let (mut schedule, mut light) = (Schedule::new(&named(&weights), 0, (0, 1)), 0);
    for _ in 0..100 {
        let (source, _) = schedule.next();
        schedule.finished(source, 3_000_000_000);
        light += u32::from(source > 0);
    }
    assert!((45..=55).contains(&light), "{light}");
}

#[test]
fn slow_kind_gets_only_its_share_of_a_short_hunt() {
    let weights = [(1.0, Kind::Core), (1.0, Kind::Swarm)].repeat(100);
    let (mut schedule, mut spent) = (Schedule::new(&weights, 0, (0, 1)), [0; 2]);
    while spent.iter().sum::<u64>() < 200_000_000_000 {
        let (source, _) = schedule.next();
        let nanos = [100_000_000, 10_000_000_000][source % 2];
        schedule.finished(source, nanos);
        spent[source % 2] += nanos;
    }
    assert!(spent[1] <= 120_000_000_000, "{spent:?}");
}

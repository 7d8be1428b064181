//! Tests of the project's swarm features.

use super::*;
use std::collections::BTreeSet;

#[test]
fn every_feature_is_selected_and_every_seed_gives_a_valid_scenario() {
    let swarm = swarm().unwrap();
    let selected: BTreeSet<&str> = (0..5_000).flat_map(|seed| swarm.features(seed)).collect();
    let missing: Vec<&str> = swarm.feature_names().filter(|name| !selected.contains(name)).collect();
    assert_eq!(missing, [""; 0]);
    for seed in 0..300 {
        assert_eq!(swarm.sample(seed).unwrap().validate(), Ok(()));
    }
}

#[test]
fn name_of_a_variation_gives_the_original_with_a_further_fault() {
    let (swarm, mut kept_streams) = (Source::named(SWARM).unwrap(), 0);
    let variation = Source::named("swarm+v3+v3").unwrap();
    for seed in 0..100 {
        let original = swarm.sample(seed).unwrap();
        let varied = variation.sample(seed).unwrap();
        assert_eq!((varied.name.as_str(), varied.seed), ("swarm+v3+v3", seed));
        assert!(
            varied.faults.len() >= original.faults.len() + 2 && varied.faults.starts_with(&original.faults)
        );
        assert_eq!(varied.wiped(), original.wiped());
        kept_streams += u32::from(varied.streams.is_none());
        assert_eq!(Scenario::from_json(&varied.to_json()), Ok(varied));
    }
    assert!((10..40).contains(&kept_streams), "{kept_streams}");
}

#[test]
fn core_has_no_variation() {
    assert!(Source::named("core.log+v1").unwrap().input(0).is_err());
}

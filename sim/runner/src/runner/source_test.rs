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

//! Tests of the choice of swarm seeds.

use super::*;

#[test]
fn forty_seeds_use_every_feature_and_none_grows() {
    let (swarm, mut coverage) = (crate::runner::source::swarm().unwrap(), Coverage::default());
    let mut unused = BTreeSet::from_iter(swarm.feature_names());
    for seed in 1_000_000..1_000_040 {
        let chosen = coverage.choose(&swarm, seed);
        let features = swarm.features(chosen);
        assert!(chosen % STRIDE == seed && features.len() <= swarm.features(seed).len());
        unused.retain(|name| !features.contains(name));
    }
    assert_eq!(unused, BTreeSet::new());
}

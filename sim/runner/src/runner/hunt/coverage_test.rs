//! Tests of the choice of swarm seeds.

use super::*;

#[test]
fn forty_seeds_and_twenty_short_runs_use_every_feature_and_none_grows() {
    let (swarm, mut coverage) = (crate::runner::source::swarm().unwrap(), Coverage::default());
    let mut unused = BTreeSet::from_iter(swarm.feature_names());
    for seed in 1_000_000..1_000_060 {
        let is_short = seed % 3 == 0;
        let chosen = coverage.choose(&swarm, seed, is_short).unwrap();
        let (features, first) = (swarm.features(chosen), candidates(&swarm, seed, is_short).next().unwrap());
        assert!(chosen % STRIDE == seed && features.len() <= first.1.len());
        assert_eq!(features.contains(&SHORT_RUN), is_short);
        unused.retain(|name| !features.contains(name));
    }
    assert_eq!(unused, BTreeSet::new());
}

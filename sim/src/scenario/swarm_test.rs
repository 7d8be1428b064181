//! Tests of feature selection and composition.

use super::*;
use proptest::prelude::*;

const FEATURES: &str = r#"
[feature.base]
percent = 100
set = { brokers.count = 1, brokers.configs.a = [10, 20], faults = [{ action.reset = {} }] }
[feature.cluster]
percent = 50
set = { brokers.count = 3, brokers.configs.b = ["x", "y"] }
[feature.five]
percent = 50
needs = ["cluster"]
excludes = ["crash"]
set.brokers.count = 5
[feature.crash]
percent = 50
set.faults = [{ action.kill.down_ms = 7, enabled_percent = 100 }]
"#;

fn parse(text: &str) -> Result<Swarm, String> {
    Swarm::from_files(&[("f.toml".into(), text.into())])
}

proptest! {
    #[test]
    fn scenario_has_exactly_the_selected_features(seed: u64) {
        let swarm = parse(FEATURES).unwrap();
        let (features, scenario) = (swarm.features(seed), swarm.sample(seed).unwrap());
        let has = |name| features.contains(&name);
        prop_assert!(!has("five") || (has("cluster") && !has("crash")));
        prop_assert_eq!(scenario.topology.brokers.len(), if has("five") { 5 } else if has("cluster") { 3 } else { 1 });
        prop_assert!((10..=20).contains(&scenario.knobs.configs["a"].parse::<u32>().unwrap()));
        prop_assert_eq!(scenario.knobs.configs.contains_key("b"), has("cluster"));
        let kills = scenario.faults.iter().any(|fault| fault.action == crate::scenario::Action::Kill { down_ms: 7 });
        prop_assert_eq!(kills, has("crash"));
        prop_assert_eq!(scenario, swarm.sample(seed).unwrap());
    }
}

#[test]
fn disabled_feature_and_its_dependents_are_never_selected() {
    let mut swarm = parse(FEATURES).unwrap();
    assert!((0..100).any(|seed| swarm.features(seed).contains(&"five")));
    swarm.disable("cluster").unwrap();
    assert!((0..100).all(|seed| swarm.features(seed).iter().all(|name| ["base", "crash"].contains(name))));
    assert!(swarm.disable("typo").is_err());
}

#[test]
fn invalid_feature_is_rejected_by_name() {
    for (keys, why) in [
        ("needs = ['other']", "unknown feature other"),
        ("needs = ['f']", "cycle"),
        ("set.load.typo = 1", "unknown field `typo`"),
        ("set.brokers.configs.a = [2, 1]", "a must be a string"),
    ] {
        let error = parse(&format!("[feature.f]\npercent = 1\n{keys}")).unwrap_err();
        assert!(error.contains("feature f") && error.contains(why), "{error}");
    }
}

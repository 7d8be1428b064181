//! Tests of feature selection and composition.

use super::*;
use proptest::prelude::*;

const FEATURES: &str = r#"
[feature.base]
percent = 100
set = { brokers.count = 1, brokers.configs."num.partitions" = [10, 20], faults = [{ action.reset = {} }] }
[feature.cluster]
percent = 50
set = { brokers.count = 3, brokers.configs."broker.rack" = ["x", "y"] }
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
        prop_assert!((10..=20).contains(&scenario.brokers.configs["num.partitions"].parse::<u32>().unwrap()));
        prop_assert_eq!(scenario.brokers.configs.contains_key("broker.rack"), has("cluster"));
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
fn enabled_feature_is_always_selected() {
    let mut swarm = parse(FEATURES).unwrap();
    swarm.enable("cluster").unwrap();
    assert!((0..100).all(|seed| swarm.features(seed).contains(&"cluster")));
    assert!(swarm.enable("typo").is_err());
}

#[test]
fn limits_are_tight_only_if_a_file_states_one() {
    for (limit, is_tight) in [("", false), ("set.quiesce_s = 60", true)] {
        let swarm = parse(&format!("[feature.base]\npercent = 100\nset.duration_s = 1\n{limit}")).unwrap();
        assert_eq!(swarm.sample(0).unwrap().has_tight_limits(), is_tight);
    }
}

#[test]
fn invalid_feature_is_rejected_by_name() {
    for (keys, why) in [
        ("needs = ['other']", "unknown feature other"),
        ("needs = ['f']", "cycle"),
        ("set.load.typo = 1", "unknown field `typo`"),
        ("set.brokers.configs.a = [2, 1]", "a must be a single value"),
        ("set.brokers.configs.'log.roll.msec' = '1'", "no config log.roll.msec"),
    ] {
        let error = parse(&format!("[feature.f]\npercent = 1\n{keys}")).unwrap_err();
        assert!(error.contains("feature f") && error.contains(why), "{error}");
    }
}

#[test]
fn a_feature_with_needs_wins_its_share_of_conflicts() {
    let swarm = parse(FEATURES).unwrap();
    // A quarter of the seeds draw `five` and `cluster`. Half of those also draw `crash`, which wins half.
    let five = (0..4000).filter(|seed| swarm.features(*seed).contains(&"five")).count();
    assert!((650..850).contains(&five), "{five}");
}

#[test]
fn an_impossible_scenario_is_an_error() {
    let error = parse("[feature.f]\npercent = 100\nset.topics.replicas = 3").unwrap().sample(7).unwrap_err();
    assert!(error.contains("seed 7 (f)") && error.contains("replication factor 3"), "{error}");
}

#[test]
fn half_of_the_seeds_have_a_workload_and_few_other_features() {
    let configs = Vec::from_iter((0..30).map(|n| format!("c{n}.percent = 90"))).join("\n");
    let swarm = parse(&format!(
        "[feature]\nwork = {{ percent = 1, role = 'workload' }}\n{configs}\n\
         crash = {{ percent = 1, set.faults = [{{ action.reset = {{}} }}] }}"
    ));
    let swarm = swarm.unwrap();
    let small = Vec::from_iter((0..400).map(|seed| swarm.features(seed)).filter(|names| names.len() < 15));
    assert!((160..240).contains(&small.len()), "{}", small.len());
    assert!(small.iter().all(|names| (3..=5).contains(&names.len()) && names.contains(&"work")));
    assert!(small.iter().filter(|names| names.contains(&"crash")).count() > small.len() * 4 / 5);
}

#[test]
fn feature_that_wins_conflicts_keeps_its_rate() {
    let swarm = parse(&format!("wins_conflicts = ['five']\n{FEATURES}")).unwrap();
    let five = (0..4000).filter(|seed| swarm.features(*seed).contains(&"five")).count();
    assert!((900..1100).contains(&five), "{five}");
    assert!(parse(&format!("wins_conflicts = ['typo']\n{FEATURES}")).unwrap_err().contains("typo"));
}

#[test]
fn feature_is_selected_only_with_one_of_its_targets() {
    let swarm =
        parse(&format!("{FEATURES}\n[feature.f]\npercent = 100\nneeds_any = ['five', 'crash']")).unwrap();
    for names in (0..100).map(|seed| swarm.features(seed)) {
        assert_eq!(names.contains(&"f"), names.contains(&"five") || names.contains(&"crash"), "{names:?}");
    }
}

//! Tests which effects are listed for CI, and the check of that list.

use super::*;
use serde_json::json;

/// `seeds` runs of each scenario, with the counts that `counts` returns for its name and seed.
fn runs(names: &[&str], seeds: usize, counts: impl Fn(&str, usize) -> Value) -> Runs {
    let mut runs = Runs::new();
    for (name, seed) in names.iter().flat_map(|name| (0..seeds).map(move |seed| (name, seed))) {
        let line = json!({ "name": name, "seed": seed, "counts": counts(name, seed) });
        add_run(&mut runs, &line.to_string()).unwrap();
    }
    runs
}

#[test]
fn effect_is_listed_only_if_a_named_scenario_has_it_in_every_seed() {
    let counts = |name: &str, seed| match (name, seed) {
        ("a", 7) => json!({ "responses": { "Fetch/None": 2, "Vote/InvalidRequest": 9 } }),
        ("a", _) => json!({ "responses": { "Fetch/None": 90, "Vote/None": 9 } }),
        ("b", _) => json!({ "responses": { "Fetch/None": 5 }, "faults_fired": { "kill/time": 5 } }),
        _ => json!({ "faults_fired": { "wipe/time": 9 } }),
    };
    let names = ["a", "b", "swarm", "a+v1"];
    assert_eq!(reached_with_every_seed(&runs(&names, SEEDS_MIN, counts)), ["api Fetch b", "fault kill b"]);
    assert_eq!(reached_with_every_seed(&runs(&names, SEEDS_MIN - 1, counts)), [""; 0]);
}

#[test]
fn rare_effect_is_listed_only_if_several_scenarios_have_it() {
    let counts = |_: &str, _| json!({ "faults_fired": { "kill/time": COUNT_MIN - 1 } });
    assert_eq!(reached_with_every_seed(&runs(&["a", "b", "c"], SEEDS_MIN, counts)), [""; 0]);
    assert_eq!(reached_with_every_seed(&runs(&["a", "b", "c", "d"], SEEDS_MIN, counts)), ["fault kill a"]);
}

#[test]
fn required_effect_may_come_from_any_named_scenario_but_not_from_the_swarm() {
    let runs = runs(&["a", "swarm"], 1, |name, _| match name {
        "a" => json!({ "rules": { "order/send_order": 3 }, "faults_drawn": { "kill/voted": 1 } }),
        _ => json!({ "client_successes": { "lister/ListOffsets": 1 } }),
    });
    let required = "# A comment.\nchecker order b\nclient lister a\nfault kill a\n";
    let expected = ["  client lister, expected in a", "  fault kill, expected in a"];
    assert_eq!(missing(required, &runs).unwrap(), expected);
    assert!(missing("checker order\n", &runs).unwrap_err().contains("expected KIND NAME SCENARIO"));
}

#[test]
fn every_listed_scenario_runs_in_ci() {
    let required = read(&cargo::root().join(REQUIRED)).unwrap();
    for (effect, scenario) in parse(&required).unwrap() {
        let file = read(&cargo::root().join(format!("scenarios/{scenario}.toml"))).unwrap();
        assert!(!file.contains("heavy = true"), "{effect}: {scenario} is heavy");
    }
}

//! Tests the `simulator.*` keys, and the conversions between the released scenario and the inner one.

use sim_scenario::scenario as inner;
use std::sync::Arc;
use tidemark_sim::scenario::Scenario;
use tidemark_sim::shrink::{Verdict, shrink};
use tidemark_sim::{harness, runtime, system};

const OLD: &str = "faults = [{ action.rot.for_ms = 500, count = 1 }]
[brokers.configs]
'simulator.racks' = '2'
'simulator.vary.requests' = 'true'
'simulator.share.dead.letters' = 'copies'
'simulator.admin.reassign' = '70'
'simulator.admin.describe' = '300'
'simulator.rot.files' = 'journal'";
const TYPED: &str = "faults = [{ action.corrupt_journal.for_ms = 500, count = 1 }]
settings = { racks = 2, vary_requests = true, share_dead_letters = 'copies' }
administrators = { reassign = 70, describe = 300 }";

fn sample(keys: &str) -> inner::Scenario {
    let text = format!("name = 'n'\nclaim = 'c'\nduration_s = 1\nbrokers.count = 3\n{keys}");
    inner::distribution::Distribution::from_toml(&text).unwrap().sample(1)
}

fn old_keys(scenario: &Scenario) -> Vec<String> {
    let keys = scenario.knobs.configs.iter().filter(|(key, _)| key.starts_with("simulator."));
    keys.map(|(key, value)| format!("'{key}' = '{value}'")).collect()
}

#[test]
fn old_keys_and_typed_settings_convert_to_each_other() {
    let typed = sample(TYPED);
    assert_eq!(sample(OLD), typed);
    let released = Scenario::from_json(&typed.to_json()).unwrap();
    let mut expected: Vec<_> = OLD.lines().skip(2).collect();
    expected.sort_unstable();
    assert_eq!(old_keys(&released), expected);
    assert_eq!(inner::Scenario::from_json(&released.to_json()), Ok(typed));
}

#[test]
fn edit_keeps_clients_and_faults_without_a_released_form() {
    let mut typed = sample(&TYPED.replace("}]", "}, { action.rot.for_ms = 9 }]"));
    typed.clients.last_mut().unwrap().operations_max = Some(3);
    let mut released = Scenario::from(typed.clone());
    released.knobs.configs.insert("simulator.racks".into(), "3".into());
    typed.settings.racks = 3;
    assert_eq!(inner::Scenario::from_json(&released.to_json()), Ok(typed));
}

#[test]
fn shrinker_keeps_only_the_needed_setting() {
    let has_racks = |it: &Scenario| it.knobs.configs.contains_key("simulator.racks");
    let evaluate = |it: &Scenario| if has_racks(it) { Verdict::Fails } else { Verdict::Passes };
    let shrunk = shrink(&sample(TYPED).into(), evaluate, |_, _, _| {});
    assert_eq!(old_keys(&shrunk.scenario), ["'simulator.racks' = '1'"]);
}

#[test]
fn released_run_with_a_dynamic_quorum_has_the_hash_of_the_inner_run() {
    let typed = sample(&format!("{TYPED}\naudits.voter_changes = 1"));
    let released = Scenario::from(typed.clone());
    let params = harness::world_params(&released);
    let outer = runtime::run_seed(1, params, |world| harness::run(world, released, system::broker, None));
    let run = |world| crate::harness::run(world, typed, Arc::new(system::run_broker), None);
    assert_eq!(outer.unwrap().hash, crate::runtime::run_seed(1, params, run).unwrap().hash);
}

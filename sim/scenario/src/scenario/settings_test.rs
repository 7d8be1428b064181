//! Tests of the settings, as a scenario file gives them.

use super::*;
use crate::scenario::Trigger;
use crate::scenario::distribution::Distribution;

fn sample(keys: &str) -> Result<Scenario, String> {
    Distribution::from_toml(&format!("name = 'n'\nclaim = 'c'\n{keys}"))?.try_sample(1)
}

#[test]
fn scenario_without_keys_has_the_defaults() {
    let scenario = sample("brokers.count = 3").unwrap();
    assert_eq!(scenario.settings, RunSettings::default());
    assert_eq!((scenario.broker_ids(), scenario.settings.rack(1)), (&[1, 2, 3][..], None));
}

#[test]
fn dedicated_controllers_are_further_nodes_and_the_only_voters() {
    let scenario = sample("brokers.count = 2\nsettings.dedicated_controllers = 3").unwrap();
    assert_eq!((scenario.topology.voters(), scenario.broker_ids()), (&[1, 2, 3][..], &[4, 5][..]));
    assert_eq!(Scenario::from_json(&scenario.to_json()), Ok(scenario));
}

#[test]
fn invalid_setting_is_rejected() {
    for (config, why) in [
        ("'simulator.rack' = '2'", "simulator.rack=2: the simulator has no such setting"),
        ("'simulator.admin.describe' = '0'", "from 1 to"),
        ("'simulator.unregister.broker' = 'yes'", "expected a boolean"),
        ("'simulator.dedicated.controllers' = '1'", "needs two brokers"),
        ("'simulator.dedicated.controllers' = '3'\nbrokers.voters = 1", "must be a voter"),
    ] {
        let error = sample(&format!("brokers.configs.{config}")).unwrap_err();
        assert!(error.contains(why), "{error}");
    }
    assert!(sample("administrators.describe = 0").unwrap_err().contains("from 1 to"));
    assert!(sample("settings.racks = 1001").unwrap_err().contains("from 0 to 1000"));
}

#[test]
fn quiet_period_has_its_restart_and_is_followed_by_writes() {
    let scenario = sample("duration_s = 10\nquiet = { for_ms = 8000, restart_percent = 100 }").unwrap();
    let RunSettings { quiet_from_ms: from, quiet_for_ms, .. } = scenario.settings;
    assert_eq!((quiet_for_ms, scenario.duration_ms), (8_000, 18_000));
    assert!(from + quiet_for_ms < scenario.duration_ms);
    let late = from + 4_000..from + 8_000;
    assert!(matches!(scenario.faults[0].trigger, Trigger::At(ms) if late.contains(&ms)));
}

#[test]
fn old_keys_give_the_scenario_of_the_typed_settings() {
    let old = "brokers.count = 3
        faults = [{ action.rot.for_ms = 500, count = 1 }]
        [brokers.configs]
        'simulator.racks' = '2'
        'simulator.vary.requests' = 'true'
        'simulator.share.dead.letters' = 'copies'
        'simulator.admin.reassign' = '70'
        'simulator.admin.describe' = '300'
        'simulator.rot.files' = 'journal'";
    let typed = "brokers.count = 3
        faults = [{ action.corrupt_journal.for_ms = 500, count = 1 }]
        settings = { racks = 2, vary_requests = true, share_dead_letters = 'copies' }
        administrators = { reassign = 70, describe = 300 }";
    assert_eq!(sample(old).unwrap(), sample(typed).unwrap());
}

#[test]
fn old_keys_in_json_add_settings_clients_and_faults() {
    let keys = "brokers.count = 3\nsettings.racks = 2\nadministrators.describe = 300
        faults = [{ action.corrupt_journal.for_ms = 500, count = 1 }]";
    let typed = sample(keys).unwrap();
    let mut old = Scenario { settings: RunSettings::default(), ..typed.clone() };
    old.brokers.configs.extend([
        ("simulator.racks".into(), "2".into()),
        ("simulator.client.0".into(), serde_json::to_string(&old.clients.remove(0)).unwrap()),
        ("simulator.fault.0".into(), serde_json::to_string(&old.faults.remove(0)).unwrap()),
    ]);
    assert_eq!(Scenario::from_json(&old.to_json()), Ok(typed));
}

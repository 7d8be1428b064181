//! Tests that `all` skips exactly the heavy scenarios.

use super::*;

#[test]
fn all_selects_every_non_heavy_scenario() {
    let all: Vec<String> = all().unwrap().into_iter().map(|distribution| distribution.name).collect();
    let (heavy, light): (Vec<_>, Vec<_>) =
        names().into_iter().partition(|name| distribution(name).unwrap().heavy);
    assert_eq!(all, light);
    assert!(heavy.contains(&"a_hundred_brokers".to_string()), "{heavy:?}");
}

#[test]
fn former_name_selects_the_renamed_scenario_and_keeps_its_seeds() {
    let renamed = distribution("killed_as_it_registers").unwrap();
    assert_eq!(renamed.name, "broker_killed_during_registration");
    let mut before = renamed.clone();
    before.name = before.former_name.take().unwrap();
    assert_eq!(before.sample(3).faults, renamed.sample(3).faults);
}

#[test]
fn path_selects_a_scenario_file() {
    let path = scenarios_dir().join("a_hundred_brokers.toml");
    assert_eq!(source::Source::named(path.to_str().unwrap()).unwrap().name(), "a_hundred_brokers");
    let why = distribution("my/file.toml").unwrap_err();
    assert!(why.starts_with("my/file.toml: "), "{why}");
    let why = parse_with_any_name(Path::new("file.toml"), "name = '../up'\nclaim = ''").unwrap_err();
    assert_eq!(why, "file.toml: the name must not contain a slash");
}

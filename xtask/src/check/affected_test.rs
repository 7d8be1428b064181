//! Tests which packages a change selects.

use super::*;

fn affected(changed: &[&str]) -> String {
    let owned = |names: &[&str]| names.iter().map(|name| name.to_string()).collect::<Vec<_>>();
    let package = |name: &str, directory: &str, dependencies: &[&str], dev: &[&str]| Package {
        name: name.to_string(),
        directory: directory.into(),
        dependencies: owned(dependencies),
        dev_dependencies: owned(dev),
        ..Package::default()
    };
    let all = [
        package(SIMULATOR, "sim", &["server", SCENARIO_READER], &[]),
        package(SCENARIO_READER, "sim/scenario", &[], &[]),
        package("server", "broker/server", &["log"], &[]),
        package("log", "broker/log", &[], &["runtime-tokio"]),
        package("runtime", "broker/runtime", &[], &[]),
        package("runtime-tokio", "broker/runtime-tokio", &[], &[]),
        package("tests", "tests", &[], &[]),
        package("wire", "tests/wire", &[], &[]),
    ];
    packages(&all, &owned(changed)).into_iter().collect::<Vec<_>>().join(" ")
}

#[test]
fn change_selects_its_package_and_all_dependents() {
    assert_eq!(affected(&["broker/log/src/lib.rs"]), "log server tidemark-sim");
    assert_eq!(affected(&["broker/server/src/lib.rs"]), "server tidemark-sim");
}

#[test]
fn dev_dependency_selects_only_its_direct_dependents() {
    assert_eq!(affected(&["broker/runtime-tokio/src/lib.rs"]), "log runtime-tokio");
}

#[test]
fn file_belongs_to_the_innermost_package() {
    assert_eq!(affected(&["tests/wire/testdata/x.hex"]), "wire");
}

#[test]
fn files_outside_packages_select_their_readers() {
    assert_eq!(affected(&["scenarios/slow_disk.toml"]), "tidemark-sim tidemark-sim-scenario");
    assert_eq!(affected(&["Cargo.lock"]).split(' ').count(), 8);
    assert_eq!(affected(&["README.md", "tests/conformance/SUITES.md", "scenarios/mutants/x.toml"]), "");
}

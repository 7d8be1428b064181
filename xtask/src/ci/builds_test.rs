//! Tests which build compiles each package of the real workspace.

use super::*;
use std::collections::BTreeSet;

#[test]
fn each_build_adds_to_the_one_before_and_the_last_has_every_package() {
    let packages = workspace::packages().unwrap();
    let parts = [Part::Cores, Part::Broker, Part::Simulator, Part::Drivers];
    let selected = parts.map(|part| BTreeSet::from_iter(part.selection(&packages)));
    assert_eq!(selected[0], BTreeSet::from_iter(first_selection()));
    assert!(selected.windows(2).all(|pair| pair[0].is_subset(&pair[1]) && pair[0] != pair[1]));
    let left_out = packages.iter().map(|it| it.name.as_str()).filter(|name| !selected[3].contains(name));
    assert_eq!(Vec::from_iter(left_out), [BENCH]);
}

#[test]
fn named_packages_exist() {
    let packages = workspace::packages().unwrap();
    for name in BROKER_TESTS.iter().chain(DRIVERS) {
        assert!(packages.iter().any(|package| package.name == *name), "{name}");
    }
}

//! Finds the packages whose tests a set of changed files can affect.

use crate::workspace::{self, Package};
use std::collections::BTreeSet;
use std::path::Path;

/// The package of the simulator's binary.
pub(super) const SIMULATOR: &str = "tidemark-sim";

/// The lowest package that reads the files in `scenarios`. The other readers depend on it.
const SCENARIO_READER: &str = "tidemark-sim-scenario";

/// Files that configure the build of every package.
const BUILD_SETTINGS: &[&str] = &["Cargo.toml", "Cargo.lock", ".cargo/config.toml", "clippy.toml"];

/// The packages that contain a changed file, and those that depend on them.
pub(super) fn packages<'a>(all: &'a [Package], changed: &[String]) -> BTreeSet<&'a str> {
    let mut affected = BTreeSet::new();
    for path in changed.iter().filter(|path| !path.ends_with(".md")) {
        if BUILD_SETTINGS.contains(&path.as_str()) {
            return all.iter().map(|package| package.name.as_str()).collect();
        }
        if path.starts_with("scenarios/") && !path.starts_with("scenarios/mutants/") {
            affected.insert(SCENARIO_READER);
        }
        affected.extend(workspace::owner(all, Path::new(path)).map(|package| package.name.as_str()));
    }
    while add_dependents(all, &mut affected, |package| &package.dependencies) {}
    // A dev-dependency affects a package's tests, but not the packages that depend on that package.
    add_dependents(all, &mut affected, |package| &package.dev_dependencies);
    affected
}

/// Adds the direct dependents of `affected`. Returns whether the set grew.
fn add_dependents<'a>(
    all: &'a [Package],
    affected: &mut BTreeSet<&'a str>,
    dependencies: fn(&Package) -> &Vec<String>,
) -> bool {
    let before = affected.clone();
    let depends =
        |package: &&Package| dependencies(package).iter().any(|name| before.contains(name.as_str()));
    affected.extend(all.iter().filter(depends).map(|package| package.name.as_str()));
    affected.len() > before.len()
}

#[cfg(test)]
#[path = "affected_test.rs"]
mod tests;

//! Checks that builds which share a directory also share their libraries.
//!
//! Cargo gives a library the features that the selected packages ask for. If two builds differ in one
//! feature, the second compiles that library and all its dependents again.

use super::Violation;
use crate::workspace::{BROKER, EXCLUDE_BENCH};
use crate::{cargo, ci, simulate};
use std::collections::BTreeSet;

/// The manifest that enables the features of the other builds.
const MANIFEST: &str = "broker/bin/Cargo.toml";

/// Compares the broker's build with the simulator's, and the smallest builds of tests with the largest.
pub(super) fn check() -> Result<Vec<Violation>, String> {
    let (programs, tests) = (["--edges", "no-dev"], ["--edges", "normal,build,dev"]);
    let broker = ["--package", BROKER];
    let both = tree(&programs, &simulate::BOTH_PROGRAMS)?;
    let mut violations = compare(&tree(&programs, &broker)?, &both, "dependencies");
    let smallest = tree(&tests, &broker)? + &tree(&tests, &ci::first_selection())?;
    violations.extend(compare(&smallest, &tree(&tests, EXCLUDE_BENCH)?, "dev-dependencies"));
    Ok(violations)
}

/// One line for each crate of a build: its name and version, `|`, and its features.
fn tree(edges: &[&str], selection: &[&str]) -> Result<String, String> {
    let mut tree = cargo::command(&["tree", "--locked", "--quiet", "--prefix=none", "--format={p}|{f}"]);
    crate::dist::output_of(tree.args(edges).args(selection))
}

/// Reports each crate of the `first` build that has other features in the `second`.
fn compare(first: &str, second: &str, table: &str) -> Vec<Violation> {
    let second = crates(second);
    let violation = |(name, features): &(&str, &str)| {
        let wanted = Vec::from_iter(second.iter().filter(|it| it.0 == *name).map(|it| it.1)).join(" or ");
        let why = format!(
            "{name} would be compiled twice, with the features [{features}] and [{wanted}]: enable the \
             missing ones in [{table}]"
        );
        Violation::new(MANIFEST, 0, why)
    };
    crates(first).difference(&second).map(violation).collect()
}

fn crates(tree: &str) -> BTreeSet<(&str, &str)> {
    // A star marks a crate whose dependencies are listed above.
    tree.lines().filter_map(|line| line.trim_end_matches(" (*)").split_once('|')).collect()
}

#[cfg(test)]
#[path = "features_test.rs"]
mod tests;

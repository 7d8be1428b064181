//! Checks that README.md lists exactly the APIs that the broker supports.
//!
//! Users choose a client by the README, and clients negotiate with the broker's API table, so the two must
//! match.

// The test reads README.md from disk.
#![allow(clippy::disallowed_methods)]

use std::collections::BTreeSet;

const README: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../README.md");

#[test]
fn readme_lists_the_supported_apis() {
    let text = std::fs::read_to_string(README).expect("README.md");
    let rows: Vec<&str> = text.lines().filter_map(|line| line.strip_prefix("| APIs | ")).collect();
    let [row] = rows[..] else { panic!("expected one row of APIs in README.md, found {}", rows.len()) };
    let (names, _) = row.split_once(", at every version").expect("the versions follow the API names");
    let listed: Vec<String> = names.split(", ").map(str::to_owned).collect();
    let offered: BTreeSet<String> =
        protocol::supported().iter().map(|supported| format!("{:?}", supported.key)).collect();
    assert_eq!(listed.iter().cloned().collect::<BTreeSet<_>>(), offered);
    assert_eq!(listed.len(), offered.len(), "an API is listed twice: {listed:?}");
}

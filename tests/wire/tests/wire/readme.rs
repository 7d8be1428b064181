//! Checks that README.md lists exactly the APIs that the broker supports.
//!
//! Users choose a client by the README, and clients negotiate with the broker's API table, so the two must
//! match.

use std::collections::BTreeSet;

const README: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../README.md");

#[test]
fn readme_lists_the_supported_apis() {
    let text = std::fs::read_to_string(README).expect("README.md");
    let names = |start: &str, end: &str| {
        let rows: Vec<&str> = text.lines().filter_map(|line| line.strip_prefix(start)).collect();
        let [row] = rows[..] else { panic!("expected one row {start:?} in README.md, found {}", rows.len()) };
        let (names, _) = row.split_once(end).unwrap_or_else(|| panic!("{end:?} follows the API names"));
        names.split(", ").map(str::to_owned)
    };
    let listed: Vec<String> =
        names("| APIs | ", ", at every version").chain(names("| placeholder APIs | ", ", which ")).collect();
    let offered: BTreeSet<String> =
        protocol::supported().iter().map(|supported| format!("{:?}", supported.key)).collect();
    assert_eq!(listed.iter().cloned().collect::<BTreeSet<_>>(), offered);
    assert_eq!(listed.len(), offered.len(), "an API is listed twice: {listed:?}");
}

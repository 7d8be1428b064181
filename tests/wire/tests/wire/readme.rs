//! Checks that README.md links to a list of exactly the APIs that the broker supports.
//!
//! Users choose a client by that list, and clients negotiate with the broker's API table, so the two must
//! match.

use std::collections::BTreeSet;

const APIS: &str = "docs/reference/apis.md";

#[test]
fn readme_links_to_the_list_of_supported_apis() {
    let read =
        |name| std::fs::read_to_string(format!("{}/../../{name}", env!("CARGO_MANIFEST_DIR"))).expect(name);
    assert!(read("README.md").contains(&format!("]({APIS})")));
    let on_broker_listener = |line: &str| match line.split('|').map(str::trim).collect::<Vec<_>>()[..] {
        ["", key, name, versions, ..] if key.parse::<i16>().is_ok() && !versions.is_empty() => {
            Some(name.to_owned())
        }
        _ => None,
    };
    let listed: Vec<String> = read(APIS).lines().filter_map(on_broker_listener).collect();
    let offered: BTreeSet<String> =
        protocol::supported().iter().map(|supported| format!("{:?}", supported.key)).collect();
    assert_eq!(listed.iter().cloned().collect::<BTreeSet<_>>(), offered);
    assert_eq!(listed.len(), offered.len(), "an API is listed twice: {listed:?}");
}

//! Tests the options, and that this command agrees with the files that it uses.

use super::*;

fn parse(words: &str) -> Result<Options, String> {
    arguments::parse(&words.split_whitespace().map(str::to_string).collect::<Vec<_>>())
}

#[test]
fn partial_run_writes_the_page_only_on_request() {
    for (words, writes) in [
        ("", true),
        ("--binary b", true),
        ("--fault kill", false),
        ("--only kafka", false),
        ("--fault kill --record", true),
    ] {
        assert_eq!(parse(words).unwrap().writes_page(), writes, "{words}");
    }
    assert!(parse("--only kafka --record").is_err());
    assert!(parse("--fault kill,flood").is_err_and(|why| why.contains("'flood'")));
}

/// The driver's tests check the page against its own list of faults.
#[test]
fn faults_are_the_sections_of_the_page() {
    let page = std::fs::read_to_string(cargo::root().join(PAGE)).unwrap();
    let markers = page.lines().filter_map(|line| line.strip_prefix("<!-- cargo xtask chaos compare writes "));
    assert_eq!(Vec::from_iter(markers.filter_map(|rest| rest.strip_suffix(" from here -->"))), FAULTS);
}

#[test]
fn kafkajs_version_is_read_from_the_conformance_tests() {
    assert!(kafkajs().unwrap().starts_with("kafkajs@2."));
}

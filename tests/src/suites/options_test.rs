//! Tests for parsing the command line of the suites.

use super::*;

#[test]
fn names_select_suites() {
    assert_eq!(Options::parse_from(["suites"]).suites().len(), SUITES.len());
    let options = Options::parse_from(["suites", SUITES[1].name, "--rounds", "1", SUITES[0].name]);
    let names: Vec<&str> = options.suites().iter().map(|suite| suite.name).collect();
    assert_eq!((names, options.rounds), (vec![SUITES[1].name, SUITES[0].name], 1));
    assert!(Options::try_parse_from(["suites", "unknown"]).is_err());
}

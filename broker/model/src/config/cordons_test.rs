//! Tests the static validation of `cordoned.log.dirs`.

use super::super::properties;
use super::*;

fn start(cordoned: &str) -> Result<usize, String> {
    let text = format!("log.dirs=/a,/b\ncordoned.log.dirs={cordoned}");
    let settings = BrokerSettings::from_pairs(properties::parse(&text).unwrap());
    settings.map(|(_, notices)| notices.len()).map_err(|error| error.to_string())
}

#[test]
fn log_directories_and_the_wildcard_are_accepted_without_a_notice() {
    for cordoned in ["", "*", "/a", "/b, /a", "/a/"] {
        assert_eq!(start(cordoned), Ok(0), "{cordoned}");
    }
}

#[test]
fn other_entries_prevent_the_start() {
    assert!(start("/a,/c").unwrap_err().ends_with("must also be in log.dirs or log.dir"));
    assert!(start("*,/a").unwrap_err().ends_with("* cannot be combined with other entries"));
}

//! Tests the selection of stages, and that a failed command fails its stage.

use super::*;

fn selected(args: &[&str]) -> Option<Vec<&'static str>> {
    let options = Options::try_parse_from(["release-check"].iter().chain(args)).ok()?;
    Some(options.selected().map(|stage| stage.name).collect())
}

#[test]
fn stages_are_selected_by_name_or_from_one_on() {
    assert_eq!(selected(&[]).unwrap().len(), STAGES.len());
    assert_eq!(selected(&["hunt", "upgrade"]).unwrap(), ["upgrade", "hunt"]);
    assert_eq!(selected(&["--from", "hunt"]).unwrap(), ["hunt", "effects", "installs"]);
    assert_eq!(selected(&["hnut"]), None);
}

#[test]
fn later_success_does_not_hide_a_failure() {
    assert_eq!(run_all(&["--version"]), Ok(()));
    assert!(run_all(&["--no-such-option", "--version"]).unwrap_err().contains("--no-such-option"));
}

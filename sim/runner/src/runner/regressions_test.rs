//! Tests parsing of regression files and their expected violations.

use super::*;
use crate::runner::distribution;
use sim_checkers::checkers::Violation;

fn scenario() -> Scenario {
    distribution("slow_disk").unwrap().sample(1)
}

#[test]
fn leading_description_is_skipped() {
    let json = scenario().to_json();
    let described = format!("// Lost a name.\n//\n// I1, fixed since.\n{json}");
    assert_eq!(Scenario::from_json(strip_description(&described)), Ok(scenario()));
    assert_eq!(strip_description(&json), json);
    assert!(Scenario::from_json(strip_description(&format!("A story without marks.\n{json}"))).is_err());
}

#[test]
fn every_regression_has_description_and_parses() {
    for path in files() {
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.starts_with("// "), "{} has no description", path.display());
        read(&path).unwrap();
    }
}

#[test]
fn violations_must_match_expected_list() {
    let violation = |invariant: &str| Violation {
        invariant: invariant.into(),
        checker: "some_checker".into(),
        time: 0,
        what: "it broke".into(),
    };
    let ran = |ids: &[&str]| SeedResult {
        violations: ids.iter().map(|id| violation(id)).collect(),
        ..SeedResult::empty("slow_disk".into(), 1)
    };
    let fixed = scenario();
    assert_eq!(problems(&fixed, &ran(&[])), [""; 0]);
    assert_eq!(problems(&fixed, &ran(&["I1"])), ["I1 (some_checker) at 0.000000: it broke"]);
    let known = Scenario { expected: vec!["I1".into()], ..scenario() };
    assert_eq!(problems(&known, &ran(&["I1"])), [""; 0]);
    assert_eq!(problems(&known, &ran(&[])), ["I1 is expected to be violated, but it holds"]);
    assert_eq!(problems(&known, &ran(&["I1", "I2"])).len(), 1);
}

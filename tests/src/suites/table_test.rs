//! Tests that reasons survive regeneration of the table.

use super::*;
use crate::suite::{Outcome, Outcomes};

fn suite(tests: &[&str]) -> Results {
    let passed: Outcomes = tests.iter().map(|name| (name.to_string(), Outcome::Passed)).collect();
    let mut results = Results::new("a suite 1.0", "4.3.0");
    results.add_round(&passed);
    results
}

#[test]
fn a_reason_stays_as_long_as_its_difference() {
    let before = [("suite", suite(&["one", "two"]))];
    let (written, unexplained) = text(&before, &Reasons::new());
    assert_eq!(unexplained, 2);

    let explained = written.replace("| suite | one |  |", "| suite | one | no transactions | yet |");
    let after = [("suite", suite(&["one", "three"]))];
    let (written, unexplained) = text(&after, &reasons(&explained));
    assert_eq!(unexplained, 1);
    let differences = "| suite | one | no transactions | yet |\n| suite | three |  |\n";
    assert!(written.ends_with(differences), "{written}");
}

#[test]
fn a_reason_waits_until_its_suite_is_measured() {
    let test = ("other".to_string(), "one".to_string());
    let before = Reasons::from([(test, "no transactions yet".to_string())]);
    let (written, unexplained) = text(&[("suite", suite(&[]))], &before);
    assert_eq!((unexplained, reasons(&written)), (0, before));
}

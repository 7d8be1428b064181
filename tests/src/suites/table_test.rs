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
fn reason_is_kept_while_its_difference_exists() {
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
fn reason_is_kept_for_suite_without_results() {
    let test = ("other".to_string(), "one".to_string());
    let before = Reasons::from([(test, "no transactions yet".to_string())]);
    let (written, unexplained) = text(&[("suite", suite(&[]))], &before);
    assert_eq!((unexplained, reasons(&written)), (0, before));
}

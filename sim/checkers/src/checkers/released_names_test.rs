//! Tests that a renamed checker has both of its names.

use crate::checkers::liveness::progress::Progress;
use crate::checkers::{Checkers, Seen};
use crate::time::START;

#[test]
fn violation_keeps_the_released_name() {
    let mut checkers = Checkers::only(Progress::Recovery);
    checkers.observe(START, &Seen::Stuck { what: "no leader" });
    let violation = &checkers.violations()[0];
    assert_eq!((violation.checker.as_str(), violation.checker_name()), ("quiet", "cluster_recovery"));
    let names = ["I23", "quiet", "cluster_recovery", "settled", "idle_logs"];
    assert_eq!(names.map(|name| violation.is_of(name)), [true, true, true, false, false]);
}

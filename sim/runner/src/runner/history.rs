//! `check-history FILE`: checks a history written by any program, against any broker.

use sim_checkers::checkers::Checkers;
use sim_checkers::history::{self, Step};

/// Reads a file of JSON lines and prints its violations.
pub fn check(path: &str) -> Result<(), String> {
    let text = std::fs::read_to_string(path).map_err(|e| format!("{path}: {e}"))?;
    let entries = history::parse(&text).map_err(|e| format!("{path}: {e}"))?;
    let mut checkers = Checkers::of_history();
    let (mut invoked, mut ok, mut fail, mut info) = (0u64, 0u64, 0u64, 0u64);
    for entry in &entries {
        match &entry.step {
            Step::Invoke { .. } => invoked += 1,
            Step::Ok { .. } => ok += 1,
            Step::Fail { .. } => fail += 1,
            Step::Info { .. } => info += 1,
            Step::Note { .. } => {}
        }
        checkers.entry(entry);
    }
    println!("{path}: {invoked} operations, {ok} ok, {fail} fail, {info} info");
    for violation in checkers.violations() {
        println!("{} ({}) at {}: {}", violation.invariant, violation.checker, violation.time, violation.what);
    }
    match checkers.violations().len() {
        0 => Ok(()),
        count => Err(format!("{count} violations")),
    }
}

//! Counts passed, failed and skipped checks for the summary line, which people and programs read.

use std::fmt;
use std::ops::AddAssign;

/// Counts of checks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    pub passed: u64,
    pub failed: u64,
    pub skipped: u64,
}

impl Tally {
    /// Completes the counts of a stage. A stage without tests counts as one check.
    pub(super) fn end_stage(&mut self, succeeded: bool, skipped: u64) {
        if *self != Tally::default() {
            // The test runner reported the skipped tests as passed.
            self.passed -= skipped.min(self.passed);
        } else if !succeeded {
            self.failed += 1;
        } else if skipped == 0 {
            self.passed += 1;
        }
        self.skipped += skipped;
    }

    /// Adds the counts from a test runner's summary line (`test result: ok. 18 passed; 0 failed; ...`).
    /// Ignores other lines.
    pub(super) fn read(&mut self, line: &str) {
        let Some((_, counts)) = line.split_once("test result: ") else { return };
        for part in counts.split(['.', ';']) {
            let mut words = part.split_whitespace();
            let (Some(number), Some(what)) =
                (words.next().and_then(|word| word.parse::<u64>().ok()), words.next())
            else {
                continue;
            };
            match what {
                "passed" => self.passed += number,
                "failed" => self.failed += number,
                _ => {}
            }
        }
    }
}

impl AddAssign for Tally {
    fn add_assign(&mut self, other: Tally) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.skipped += other.skipped;
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed, {} failed, {} skipped", self.passed, self.failed, self.skipped)
    }
}

#[cfg(test)]
#[path = "tally_test.rs"]
mod tests;

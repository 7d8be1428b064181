//! Counts passed, failed and skipped checks for the summary line, which people and programs read.

use std::fmt;

/// Counts of checks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    pub passed: u64,
    pub failed: u64,
    pub skipped: u64,
}

impl Tally {
    /// Completes the counts of a stage that began at `before`. A stage without tests counts as one check.
    pub(super) fn end_stage(&mut self, before: Tally, succeeded: bool, skipped: u64) {
        if *self != before {
            // The test runner reported the skipped tests as passed.
            self.passed -= skipped.min(self.passed - before.passed);
        } else if !succeeded {
            self.failed += 1;
        } else if skipped == 0 {
            self.passed += 1;
        }
        self.skipped += skipped;
    }

    /// Adds the counts from the last line of another `xtask ci`. Returns false for any other line.
    pub(super) fn add_summary(&mut self, line: &str) -> bool {
        let words: Vec<&str> = line.split(' ').collect();
        let [passed, "passed,", failed, "failed,", skipped, "skipped"] = words[..] else { return false };
        let [Ok(passed), Ok(failed), Ok(skipped)] = [passed, failed, skipped].map(str::parse::<u64>) else {
            return false;
        };
        self.passed += passed;
        self.failed += failed;
        self.skipped += skipped;
        true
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

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed, {} failed, {} skipped", self.passed, self.failed, self.skipped)
    }
}

#[cfg(test)]
#[path = "tally_test.rs"]
mod tests;

//! Groups failed runs by cause.
//!
//! Two runs have the same cause if their first violations are of one checker and differ only in numbers and
//! in names that contain a number, or if they are panics or checks of a core in the same place.

use super::one::{CountedResult, printable};
use sim_checkers::checkers::Violation;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Later words of a violation usually list the details of one run.
const WORDS_MAX: usize = 24;

/// The lines that list the causes, the most frequent first, each with its run that fails earliest.
pub(super) fn describe(failures: &[CountedResult]) -> Vec<String> {
    let mut groups: BTreeMap<String, Vec<(u64, &CountedResult)>> = BTreeMap::new();
    for failure in failures {
        if let Some(first) = failure.result.violations.first() {
            groups.entry(cause(first)).or_default().push((first.time, failure));
        }
    }
    let mut groups = Vec::from_iter(groups);
    groups.sort_by_key(|(_, runs)| Reverse(runs.len()));
    let mut lines = Vec::from_iter((!groups.is_empty()).then(|| "failures by cause:".to_owned()));
    for (cause, runs) in groups {
        lines.push(format!("{:>5}  {}", runs.len(), printable(&cause)));
        let earliest = runs.iter().min_by_key(|(time, _)| time);
        lines.extend(earliest.map(|(_, run)| format!("       {}", run.replay_command())));
    }
    lines
}

fn cause(Violation { invariant, checker, what, .. }: &Violation) -> String {
    if let Some(place) = what.split_once("panicked at ").and_then(|(_, rest)| rest.split(' ').next()) {
        return format!("panic at {}", place.trim_end_matches(':'));
    }
    if checker == super::cores::CHECKER {
        return format!("the check at {}", what.split(": ").next().unwrap_or_default());
    }
    let has_digit = |word: &str| word.contains(|c: char| c.is_ascii_digit());
    let mut words: Vec<&str> =
        what.split_whitespace().map(|word| if has_digit(word) { "#" } else { word }).collect();
    words.dedup();
    words.truncate(WORDS_MAX);
    format!("{invariant} ({checker}): {}", words.join(" "))
}

#[cfg(test)]
#[path = "failure_groups_test.rs"]
mod tests;

//! Groups failed runs by cause.
//!
//! Two runs have the same cause if their first violations are of one checker and differ only in numbers and
//! in names that contain a number, or if they are panics or checks of a core in the same place.

use super::effects::LINE_WIDTH;
use super::one::{CountedResult, printable};
use sim_checkers::checkers::Violation;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Later words of a violation usually list the details of one run.
const WORDS_MAX: usize = 24;

/// The lines that list up to `causes_max` causes, the most frequent first, each with its run that fails
/// earliest. `cpu_hours` is the time of all runs.
pub(super) fn describe(failures: &[CountedResult], cpu_hours: f64, causes_max: usize) -> Vec<String> {
    let mut groups: BTreeMap<String, Vec<(&Violation, &CountedResult)>> = BTreeMap::new();
    for failure in failures {
        if let Some(first) = failure.result.violations.first() {
            groups.entry(cause(first)).or_default().push((first, failure));
        }
    }
    let mut groups = Vec::from_iter(groups.into_values());
    groups.sort_by_key(|runs| Reverse(runs.len()));
    // A worker that aborts reports no time.
    let rate =
        |runs: usize| if cpu_hours > 0.0 { format!("{:.1}", runs as f64 / cpu_hours) } else { "?".into() };
    let title = format!("failures by cause, {} per CPU hour in total:", rate(failures.len()));
    let mut lines = Vec::from_iter((!groups.is_empty()).then_some(title));
    for runs in groups.iter().take(causes_max) {
        let fastest = runs.iter().min_by_key(|(first, run)| (first.time, run.result.cpu_nanos));
        let (Violation { invariant, checker, what, .. }, run) = fastest.expect("a group has a run");
        let what = &what[what.find("panicked at ").unwrap_or(0)..];
        lines.push(one_line(&format!(
            "{:>5}  ({}/h) {invariant} ({checker}): {what}",
            runs.len(),
            rate(runs.len())
        )));
        lines.push(format!("       {}", run.replay_command()));
    }
    if groups.len() > causes_max {
        lines.push(format!("       further causes: {}", groups.len() - causes_max));
    }
    lines
}

/// The first line of a text, truncated to the width of the screen.
pub(super) fn one_line(text: &str) -> String {
    let line = printable(text.lines().next().unwrap_or_default());
    match line.char_indices().nth(LINE_WIDTH - 1) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line,
    }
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

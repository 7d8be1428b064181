//! The regressions: concrete scenarios that once exposed a bug.
//!
//! Each file in `scenarios/regressions` is a scenario in JSON, preceded by `//` lines that describe the bug.
//! A scenario is stored instead of a seed because a seed's meaning changes with its distribution. A
//! regression reproduces its bug only while the code runs in roughly the same order, so `cargo xtask mutants`
//! reintroduces the bug and checks that it is still found.

use super::checkout;
use super::one::SeedResult;
use sim_scenario::scenario::Scenario;
use std::path::{Path, PathBuf};

/// Reads a scenario from a file, skipping its description.
pub fn read(path: &Path) -> Result<Scenario, String> {
    let text = checkout::read(path).map_err(|e| format!("{}: {e}", path.display()))?;
    Scenario::from_json(strip_description(text.trim_start_matches('\u{feff}')))
        .map_err(|e| format!("{}: {e}", path.display()))
}

/// The text after the leading `//` lines.
fn strip_description(text: &str) -> &str {
    let description_len: usize =
        text.split_inclusive('\n').take_while(|line| line.starts_with("//")).map(str::len).sum();
    &text[description_len..]
}

/// The project's regressions, sorted by name.
pub fn files() -> Vec<PathBuf> {
    checkout::list(&super::scenarios_dir().join("regressions"), "json").unwrap_or_default()
}

/// The lines to print if the regression in `file` has failed.
pub fn describe_failure(file: &Path, scenario: &Scenario, result: &SeedResult) -> Option<String> {
    let problems = problems(scenario, result);
    if problems.is_empty() {
        return None;
    }
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let replay = format!("replay: {} scenarios/regressions/{name}", checkout::run_command());
    Some(format!("FAILED regressions/{name}\n  {}\n  {replay}", problems.join("\n  ")))
}

/// The unexpected violations, and the expected ones that did not occur.
fn problems(scenario: &Scenario, result: &SeedResult) -> Vec<String> {
    let unexpected = result.violations.iter().filter(|v| !scenario.expected.contains(&v.invariant));
    let mut problems: Vec<String> = unexpected
        .map(|v| format!("{} ({}) at {:.6}: {}", v.invariant, v.checker, v.time as f64 / 1e9, v.what))
        .collect();
    let fixed = scenario.expected.iter().filter(|id| result.violations.iter().all(|v| v.invariant != **id));
    problems.extend(fixed.map(|id| format!("{id} is expected to be violated, but it holds")));
    problems
}

#[cfg(test)]
#[path = "regressions_test.rs"]
mod tests;

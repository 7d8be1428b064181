//! Runs the regressions: concrete scenarios that once exposed a bug.
//!
//! Each file in `scenarios/regressions` is a scenario in JSON, preceded by `//` lines that describe the bug.
//! A scenario is stored instead of a seed because a seed's meaning changes with its distribution. A
//! regression reproduces its bug only while the code runs in roughly the same order, so `cargo xtask mutants`
//! reintroduces the bug and checks that it is still found.

use super::one::{Ran, panicked};
use super::worker::Worker;
use crate::scenario::Scenario;
use std::path::{Path, PathBuf};

/// Reads a scenario from a file, skipping its description.
pub fn read(path: &Path) -> Result<Scenario, String> {
    let text = std::fs::read_to_string(path).map_err(|e| format!("{}: {e}", path.display()))?;
    Scenario::from_json(below_story(&text)).map_err(|e| format!("{}: {e}", path.display()))
}

/// The text after the leading `//` lines.
fn below_story(text: &str) -> &str {
    let story: usize =
        text.split_inclusive('\n').take_while(|line| line.starts_with("//")).map(str::len).sum();
    &text[story..]
}

/// The project's regressions, sorted by name.
pub fn files() -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(super::scenarios_dir().join("regressions")) else {
        return Vec::new();
    };
    let mut paths: Vec<PathBuf> = entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "json"));
    paths.sort();
    paths
}

/// Runs each regression in a fresh process and, with `twice`, again in one shared process. Returns the number
/// of failures.
pub fn run(twice: bool) -> Result<usize, String> {
    let (mut fresh, mut lasting) = (Worker::fresh(), Worker::lasting());
    let paths = files();
    let mut failed = 0;
    for path in &paths {
        let scenario = read(path)?;
        let mut ran = fresh.run(&scenario)?;
        if twice {
            let again = lasting.run(&scenario)?;
            if again.hash != ran.hash {
                let what = format!("two processes disagree: {} and {}", ran.hash, again.hash);
                ran.violations.push(panicked(what));
            }
        }
        let flaws = flaws(&scenario, &ran);
        if !flaws.is_empty() {
            failed += 1;
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            println!("FAILED regressions/{name}");
            flaws.iter().for_each(|flaw| println!("  {flaw}"));
            println!("  replay: cargo xtask simulate scenarios/regressions/{name}");
        }
    }
    println!("regressions: {} scenarios; {failed} failed", paths.len());
    Ok(failed)
}

/// The unexpected violations, and the expected ones that did not occur.
fn flaws(scenario: &Scenario, ran: &Ran) -> Vec<String> {
    let unexpected = ran.violations.iter().filter(|v| !scenario.expected.contains(&v.invariant));
    let mut flaws: Vec<String> = unexpected
        .map(|v| format!("{} ({}) at {:.6}: {}", v.invariant, v.checker, v.time as f64 / 1e9, v.what))
        .collect();
    let mended = scenario.expected.iter().filter(|id| ran.violations.iter().all(|v| v.invariant != **id));
    flaws.extend(mended.map(|id| format!("{id} is expected to break, and holds")));
    flaws
}

#[cfg(test)]
#[path = "regressions_test.rs"]
mod tests;

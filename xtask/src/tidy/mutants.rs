//! Checks that every mutant is still valid: its text occurs exactly once, and its scenario and checker exist.
//! A blind mutant must name neither.
//!
//! `cargo xtask mutants` also detects this, but it builds for minutes and does not run on every change.

use super::{File, Violation};
use crate::mutants::file::{self, BLIND_SET, Keys, Mutant, TARGETED_SET};
use std::collections::BTreeMap;

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    let texts: BTreeMap<&str, &str> =
        files.iter().map(|file| (file.path.as_str(), file.text.as_str())).collect();
    let mut violations = Vec::new();
    for file in files {
        let (id, keys) = match file.path.strip_suffix(".toml").and_then(|path| path.rsplit_once('/')) {
            Some((TARGETED_SET, id)) => (id, Keys::Targeted),
            Some((BLIND_SET, id)) => (id, Keys::Edit),
            _ => continue,
        };
        match file::parse(id, &file.text, keys) {
            Ok(mutant) if mutant.not_applicable.is_some() => {}
            Ok(mutant) => {
                let wrong = problems(&mutant, keys, &texts).into_iter();
                violations.extend(wrong.map(|why| Violation::new(&file.path, 0, why)));
            }
            Err(why) => violations.push(Violation::new(&file.path, 0, why)),
        }
    }
    violations
}

/// The problems that prevent a mutant from being applied and detected.
fn problems(mutant: &Mutant, keys: Keys, texts: &BTreeMap<&str, &str>) -> Vec<String> {
    let mut problems = Vec::new();
    match texts.get(mutant.file.as_str()) {
        Some(text) => problems.extend(mutant.apply(text).err()),
        None => problems.push(format!("{} does not exist", mutant.file)),
    }
    if keys == Keys::Edit {
        if !(mutant.scenario.is_empty() && mutant.invariant.is_empty() && mutant.seeds_max == 0) {
            problems.push("a blind mutant has no scenario, invariant or seeds_max".to_string());
        }
        return problems;
    }
    let scenario = format!("scenarios/{}.toml", mutant.scenario);
    if !texts.contains_key(scenario.as_str()) {
        problems.push(format!("{scenario} does not exist"));
    }
    let file_name = format!("/{}.rs", mutant.invariant);
    let has_checker =
        texts.keys().any(|path| path.starts_with("sim/checkers/src/checkers/") && path.ends_with(&file_name));
    // Some bugs trigger one of the broker's assertions before a checker sees their effect.
    if !has_checker && mutant.invariant != "panic" {
        problems.push(format!("sim/checkers/src/checkers{file_name} does not exist"));
    }
    problems
}

#[cfg(test)]
#[path = "mutants_test.rs"]
mod tests;

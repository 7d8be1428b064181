//! Checks that every mutant is still valid: its text occurs exactly once, and its scenario and checker exist.
//! A blind mutant must name neither. Every checker and every machine of `sim/cores` needs a targeted mutant.
//! So does every regression scenario, because only its mutant shows that it still detects its bug.
//!
//! `cargo xtask mutants` also detects an invalid mutant, but it builds for minutes and does not run on
//! every change.

use super::{File, Violation};
use crate::mutants::file::{self, BLIND_SETS, CORE_PREFIX, Keys, Mutant, TARGETED_SET};
use std::collections::BTreeMap;

const CHECKERS: &str = "sim/checkers/src/checkers/";
/// The file with the table of machines.
const CORES: &str = "sim/cores/src/lib.rs";
/// The checker of every machine.
const MODEL: &str = "model";
const REGRESSIONS: &str = "scenarios/regressions/";
const UNNAMED_REGRESSION: &str =
    "no mutant in scenarios/mutants has this file's name: add one, or replace the file with a directed test";

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    let texts: BTreeMap<&str, &str> =
        files.iter().map(|file| (file.path.as_str(), file.text.as_str())).collect();
    let (mut violations, mut applicable) = (Vec::new(), Vec::new());
    for file in files {
        let (id, keys) = match file.path.strip_suffix(".toml").and_then(|path| path.rsplit_once('/')) {
            Some((TARGETED_SET, id)) => (id, Keys::Targeted),
            Some((set, id)) if BLIND_SETS.contains(&set) => (id, Keys::Edit),
            _ => continue,
        };
        match file::parse(id, &file.text, keys) {
            Ok(mutant) if mutant.not_applicable.is_some() => {}
            Ok(mutant) => {
                let wrong = problems(&mutant, keys, &texts).into_iter();
                violations.extend(wrong.map(|why| Violation::new(&file.path, 0, why)));
                if keys == Keys::Targeted {
                    applicable.push(mutant);
                }
            }
            Err(why) => violations.push(Violation::new(&file.path, 0, why)),
        }
    }
    let missing =
        |path, name: &str| Violation::new(path, 0, format!("{name} needs a mutant in {TARGETED_SET}"));
    for (path, checker) in checkers(&texts) {
        if !applicable.iter().any(|mutant| mutant.invariant == checker) {
            violations.push(missing(path, checker));
        }
    }
    for core in cores(&texts) {
        if !applicable.iter().any(|mutant| mutant.scenario == core && mutant.invariant == MODEL) {
            violations.push(missing(CORES, &core));
        }
    }
    for file in files {
        if let Some(regression) = file.path.strip_prefix(REGRESSIONS)
            && !applicable.iter().any(|mutant| regression == format!("{}.json", mutant.id))
        {
            violations.push(Violation::new(&file.path, 0, UNNAMED_REGRESSION));
        }
    }
    violations
}

/// The path and the name of each checker. A checker has the name of its file, unless the file lists several
/// names with their invariants.
fn checkers<'a>(texts: &BTreeMap<&'a str, &'a str>) -> Vec<(&'a str, &'a str)> {
    let sources = texts.iter().filter(|(path, text)| {
        path.starts_with(CHECKERS) && !path.ends_with("_test.rs") && text.contains("impl Checker for ")
    });
    let names = |(&path, &text): (&&'a str, &&'a str)| {
        let listed = |line: &'a str| Some(line.split_once("=> (\"")?.1.split_once("\", \"I")?.0);
        let mut names: Vec<&str> = text.lines().filter_map(listed).collect();
        if names.is_empty() {
            names.extend(path.rsplit_once('/').and_then(|(_, file)| file.strip_suffix(".rs")));
        }
        names.into_iter().map(move |name| (path, name))
    };
    sources.flat_map(names).collect()
}

/// The scenario name of each machine.
fn cores(texts: &BTreeMap<&str, &str>) -> Vec<String> {
    let lines = texts.get(CORES).copied().unwrap_or_default().lines();
    let rows = lines.skip_while(|line| *line != "cores! {").take_while(|line| *line != "}");
    rows.filter_map(|row| Some(format!("{CORE_PREFIX}{}", row.split('"').nth(1)?))).collect()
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
    let Mutant { scenario, invariant, .. } = mutant;
    // Some bugs trigger one of the broker's assertions before a checker sees their effect.
    let panics = invariant == "panic";
    if scenario.starts_with(CORE_PREFIX) {
        if !cores(texts).contains(scenario) {
            problems.push(format!("{scenario} is not in {CORES}"));
        }
        if invariant != MODEL && !panics {
            problems.push(format!("the checker of a core is {MODEL}"));
        }
        return problems;
    }
    let path = format!("scenarios/{scenario}.toml");
    if scenario != "swarm" && !texts.contains_key(path.as_str()) {
        problems.push(format!("{path} does not exist"));
    }
    let file_name = format!("/{invariant}.rs");
    let has_file = texts.keys().any(|path| path.starts_with(CHECKERS) && path.ends_with(&file_name));
    if !panics && !has_file && !checkers(texts).iter().any(|(_, name)| name == invariant) {
        problems.push(format!("{CHECKERS}{invariant}.rs does not exist"));
    }
    problems
}

#[cfg(test)]
#[path = "mutants_test.rs"]
mod tests;

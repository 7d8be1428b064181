//! Maintains `scenarios/mutants/LEDGER.md`, which records the seeds that each mutant needed and the commit
//! tested.
//!
//! Running a mutant replaces its row and keeps the other rows.

use super::MutantResult;
use super::file::{self, Mutant};
use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

/// The path of the ledger.
const LEDGER: &str = "scenarios/mutants/LEDGER.md";

const HEAD: &str = "# Mutants

Bugs that others had, or this project, planted on purpose: how many seeds of a scenario it took until the invariant fired \
that must (`cargo xtask mutants --ledger`), and whether the regression of the same name, if there is one, still shows it.

| mutant | where it is known from | scenario | invariant | seeds to its death | regression | commit |
|-|-|-|-|-|-|-|
";

/// Writes the row of a mutant that was run at this commit.
pub(super) fn write(root: &Path, mutant: &Mutant, result: &MutantResult, commit: &str) -> Result<(), String> {
    let path = root.join(LEDGER);
    let before = std::fs::read_to_string(&path).unwrap_or_default();
    std::fs::write(&path, with_row(&before, mutant, result, commit))
        .map_err(|error| format!("{}: {error}", path.display()))
}

/// The mutants that have a row, each as it was in the commit that added its row.
pub(super) fn tried(root: &Path) -> Result<Vec<Mutant>, String> {
    let rows = rows(&git(root, &["blame", "--porcelain", "--", LEDGER])?);
    let at_commit = |(id, commit): &(String, String)| {
        let path = format!("scenarios/mutants/{id}.toml");
        let text = match commit.trim_matches('0') {
            // The row is uncommitted, and the mutant may be too.
            "" => std::fs::read_to_string(root.join(&path)).ok()?,
            _ => git(root, &["show", &format!("{commit}:{path}")]).ok()?,
        };
        file::parse(id, &text).ok()
    };
    Ok(rows.iter().filter_map(at_commit).collect())
}

/// Parses `git blame --porcelain` of the ledger into each row's mutant and commit. The commit is all zeros
/// for an uncommitted row.
fn rows(blame: &str) -> Vec<(String, String)> {
    let (mut rows, mut commit) = (Vec::new(), "");
    for line in blame.lines() {
        // Each content line starts with a tab, and its header starts with the commit hash.
        if let Some(row) = line.strip_prefix('\t') {
            rows.extend(id(row).map(|id| (id.to_string(), commit.to_string())));
        } else if let Some((word, _)) = line.split_once(' ')
            && word.len() >= 40
            && word.bytes().all(|byte| byte.is_ascii_hexdigit())
        {
            commit = word;
        }
    }
    rows
}

/// The mutant ID of a line, if the line is a row.
fn id(line: &str) -> Option<&str> {
    Some(line.strip_prefix("| ")?.split_once(" |")?.0)
}

fn git(root: &Path, arguments: &[&str]) -> Result<String, String> {
    let output = Command::new("git").current_dir(root).args(arguments).output();
    let output = output.map_err(|error| format!("git: {error}"))?;
    if !output.status.success() {
        return Err(format!("git {}: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Returns the ledger with the row inserted, sorted by mutant.
fn with_row(before: &str, mutant: &Mutant, result: &MutantResult, commit: &str) -> String {
    let row = row(mutant, result, commit);
    let mut rows: BTreeMap<&str, &str> =
        before.lines().skip(HEAD.lines().count()).filter_map(|line| Some((id(line)?, line))).collect();
    rows.insert(&mutant.id, &row);
    let mut text = HEAD.to_string();
    rows.into_values().for_each(|row| text.extend([row, "\n"]));
    text
}

fn row(mutant: &Mutant, result: &MutantResult, commit: &str) -> String {
    let Mutant { id, source, scenario, invariant, .. } = mutant;
    let (seeds, regression) = match result {
        MutantResult::Killed { seeds, regression, .. } => {
            let regression = match regression {
                Some(true) => "shows it",
                Some(false) => "has faded",
                None => "",
            };
            (seeds.clone(), regression)
        }
        result => (result.to_string(), ""),
    };
    format!("| {id} | {source} | {scenario} | {invariant} | {seeds} | {regression} | {commit} |")
}

#[cfg(test)]
#[path = "ledger_test.rs"]
mod tests;

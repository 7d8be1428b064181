//! A copy of the tree in which one mutant at a time is applied, built and run.

use super::file::Mutant;
use super::{MutantResult, copy};
use crate::{cargo, simulate};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

/// One worker's copy of the tree. Its build output is kept, so only the crates that a mutant affects are
/// recompiled.
pub(super) struct Worktree {
    /// The copy of the tree.
    tree: PathBuf,
    /// The build output directory.
    target: PathBuf,
    /// The number of cores for this worker's builds.
    cores: usize,
}

impl Worktree {
    /// Creates or refreshes the copy with this number from the current tree.
    pub(super) fn new(root: &Path, number: usize, cores: usize) -> Result<Worktree, String> {
        let folder = cargo::target_dir().join("mutants").join(number.to_string());
        let worktree = Worktree { tree: folder.join("tree"), target: folder.join("target"), cores };
        copy::refresh(root, &worktree.tree)?;
        Ok(worktree)
    }

    /// Applies a mutant, runs it, and reverts it.
    pub(super) fn test_mutant(&self, mutant: &Mutant) -> Result<MutantResult, String> {
        let path = self.tree.join(&mutant.file);
        let failed = |error| format!("{}: {error}", path.display());
        let original = std::fs::read_to_string(&path).map_err(failed)?;
        std::fs::write(&path, mutant.apply(&original)?).map_err(failed)?;
        let result = self.run(mutant);
        std::fs::write(&path, original).map_err(failed)?;
        result
    }

    fn run(&self, mutant: &Mutant) -> Result<MutantResult, String> {
        let binary = simulate::build(&self.tree, &self.target, "mutants", self.cores)?;
        let result = self.search_seeds(mutant, &binary)?;
        let mut paths =
            mutant.names().map(|name| self.tree.join(format!("scenarios/regressions/{name}.json")));
        let regression = paths.find(|path| path.is_file()).unwrap_or_default();
        match result {
            MutantResult::Killed { seed, seeds, .. } if regression.is_file() => {
                let regression = Some(detects(mutant, &binary, &regression)?);
                Ok(MutantResult::Killed { seed, seeds, regression })
            }
            result => Ok(result),
        }
    }

    /// Runs seeds until the invariant fails. They run one at a time, so the count is the same on every
    /// machine.
    fn search_seeds(&self, mutant: &Mutant, binary: &Path) -> Result<MutantResult, String> {
        let seeds = format!("0..{}", mutant.seeds_max);
        let kept = self.target.join("kept").display().to_string();
        let words = ["run", &mutant.scenario, "--until-failure", "--invariant", &mutant.invariant];
        let words = [&words[..], &["--jobs", "1", "--seeds", &seeds, "--keep", &kept]].concat();
        Ok(parse_result(&stdout(&output(binary, &words)?), mutant))
    }
}

/// Whether a concrete scenario makes the invariant fail.
fn detects(mutant: &Mutant, binary: &Path, scenario: &Path) -> Result<bool, String> {
    let output = output(binary, &["run", &scenario.display().to_string()])?;
    if mutant.invariant == "panic" && output.status.code().is_none() {
        // A panic aborts a single-scenario run before it prints a result.
        return Ok(true);
    }
    let fired = format!("({})", mutant.invariant);
    Ok(stdout(&output).lines().any(|line| line.starts_with("VIOLATED ") && line.contains(&fired)))
}

/// Runs the simulator and returns its output, regardless of the exit status.
fn output(binary: &Path, words: &[&str]) -> Result<Output, String> {
    let run = Command::new(binary).args(words).stderr(Stdio::null()).output();
    run.map_err(|error| format!("{}: {error}", binary.display()))
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Parses the simulator's result.
fn parse_result(text: &str, mutant: &Mutant) -> MutantResult {
    let killed = text.lines().find_map(|line| line.strip_prefix("KILLED by seed "));
    if let Some((seed, seeds)) = killed.and_then(|rest| rest.split_once(" after ")) {
        let seeds = seeds.trim_end_matches(" seeds").to_string();
        return MutantResult::Killed { seed: seed.to_string(), seeds, regression: None };
    }
    let other = text.lines().find(|line| line.starts_with("  ") && line.contains('('));
    let other =
        other.map_or("no invariant failed".to_string(), |line| format!("another invariant failed:{line}"));
    MutantResult::Survived(format!("{} seeds of {}; {other}", mutant.seeds_max, mutant.scenario))
}

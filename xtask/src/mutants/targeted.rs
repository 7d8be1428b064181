//! `cargo xtask mutants`: runs each mutant with the scenario that it names, until its checker fails.

use super::binaries::{Binaries, Simulator};
use super::file::{self, Keys, Mutant, TARGETED_SET};
use super::{Options, results, select};
use crate::{Outcome, cargo};
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Output;

/// The result of running a mutant.
pub(super) enum MutantResult {
    Killed {
        seed: u64,
        /// The number of seeds needed.
        seeds: String,
        /// The other checkers that have failed in those seeds.
        others: BTreeSet<String>,
        /// Whether the regression scenario of the same name detects the mutant, if there is one.
        regression: Option<bool>,
    },
    Survived(String),
    NotApplicable(String),
    /// The edit no longer applies, or the result does not build.
    Stale(String),
}

impl std::fmt::Display for MutantResult {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            MutantResult::Killed { seed, seeds, regression, .. } => {
                write!(f, "killed by seed {seed}, after {seeds} seeds")?;
                match regression {
                    Some(true) => f.write_str("; its regression scenario detects it"),
                    Some(false) => f.write_str("; its regression scenario NO LONGER DETECTS IT"),
                    None => Ok(()),
                }
            }
            MutantResult::Survived(why) => write!(f, "SURVIVED: {why}"),
            MutantResult::NotApplicable(why) => write!(f, "not applicable: {why}"),
            MutantResult::Stale(why) => write!(f, "STALE: {why}"),
        }
    }
}

/// What the runs of one command have in common.
struct Runs<'a> {
    without_mutant: Simulator<'a>,
    regressions: PathBuf,
    /// Holds a directory of output for each mutant.
    folder: PathBuf,
}

pub(super) fn run(root: &Path, options: &Options) -> Outcome {
    let all = file::all(&root.join(TARGETED_SET), Keys::Targeted)?;
    let table = results::read(root)?;
    let mut alive = Vec::new();
    let mut report = |mutant: &Mutant, result: Result<MutantResult, String>| {
        let result = result.unwrap_or_else(MutantResult::Stale);
        println!("{:<38} {:<13} {result}", mutant.id, mutant.invariant);
        if matches!(result, MutantResult::Survived(_) | MutantResult::Stale(_)) {
            alive.push(mutant.id.clone());
        } else if matches!(result, MutantResult::Killed { regression: Some(false), .. }) {
            alive.push(format!("{} (by its regression scenario)", mutant.id));
        }
        if options.ledger { results::write(root, &all, mutant, &result) } else { Ok(()) }
    };
    let mut applicable = Vec::new();
    for mutant in select(&all, &options.ids)? {
        match &mutant.not_applicable {
            _ if options.missing && results::is_current(&table, mutant) => {}
            Some(why) => report(mutant, Ok(MutantResult::NotApplicable(why.clone())))?,
            None => applicable.push(mutant),
        }
    }
    if !applicable.is_empty() {
        let folder = cargo::target_dir().join("mutants/targeted");
        let binaries = Binaries::build(root, &all, options.profile(), &folder)?;
        let runs = Runs {
            without_mutant: binaries.without_mutant(),
            regressions: root.join("scenarios/regressions"),
            folder: folder.join("runs"),
        };
        binaries.test_each(&applicable, options.jobs(), |mutant, with| runs.run_one(mutant, with), report)?;
    }
    alive.sort_unstable();
    if alive.is_empty() { Ok(()) } else { Err(format!("not killed: {}", alive.join(", "))) }
}

impl Runs<'_> {
    fn run_one(&self, mutant: &Mutant, simulator: Simulator<'_>) -> Result<MutantResult, String> {
        let folder = self.folder.join(&mutant.id);
        let (seed, seeds, others) = match search_seeds(mutant, simulator, 0..mutant.seeds_max, &folder)? {
            MutantResult::Killed { seed, seeds, others, .. } => (seed, seeds, others),
            result => return Ok(result),
        };
        let control = search_seeds(mutant, self.without_mutant, seed..seed + 1, &folder.join("control"))?;
        if matches!(control, MutantResult::Killed { .. }) {
            let why = format!("seed {seed} of {} also fails without the mutant", mutant.scenario);
            return Ok(MutantResult::Survived(why));
        }
        let path = self.regressions.join(format!("{}.json", mutant.id));
        let regression = path.is_file().then(|| detects(mutant, simulator, &path));
        Ok(MutantResult::Killed { seed, seeds, others, regression: regression.transpose()? })
    }
}

/// Runs seeds until the invariant fails. They run one at a time, so the count is the same on every machine.
/// `folder` gets the output and the failing scenarios.
fn search_seeds(
    mutant: &Mutant,
    simulator: Simulator<'_>,
    seeds: Range<u64>,
    folder: &Path,
) -> Result<MutantResult, String> {
    let (seeds, kept) = (format!("{}..{}", seeds.start, seeds.end), folder.display().to_string());
    let words = ["run", &mutant.scenario, "--until-failure", "--invariant", &mutant.invariant];
    let words = [&words[..], &["--jobs", "1", "--seeds", &seeds, "--keep", &kept]].concat();
    let output = output(simulator, &words)?;
    std::fs::create_dir_all(folder)
        .and_then(|()| std::fs::write(folder.join("log"), [&output.stdout[..], &output.stderr[..]].concat()))
        .map_err(|error| format!("{kept}: {error}"))?;
    Ok(parse_result(&stdout(&output), mutant))
}

/// Whether a concrete scenario makes the invariant fail.
fn detects(mutant: &Mutant, simulator: Simulator<'_>, scenario: &Path) -> Result<bool, String> {
    let output = output(simulator, &["run", &scenario.display().to_string()])?;
    if mutant.invariant == "panic" && output.status.code().is_none() {
        // A panic aborts a single-scenario run before it prints a result.
        return Ok(true);
    }
    let fired = format!("({})", mutant.invariant);
    Ok(stdout(&output).lines().any(|line| line.starts_with("VIOLATED ") && line.contains(&fired)))
}

/// Runs the simulator and returns its output, regardless of the exit status.
fn output(simulator: Simulator<'_>, words: &[&str]) -> Result<Output, String> {
    simulator.command(words).output().map_err(|error| format!("{}: {error}", simulator.binary.display()))
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// The checker in a violation's line, such as `  I1 (records_kept) at 1.5: …`.
fn checker(line: &str) -> Option<&str> {
    let (_, name) = line.strip_prefix("  ")?.split_once(") at ")?.0.split_once(" (")?;
    Some(name)
}

/// Parses the simulator's result.
fn parse_result(text: &str, mutant: &Mutant) -> MutantResult {
    let killed = text.lines().find_map(|line| line.strip_prefix("KILLED by seed "));
    if let Some((seed, seeds)) = killed.and_then(|rest| rest.split_once(" after "))
        && let Ok(seed) = seed.parse()
    {
        let seeds = seeds.trim_end_matches(" seeds").to_string();
        let others = text.lines().filter_map(checker).filter(|it| *it != mutant.invariant);
        let others = others.map(str::to_owned).collect();
        return MutantResult::Killed { seed, seeds, others, regression: None };
    }
    let other = text.lines().find(|line| line.starts_with("  ") && line.contains('('));
    let other =
        other.map_or("no invariant failed".to_string(), |line| format!("another invariant failed:{line}"));
    MutantResult::Survived(format!("{} seeds of {}; {other}", mutant.seeds_max, mutant.scenario))
}

#[cfg(test)]
#[path = "targeted_test.rs"]
mod tests;

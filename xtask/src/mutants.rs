//! `cargo xtask mutants`: injects known bugs, and counts the seeds that the simulator needs to find each one.
//!
//! A mutant is a file in `scenarios/mutants`. It holds a real bug as a small source edit, the scenario that
//! should expose it, and the invariant that must fail. A surviving mutant shows a gap in a workload, fault or
//! checker, which must be fixed. The edit must match exactly once, so a code change cannot silently disable a
//! mutant. Mutants are applied to copies of the tree under `target/mutants`, one at a time per copy.
//!
//! If `scenarios/regressions` has a concrete scenario with the mutant's name, it also runs. A regression that
//! no longer detects its bug is reported, and must be regenerated.
//!
//! `--blind` names no scenario (`blind`), `--check` only compiles (`check`), and `--plant` edits the working
//! tree (`plant`).

mod blind;
mod blind_results;
mod check;
mod copy;
pub(crate) mod file;
mod hunt;
mod plant;
mod queue;
mod results;
mod shared_build;
mod switch;
mod worktree;

use crate::{Outcome, arguments, cargo};
use clap::{ArgGroup, Parser};
use file::{BLIND_SET, Keys, Mutant, TARGETED_SET};
use queue::Queue;
use std::num::{NonZeroU32, NonZeroUsize};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError, mpsc};
use worktree::Worktree;

/// The result of running a mutant.
enum MutantResult {
    Killed {
        seed: String,
        /// The number of seeds needed.
        seeds: String,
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
            MutantResult::Killed { seed, seeds, regression } => {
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

/// Injects known bugs, and counts the seeds that the simulator needs to detect each one.
#[derive(Debug, Default, PartialEq, Eq, Parser)]
#[command(bin_name = "cargo xtask mutants", args_override_self = true)]
#[command(group(ArgGroup::new("mode").args(["blind", "check", "plant", "unplant"])))]
struct Options {
    /// Names of mutant files, without .toml [default: all]
    #[arg(value_name = "ID")]
    ids: Vec<String>,
    /// Run only the mutants that have no row in scenarios/mutants/RESULTS.md, or changed after their last run
    #[arg(long, conflicts_with = "mode")]
    missing: bool,
    /// Write each result to the set's table of results as soon as it is known
    #[arg(long, conflicts_with_all = ["check", "plant", "unplant"])]
    ledger: bool,
    /// Number of mutants to run in parallel [default: the number of cores]
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
    /// Score the hunt: search for each mutant without naming a scenario
    #[arg(long)]
    blind: bool,
    /// Only check that the mutants compile
    #[arg(long)]
    check: bool,
    /// Apply a mutant to the working tree
    #[arg(long, value_name = "ID", conflicts_with_all = ["ids", "jobs"])]
    plant: Option<String>,
    /// Remove a planted mutant from the working tree
    #[arg(long, value_name = "ID", conflicts_with_all = ["ids", "jobs"])]
    unplant: Option<String>,
    /// The directory of mutants [default: scenarios/blind with --blind, otherwise also scenarios/mutants]
    #[arg(long, value_name = "DIR", requires = "mode")]
    set: Option<PathBuf>,
    /// With --blind: the processor time of each mutant's hunt [default: 150]
    #[arg(long, value_name = "S", requires = "blind", conflicts_with_all = ["check", "plant", "unplant"])]
    cpu_seconds: Option<NonZeroU32>,
    /// With --blind: the first seed of each hunt [default: 1000000]
    #[arg(long, value_name = "SEED", requires = "blind", conflicts_with_all = ["check", "plant", "unplant"])]
    from: Option<u64>,
    /// With --blind: the cargo profile of the simulator [default: sim]
    #[arg(long, value_name = "NAME", requires = "blind", conflicts_with_all = ["check", "plant", "unplant"])]
    profile: Option<String>,
    /// With --blind: hunt only in these scenarios
    #[arg(long, value_name = "NAME,…", requires = "blind", conflicts_with_all = ["check", "plant", "unplant"])]
    only: Option<String>,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let options: Options = arguments::parse(args)?;
    let root = cargo::root();
    if options.blind {
        return blind::run(&root, &options);
    }
    if options.check {
        return check::run(&root, &load_sets(&root, &options)?, &options);
    }
    let Some(id) = options.plant.as_ref().or(options.unplant.as_ref()) else {
        return run_targeted(root, options);
    };
    let mutants = load_sets(&root, &options)?;
    let [mutant] = select(&mutants, std::slice::from_ref(id))?[..] else {
        return Err(format!("several mutants are named {id}: choose one with --set"));
    };
    let saved = cargo::target_dir().join("mutants/planted");
    let edit = if options.plant.is_some() { plant::plant } else { plant::unplant };
    edit(&root, &saved, mutant).map(|report| println!("{report}"))
}

/// The mutants of `--set`, or of both sets.
fn load_sets(root: &Path, options: &Options) -> Result<Vec<Mutant>, String> {
    let folders = match &options.set {
        Some(set) => vec![set.clone()],
        None => {
            [TARGETED_SET, BLIND_SET].iter().map(|set| root.join(set)).filter(|set| set.is_dir()).collect()
        }
    };
    let sets: Result<Vec<_>, _> = folders.iter().map(|folder| file::all(folder, Keys::Edit)).collect();
    Ok(sets?.concat())
}

/// Runs each mutant with the scenario that it names.
fn run_targeted(root: PathBuf, options: Options) -> Outcome {
    let cores = cargo::cores();
    let mutants = file::all(&root.join(TARGETED_SET), Keys::Targeted)?;
    let (skipped, applicable): (Vec<&Mutant>, Vec<&Mutant>) =
        wanted(&mutants, &options, &root)?.into_iter().partition(|mutant| mutant.not_applicable.is_some());
    let jobs = options.jobs.map_or(cores, usize::from).min(applicable.len());
    let worktrees: Vec<Worktree> =
        (0..jobs).map(|job| Worktree::new(&root, job, (cores / jobs).max(1))).collect::<Result<_, _>>()?;
    let queue = Mutex::new(Queue::new(applicable));
    let skipped = skipped
        .into_iter()
        .filter_map(|mutant| Some((mutant, MutantResult::NotApplicable(mutant.not_applicable.clone()?))));
    let (results, receiver) = mpsc::channel();
    let mut alive: Vec<&str> = Vec::new();
    std::thread::scope(|scope| {
        for worktree in &worktrees {
            let (queue, results) = (&queue, results.clone());
            scope.spawn(move || work(worktree, queue, &results));
        }
        drop(results);
        for (mutant, result) in skipped.chain(receiver) {
            println!("{:<38} {:<13} {result}", mutant.id, mutant.invariant);
            if matches!(result, MutantResult::Survived(_) | MutantResult::Stale(_)) {
                alive.push(&mutant.id);
            }
            if options.ledger {
                results::write(&root, &mutants, mutant, &result)?;
            }
        }
        Ok::<(), String>(())
    })?;
    alive.sort_unstable();
    if alive.is_empty() { Ok(()) } else { Err(format!("not killed: {}", alive.join(", "))) }
}

/// The mutants that the options select.
fn wanted<'a>(mutants: &'a [Mutant], options: &Options, root: &Path) -> Result<Vec<&'a Mutant>, String> {
    let mut wanted = select(mutants, &options.ids)?;
    let table = results::read(root)?;
    wanted.retain(|mutant| !(options.missing && results::is_current(&table, mutant)));
    Ok(wanted)
}

/// The mutants with these ids, or all if there are no ids.
fn select<'a>(mutants: &'a [Mutant], ids: &[String]) -> Result<Vec<&'a Mutant>, String> {
    if let Some(unknown) =
        ids.iter().find(|id| !mutants.iter().any(|mutant| mutant.names().any(|name| name == *id)))
    {
        let ids: Vec<&str> = mutants.iter().map(|mutant| mutant.id.as_str()).collect();
        return Err(format!("unknown mutant {unknown}; mutants: {}", ids.join(", ")));
    }
    Ok(mutants
        .iter()
        .filter(|mutant| ids.is_empty() || mutant.names().any(|name| ids.contains(name)))
        .collect())
}

/// Runs mutants until the queue is empty or the receiver is dropped.
fn work<'a>(
    worktree: &Worktree,
    queue: &Mutex<Queue<'a>>,
    results: &mpsc::Sender<(&'a Mutant, MutantResult)>,
) {
    let mut last = None;
    loop {
        let next = queue.lock().unwrap_or_else(PoisonError::into_inner).next(last);
        let Some(mutant) = next else { return };
        let result = worktree.test_mutant(mutant).unwrap_or_else(MutantResult::Stale);
        if results.send((mutant, result)).is_err() {
            return;
        }
        last = Some(mutant);
    }
}

#[cfg(test)]
#[path = "mutants_test.rs"]
mod tests;

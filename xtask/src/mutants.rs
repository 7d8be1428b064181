//! `cargo xtask mutants`: injects known bugs, and counts the seeds that the simulator needs to find each one.
//!
//! A mutant is a file in `scenarios/mutants`. It holds a real bug as a small source edit, the scenario that
//! should expose it, and the invariant that must fail. A surviving mutant shows a gap in a workload, fault or
//! checker, which must be fixed. The edit must match exactly once, so a code change cannot silently disable a
//! mutant. Mutants are applied to copies of the tree under `target/mutants`, one at a time per copy.
//!
//! If `scenarios/regressions` has a concrete scenario with the mutant's name, it also runs. A regression that
//! no longer detects its bug is reported as faded, and must be regenerated.

mod copy;
pub(crate) mod file;
mod ledger;
mod plot;
mod queue;

use crate::{Outcome, cargo};
use file::Mutant;
use plot::Plot;
use queue::Queue;
use std::path::Path;
use std::sync::{Mutex, PoisonError, mpsc};

const USAGE: &str = "\
usage: cargo xtask mutants [ID…] [--missing] [--ledger] [--jobs N]

  --missing  only those without a row in scenarios/mutants/LEDGER.md, or that have changed since it was written
  --ledger   writes the row of each as soon as it is known
  --jobs N   so many at a time (as many as there are cores)
";

/// The result of running a mutant.
enum Fate {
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

impl std::fmt::Display for Fate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Fate::Killed { seed, seeds, regression } => {
                write!(f, "killed by seed {seed}, after {seeds} seeds")?;
                match regression {
                    Some(true) => f.write_str("; its regression shows it"),
                    Some(false) => f.write_str("; its regression HAS FADED"),
                    None => Ok(()),
                }
            }
            Fate::Survived(why) => write!(f, "SURVIVED: {why}"),
            Fate::NotApplicable(why) => write!(f, "not applicable: {why}"),
            Fate::Stale(why) => write!(f, "STALE: {why}"),
        }
    }
}

/// The parsed command line.
#[derive(Debug, PartialEq, Eq)]
struct Wish {
    /// The selected mutants. Empty means all.
    ids: Vec<String>,
    missing: bool,
    ledger: bool,
    /// The number of mutants to run in parallel.
    jobs: usize,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let cores = cargo::cores();
    let wish = wish(args, cores)?;
    let (root, commit) = (cargo::root(), cargo::commit());
    let mutants = file::all(&root.join("scenarios/mutants"))?;
    let (idle, planted): (Vec<&Mutant>, Vec<&Mutant>) =
        wanted(&mutants, &wish, &root)?.into_iter().partition(|mutant| mutant.not_applicable.is_some());
    let jobs = wish.jobs.min(planted.len());
    let plots: Vec<Plot> =
        (0..jobs).map(|job| Plot::new(&root, job, (cores / jobs).max(1))).collect::<Result<_, _>>()?;
    let queue = Mutex::new(Queue::new(planted));
    let idle = idle
        .into_iter()
        .filter_map(|mutant| Some((mutant, Fate::NotApplicable(mutant.not_applicable.clone()?))));
    let (results, fates) = mpsc::channel();
    let mut alive: Vec<&str> = Vec::new();
    std::thread::scope(|scope| {
        for plot in &plots {
            let (queue, results) = (&queue, results.clone());
            scope.spawn(move || work(plot, queue, &results));
        }
        drop(results);
        for (mutant, fate) in idle.chain(fates) {
            println!("{:<38} {:<13} {fate}", mutant.id, mutant.invariant);
            if matches!(fate, Fate::Survived(_) | Fate::Stale(_)) {
                alive.push(&mutant.id);
            }
            if wish.ledger {
                ledger::write(&root, mutant, &fate, &commit)?;
            }
        }
        Ok::<(), String>(())
    })?;
    alive.sort_unstable();
    if alive.is_empty() { Ok(()) } else { Err(format!("not killed: {}", alive.join(", "))) }
}

fn wish(args: &[String], cores: usize) -> Result<Wish, String> {
    let mut wish = Wish { ids: Vec::new(), missing: false, ledger: false, jobs: cores };
    let mut words = args.iter();
    while let Some(word) = words.next() {
        match word.as_str() {
            "--missing" => wish.missing = true,
            "--ledger" => wish.ledger = true,
            "--jobs" => {
                let jobs = words.next().and_then(|word| word.parse::<usize>().ok());
                wish.jobs = jobs.filter(|jobs| *jobs > 0).ok_or("--jobs wants a number")?;
            }
            id if !id.starts_with('-') => wish.ids.push(id.to_string()),
            unknown => return Err(format!("{unknown} is not understood\n\n{USAGE}")),
        }
    }
    Ok(wish)
}

/// The mutants that the options select.
fn wanted<'a>(mutants: &'a [Mutant], wish: &Wish, root: &Path) -> Result<Vec<&'a Mutant>, String> {
    if let Some(unknown) = wish.ids.iter().find(|id| !mutants.iter().any(|mutant| mutant.id == **id)) {
        let ids: Vec<&str> = mutants.iter().map(|mutant| mutant.id.as_str()).collect();
        return Err(format!("there is no mutant {unknown}; there are: {}", ids.join(", ")));
    }
    let tried = if wish.missing { ledger::tried(root)? } else { Vec::new() };
    let is_wanted = |mutant: &&Mutant| {
        (wish.ids.is_empty() || wish.ids.contains(&mutant.id))
            && !tried.iter().any(|was| was.id == mutant.id && was.asks_the_same(mutant))
    };
    Ok(mutants.iter().filter(is_wanted).collect())
}

/// Runs mutants until the queue is empty or the receiver is dropped.
fn work<'a>(plot: &Plot, queue: &Mutex<Queue<'a>>, results: &mpsc::Sender<(&'a Mutant, Fate)>) {
    let mut last = None;
    loop {
        let next = queue.lock().unwrap_or_else(PoisonError::into_inner).next(last);
        let Some(mutant) = next else { return };
        let fate = plot.plant(mutant).unwrap_or_else(Fate::Stale);
        if results.send((mutant, fate)).is_err() {
            return;
        }
        last = Some(mutant);
    }
}

#[cfg(test)]
#[path = "mutants_test.rs"]
mod tests;

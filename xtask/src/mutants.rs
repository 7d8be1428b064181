//! `cargo xtask mutants`: injects known bugs, and counts the seeds that the simulator needs to find each one.
//!
//! A mutant is a file in `scenarios/mutants`. It holds a real bug as a small source edit, the scenario that
//! should expose it, and the invariant that must fail. A surviving mutant shows a gap in a workload, fault or
//! checker, which must be fixed. The edit must match exactly once, so a code change cannot silently disable a
//! mutant. All mutants are applied to one copy of the tree under `target/mutants`, behind a run-time switch.
//!
//! If `scenarios/regressions` has a concrete scenario with the mutant's name, it also runs. A regression that
//! no longer detects its bug fails the command, and must be regenerated.
//!
//! `--blind` names no scenario (`blind`), `--generated` draws mutants from the code (`generated`), `--check`
//! only compiles (`check`), and `--plant` edits the working tree (`plant`).

mod binaries;
mod blind;
mod blind_results;
mod check;
mod copy;
pub(crate) mod file;
pub(crate) mod generated;
mod hunt;
mod plant;
mod results;
mod shared_build;
mod switch;
mod targeted;

use crate::{Outcome, arguments, cargo};
use clap::{ArgGroup, Parser};
use file::{Keys, Mutant};
use std::num::{NonZeroU32, NonZeroUsize};
use std::path::{Path, PathBuf};

/// Injects known bugs, and counts the seeds that the simulator needs to detect each one.
#[derive(Debug, Default, PartialEq, Eq, Parser)]
#[command(bin_name = "cargo xtask mutants", args_override_self = true)]
#[command(group(ArgGroup::new("mode").args(["blind", "generated", "check", "plant", "unplant"])))]
#[command(group(ArgGroup::new("score").args(["blind", "generated"])))]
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
    /// Score the hunt on a new sample of generated mutants
    #[arg(long, conflicts_with_all = ["ids", "ledger", "set", "only"])]
    generated: bool,
    /// With --generated: the number of mutants [default: 300]
    #[arg(long, value_name = "N", requires = "generated", conflicts_with_all = ["blind", "check", "plant", "unplant"])]
    sample: Option<NonZeroUsize>,
    /// With --generated: the paths to mutate [default: storage, replication, tiering and the balancer]
    #[arg(long = "in", value_name = "PATH,…", value_delimiter = ',', requires = "generated")]
    #[arg(conflicts_with_all = ["blind", "check", "plant", "unplant"])]
    paths: Vec<String>,
    /// Only check that the mutants compile
    #[arg(long)]
    check: bool,
    /// Apply a mutant to the working tree
    #[arg(long, value_name = "ID", conflicts_with_all = ["ids", "jobs"])]
    plant: Option<String>,
    /// Remove a planted mutant from the working tree
    #[arg(long, value_name = "ID", conflicts_with_all = ["ids", "jobs"])]
    unplant: Option<String>,
    /// The directory of mutants [default: scenarios/blind with --blind, otherwise all sets]
    #[arg(long, value_name = "DIR", requires = "mode")]
    set: Option<PathBuf>,
    /// The processor time of each hunt [default: 150 with --blind, 1200 with --generated]
    #[arg(long, value_name = "S", requires = "score", conflicts_with_all = ["check", "plant", "unplant"])]
    cpu_seconds: Option<NonZeroU32>,
    /// The seed of the hunts and of the sample [default: 1000000 with --blind, otherwise the clock]
    #[arg(long, value_name = "SEED", requires = "score", conflicts_with_all = ["check", "plant", "unplant"])]
    from: Option<u64>,
    /// The cargo profile of the simulator [default: release]
    #[arg(long, value_name = "NAME", conflicts_with_all = ["check", "plant", "unplant"])]
    profile: Option<String>,
    /// With --blind: hunt only in these scenarios
    #[arg(long, value_name = "NAME,…", requires = "blind", conflicts_with_all = ["check", "plant", "unplant"])]
    only: Option<String>,
}

impl Options {
    fn jobs(&self) -> usize {
        self.jobs.map_or(cargo::cores(), usize::from)
    }

    fn profile(&self) -> &str {
        self.profile.as_deref().unwrap_or(crate::simulate::OPTIMIZED)
    }
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let options: Options = arguments::parse(args)?;
    let root = cargo::root();
    if options.blind {
        return blind::run(&root, &options);
    }
    if options.generated {
        return generated::run(&root, &options);
    }
    if options.check {
        return check::run(&root, &load_sets(&root, &options)?, &options);
    }
    let Some(id) = options.plant.as_ref().or(options.unplant.as_ref()) else {
        return targeted::run(&root, &options);
    };
    let mutants = load_sets(&root, &options)?;
    let [mutant] = select(&mutants, std::slice::from_ref(id))?[..] else {
        return Err(format!("several mutants are named {id}: choose one with --set"));
    };
    let saved = cargo::target_dir().join("mutants/planted");
    let edit = if options.plant.is_some() { plant::plant } else { plant::unplant };
    edit(&root, &saved, mutant).map(|report| println!("{report}"))
}

/// The mutants of `--set`, or of all sets.
fn load_sets(root: &Path, options: &Options) -> Result<Vec<Mutant>, String> {
    match &options.set {
        Some(set) => file::all(set, Keys::Edit),
        None => file::all_sets(root),
    }
}

/// The mutants with these ids, or all if there are no ids.
fn select<'a>(mutants: &'a [Mutant], ids: &[String]) -> Result<Vec<&'a Mutant>, String> {
    if let Some(unknown) = ids.iter().find(|id| !mutants.iter().any(|mutant| mutant.id == **id)) {
        let ids: Vec<&str> = mutants.iter().map(|mutant| mutant.id.as_str()).collect();
        return Err(format!("unknown mutant {unknown}; mutants: {}", ids.join(", ")));
    }
    Ok(mutants.iter().filter(|mutant| ids.is_empty() || ids.contains(&mutant.id)).collect())
}

#[cfg(test)]
#[path = "mutants_test.rs"]
mod tests;

//! `cargo xtask mutants --blind`: scores the hunt by the mutants that it finds without being told a scenario.
//!
//! A mutant is found if a seed fails within the limit of processor time, and the same scenario passes without
//! the mutant.

use super::binaries::{Binaries, Simulator};
use super::file::{self, BLIND_SET, Keys, Mutant};
use super::hunt::{Failure, Hunt};
use super::{Options, blind_results, select};
use crate::{Outcome, cargo};
use std::path::{Path, PathBuf};

const CPU_SECONDS: u32 = 150;
/// The first seed is fixed, so that scores are comparable. It is not 0, because the targeted mutants'
/// scenarios were tuned on the lowest seeds.
const FIRST_SEED: u64 = 1_000_000;
/// The length of the hunt that must pass with the switch off.
const CONTROL_CPU_SECONDS: u32 = 10;

/// The result for one mutant.
#[derive(Debug, PartialEq)]
pub(super) struct Verdict {
    pub(super) found: bool,
    /// Starts with `found` or `missed`.
    pub(super) text: String,
}

/// What the hunts of one command have in common.
struct Hunts<'a> {
    without_mutant: Simulator<'a>,
    /// Holds a directory of output for each mutant.
    folder: PathBuf,
    cpu_seconds: u32,
    from: u64,
    /// The names of the scenarios, unless the hunts use all of them and the swarm.
    only: Option<String>,
}

pub(super) fn run(root: &Path, options: &Options) -> Outcome {
    let set = options.set.clone().unwrap_or_else(|| root.join(BLIND_SET));
    let mut all = file::all(&set, Keys::Edit)?;
    all.retain(|mutant| mutant.not_applicable.is_none());
    let selected = select(&all, &options.ids)?;
    if selected.is_empty() {
        return Err(format!("{} has no mutants", set.display()));
    }
    let (profile, folder) = (options.profile(), cargo::target_dir().join("mutants/blind"));
    let binaries = Binaries::build(root, &all, profile, &folder)?;
    let hunts = Hunts {
        without_mutant: binaries.without_mutant(),
        folder: folder.join("hunts"),
        cpu_seconds: options.cpu_seconds.map_or(CPU_SECONDS, u32::from),
        from: options.from.unwrap_or(FIRST_SEED),
        only: options.only.clone(),
    };
    hunts.control(&folder.join("control"))?;

    let table = blind_results::path(root, &set);
    let scope = hunts
        .only
        .as_ref()
        .map(|names| format!(", only {} scenarios", names.split(',').count()))
        .unwrap_or_default();
    let conditions = format!(
        "limit {} s{scope}, from seed {}, profile {profile}, commit {}",
        hunts.cpu_seconds,
        hunts.from,
        cargo::commit()
    );
    let (mut found, mut missed, mut unscored) = (0, Vec::new(), Vec::new());
    let report = |mutant: &Mutant, verdict: Result<Verdict, String>| {
        let verdict = match verdict {
            Ok(verdict) => verdict,
            Err(why) => {
                println!("{:<48} NO RESULT: {why}", mutant.id);
                unscored.push(mutant.id.clone());
                return Ok(());
            }
        };
        println!("{:<48} {}", mutant.id, verdict.text);
        if verdict.found {
            found += 1
        } else {
            missed.push(mutant.id.clone())
        }
        let result = format!("{} ({conditions})", verdict.text);
        if options.ledger { blind_results::write(&table, &all, mutant, &result) } else { Ok(()) }
    };
    binaries.test_each(&selected, options.jobs(), |mutant, with| hunts.run_one(mutant, with), report)?;

    println!("blind score: {} ({conditions})", blind_results::score(found, selected.len()));
    if !missed.is_empty() {
        missed.sort();
        println!("missed: {}", missed.join(" "));
    }
    println!("logs and failing scenarios: {}", hunts.folder.display());
    if unscored.is_empty() { Ok(()) } else { Err(format!("no result for {}", unscored.join(", "))) }
}

impl Hunts<'_> {
    /// Requires a short hunt to pass with the switch off.
    fn control(&self, folder: &Path) -> Outcome {
        let hunt = self.without_mutant.hunt(
            CONTROL_CPU_SECONDS.min(self.cpu_seconds),
            self.from,
            self.only.as_deref(),
            folder,
        )?;
        if let Some(failure) = &hunt.failure {
            return Err(format!(
                "the hunt fails without a mutant: {}; see {}",
                describe(failure),
                folder.display()
            ));
        }
        println!("{} seeds pass with the switch off", hunt.seeds);
        Ok(())
    }

    fn run_one(&self, mutant: &Mutant, simulator: Simulator<'_>) -> Result<Verdict, String> {
        let hunt = simulator.hunt(
            self.cpu_seconds,
            self.from,
            self.only.as_deref(),
            &self.folder.join(&mutant.id),
        )?;
        if let Some(failure) = &hunt.failure
            && !self.without_mutant.passes(&failure.input)?
        {
            return Err(format!("this seed also fails without the mutant: {}", describe(failure)));
        }
        Ok(verdict(&hunt, self.cpu_seconds))
    }
}

fn verdict(hunt: &Hunt, limit: u32) -> Verdict {
    let effort = format!("{:.1} CPU s, {} seeds", hunt.cpu_seconds, hunt.seeds);
    let (found, text) = match &hunt.failure {
        None => (false, format!("missed in {effort}")),
        // The hunt finishes the seed that it is running when it reaches the limit.
        Some(failure) if hunt.cpu_seconds > f64::from(limit) => {
            (false, format!("missed: failed only after {effort}: {}", describe(failure)))
        }
        Some(failure) => (true, format!("found in {effort}: {}", describe(failure))),
    };
    Verdict { found, text }
}

fn describe(Failure { name, seed, checker, .. }: &Failure) -> String {
    format!("{name} seed {seed}, checker {checker}")
}

#[cfg(test)]
#[path = "blind_test.rs"]
mod tests;

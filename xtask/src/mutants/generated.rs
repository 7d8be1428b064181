//! `cargo xtask mutants --generated`: scores the hunt on a random sample of small changes to the code.
//!
//! One build has a probe at each mutated expression. A hunt without a mutant records the runs in which a
//! probe's two values differ. Runs are deterministic, so a mutant changes no other run, and it only has to
//! repeat a few of those.

mod build;
pub(crate) mod corpus;
// Mutated crates call its functions. A probe runs outside the simulation, and may use files and atomics.
#[allow(dead_code)]
mod probe;
mod runs;
mod sample;
mod score;
mod sites;

use super::Options;
use super::binaries::{Simulator, in_parallel};
use super::shared_build::SharedBuild;
use crate::{Outcome, cargo, simulate};
use runs::Runs;
use sample::Sample;
use score::Classes;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

const SAMPLE: usize = 300;
const CPU_SECONDS: u32 = 1200;
/// Half of a sample is from lines that this commit does not have.
const SINCE: &str = "f3398f3e";

pub(super) fn run(root: &Path, options: &Options) -> Outcome {
    let size = options.sample.map_or(SAMPLE, usize::from);
    let (seed, profile) = (options.from.unwrap_or_else(seed_from_clock), options.profile());
    let paths = Vec::from_iter(options.paths.iter().map(String::as_str));
    let sample =
        Sample::draw(root, if paths.is_empty() { sample::AREAS } else { &paths }, SINCE, size, seed)?;

    let (drawn, population) = (sample.mutants.len(), sample.population);
    println!("building the simulator with {drawn} of {population} mutants (seed {seed}, profile {profile})");
    let folder = cargo::target_dir().join("mutants/generated");
    let (_build, binary, left_out) = build_simulator(root, &sample, profile, &folder)?;

    let cpu_seconds = options.cpu_seconds.map_or(CPU_SECONDS, u32::from);
    let runs = hunt(&binary, &folder, seed, cpu_seconds, options.jobs())?;
    let classes = classify(&sample, &left_out, &runs, &binary, options.jobs())?;
    let lines = classes.iter().map(|(number, class)| score::line(&sample, *number, class) + "\n");
    let details = folder.join("mutants.txt");
    std::fs::write(&details, String::from_iter(lines))
        .map_err(|why| format!("{}: {why}", details.display()))?;
    println!("\n{}", score::table(&sample, &classes));
    println!("commit {}, seed {seed}, profile {profile}", cargo::commit());
    println!("{drawn} of {population} mutants were drawn, and {} of them do not compile", left_out.len());
    println!("the hunt had {} runs in {cpu_seconds} CPU s, and {} failed", runs.count(), runs.failed);
    println!("the result of each mutant: {}", details.display());
    Ok(())
}

fn seed_from_clock() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_millis() as u64)
}

/// Builds the simulator with a sample's probes, empties `folder` and copies the binary there. Also returns
/// the numbers of the mutants that do not compile.
fn build_simulator(
    root: &Path,
    sample: &Sample,
    profile: &str,
    folder: &Path,
) -> Result<(SharedBuild, PathBuf, BTreeSet<usize>), String> {
    if sample.mutants.len() > probe::SITES_MAX {
        return Err(format!("a sample has at most {} mutants", probe::SITES_MAX));
    }
    let build = SharedBuild::of_simulator(root, profile)?;
    let left_out = build::build(&build, root, sample)?;
    let failed = |why| format!("{}: {why}", folder.display());
    if folder.exists() {
        std::fs::remove_dir_all(folder).map_err(failed)?;
    }
    let binary = folder.join("tidemark-sim-shared");
    std::fs::create_dir_all(folder).map_err(failed)?;
    std::fs::copy(simulate::binary(&build.target(), profile), &binary).map_err(failed)?;
    Ok((build, binary, left_out))
}

/// Hunts without a mutant, and saves every run.
fn hunt(binary: &Path, folder: &Path, seed: u64, cpu_seconds: u32, jobs: usize) -> Result<Runs, String> {
    let (mut hunt, runs) = (Simulator { binary, mutant: None }.command(&["hunt"]), folder.join("runs"));
    hunt.args(["--keep-going", "--no-shrink"]).arg("--keep").arg(folder).arg("--save-runs").arg(&runs);
    hunt.args([format!("--from={seed}"), format!("--cpu-seconds={cpu_seconds}"), format!("--jobs={jobs}")]);
    let status = hunt.status().map_err(|why| format!("{}: {why}", binary.display()))?;
    // The hunt writes this file at its end, whether or not runs have failed.
    if !folder.join("details.txt").exists() {
        return Err(format!("the hunt ended early with {status}"));
    }
    Runs::read(&runs)
}

/// Classifies the mutants that compile, and prints each result as soon as it is known.
fn classify(
    sample: &Sample,
    left_out: &BTreeSet<usize>,
    runs: &Runs,
    binary: &Path,
    jobs: usize,
) -> Result<Classes, String> {
    let numbers = (0..sample.mutants.len()).filter(|number| !left_out.contains(number)).collect();
    let test =
        |number: &usize| runs.classify(*number, Simulator { binary, mutant: Some(&number.to_string()) });
    let mut classes = Classes::new();
    in_parallel(numbers, jobs, &test, &mut |number, class| {
        let class = class?;
        println!("{}", score::line(sample, number, &class));
        classes.insert(number, class);
        Ok(())
    })?;
    Ok(classes)
}

#[cfg(test)]
#[path = "generated_test.rs"]
mod tests;

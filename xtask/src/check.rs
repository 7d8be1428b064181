//! `cargo xtask check`: the quick checks for a change, to run before each commit.
//!
//! It uses only the dev profile, which compiles incrementally, and starts no real broker. It ends by listing
//! the checks that only `cargo xtask ci` runs.

mod affected;

use crate::cargo::run_command;
use crate::workspace::{self, BENCH, EXCLUDE_BENCH, Package, TestProgram};
use crate::{Outcome, arguments, cargo, git, simulate, tidy};
use affected::SIMULATOR;
use clap::Parser;
use std::collections::BTreeSet;
use std::time::Instant;

/// The packages whose integration tests run whole brokers, real or simulated.
const SLOW_INTEGRATION_TESTS: &[&str] = &[SIMULATOR, "tidemark-tests"];

/// One quick scenario each for storage, the controller quorum, replication and consumer groups.
const SCENARIOS: &[&str] = &[
    "power_loss_under_load",
    "controller_failover_storm",
    "new_leader_after_crash",
    "stale_members_cannot_commit",
];
const SEEDS: &str = "0..2";

const LEFT_TO_CI: &str = "Only `cargo xtask ci` runs:
  the tests of the other crates, including those that compare Markdown pages with the code
  sim/tests/system, all other scenarios and the regressions
  the tests with real processes: tests/tests, the differential test and the chaos test
  doc tests, rustdoc, loom, the script linters and the build of each crate by itself";

/// Runs rustfmt, tidy, clippy, and the tests of the changed crates and their dependents. After a change in
/// the broker or the simulator, also runs a few simulation seeds.
#[derive(Parser)]
#[command(bin_name = "cargo xtask check")]
struct Options {
    /// The commit to compare the working tree with. Untracked files always count as changed
    #[arg(long, value_name = "COMMIT", default_value = "HEAD")]
    base: String,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let Options { base } = arguments::parse(args)?;
    let began = Instant::now();
    let (changed, packages) = (git::changed_since(&base)?, workspace::packages()?);
    let mut affected = affected::packages(&packages, &changed);
    let affects_bench = affected.remove(BENCH);
    step("fmt", || run_command(&mut cargo::command(&["fmt", "--all", "--check"])))?;
    step("tidy", || tidy::run(&[]))?;
    if affected.is_empty() {
        println!("\nNo crate to test has changed since {base}. To include commits, use --base COMMIT.");
    } else {
        println!("\nAffected since {base}: {}", Vec::from_iter(affected.iter().copied()).join(" "));
        check_packages(&packages, &affected)?;
    }
    println!("\n{LEFT_TO_CI}");
    if affects_bench {
        println!("The change also affects {BENCH}, which only `cargo xtask bench` builds.");
    }
    println!("\ncheck passed in {:.0} s", began.elapsed().as_secs_f64());
    Ok(())
}

fn check_packages(packages: &[Package], affected: &BTreeSet<&str>) -> Outcome {
    step("clippy", || {
        let mut clippy = cargo::command(&["clippy", "--locked", "--quiet", "--all-targets"]);
        run_command(clippy.args(EXCLUDE_BENCH).args(["--", "-D", "warnings"]))
    })?;
    let quick = packages.iter().filter(|package| !SLOW_INTEGRATION_TESTS.contains(&package.name.as_str()));
    let integration_tests: Vec<&str> =
        quick.flat_map(|package| &package.integration_tests).map(String::as_str).collect();
    let mut programs = step("build", || workspace::build_tests(packages, &integration_tests))?;
    programs.retain(|program| affected.contains(program.package.name.as_str()));
    step("test", || test(&programs))?;
    if affected.contains(SIMULATOR) {
        step("simulate", || run_scenarios(&integration_tests))?;
    }
    Ok(())
}

/// Runs every program, also after a failure.
fn test(programs: &[TestProgram<'_>]) -> Outcome {
    let mut failed = Vec::new();
    for program in programs {
        let name = format!("{} ({})", program.package.name, program.target);
        println!("{name}");
        if let Err(why) = run_command(&mut program.command()) {
            println!("{why}");
            failed.push(name);
        }
    }
    if failed.is_empty() { Ok(()) } else { Err(failed.join(", ")) }
}

fn run_scenarios(integration_tests: &[&str]) -> Outcome {
    let mut build = cargo::command(&["build", "--locked", "--quiet", "--bin", SIMULATOR]);
    // These tests are already built. Naming them makes cargo resolve the same features as for the tests.
    run_command(build.args(EXCLUDE_BENCH).args(integration_tests.iter().flat_map(|name| ["--test", name])))?;
    let simulator = cargo::target_dir().join("debug").join(SIMULATOR);
    let run = |name: &&str| simulate::call(&simulator, [name, "--seeds", SEEDS].map(String::from).to_vec());
    SCENARIOS.iter().try_for_each(run)
}

/// Runs one step and prints its duration.
fn step<T>(name: &str, run: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    println!("\n── {name} ──");
    let began = Instant::now();
    let result = run().map_err(|why| format!("{name} failed: {why}"));
    println!("{name}: {:.1} s", began.elapsed().as_secs_f64());
    result
}

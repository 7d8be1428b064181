//! `cargo xtask check`: the quick checks for a change, to run before each commit.
//!
//! It uses only the profiles that compile incrementally, and starts no real broker. It ends by listing
//! the checks that only `cargo xtask ci` runs.

mod affected;

use crate::cargo::run_command;
use crate::ci::{Tally, run_and_count};
use crate::workspace::{self, BENCH, EXCLUDE_BENCH, Package};
use crate::{Outcome, arguments, cargo, git, simulate, tidy};
use affected::SIMULATOR;
use clap::Parser;
use std::collections::BTreeSet;
use std::path::Path;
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
  doc tests, rustdoc, loom, the script linters and the libraries without the adapters
  the released API";

/// Runs rustfmt, tidy, clippy, and the tests of the changed crates and their dependents. After a change in
/// the broker or the simulator, also runs a few simulation seeds.
#[derive(Parser)]
#[command(bin_name = "cargo xtask check")]
struct Options {
    /// The commit to compare the working tree with. Untracked files always count as changed
    #[arg(long, value_name = "COMMIT", default_value = "HEAD")]
    base: String,
    /// Run only the tests of this crate, such as `server`. Unlike `cargo test -p`, this reuses the build
    #[arg(short, long, value_name = "CRATE")]
    package: Option<String>,
    /// Run only the tests whose names contain this text
    #[arg(requires = "package")]
    test: Option<String>,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let Options { base, package, test } = arguments::parse(args)?;
    if let Some(name) = package {
        return test_one(&workspace::packages()?, &name, test.as_deref());
    }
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
    let simulates = affected.contains(SIMULATOR);
    let quick = packages.iter().filter(|package| !SLOW_INTEGRATION_TESTS.contains(&package.name.as_str()));
    let integration_tests: Vec<&str> =
        quick.flat_map(|package| &package.integration_tests).map(String::as_str).collect();
    let mut clippy = cargo::command(&["clippy", "--locked", "--quiet", "--all-targets"]);
    clippy.args(EXCLUDE_BENCH).args(["--", "-D", "warnings"]);
    // An incremental build mostly uses one core, so the simulator's runs beside the others.
    std::thread::scope(|scope| {
        let simulator = simulates.then(|| scope.spawn(simulate::build_incrementally));
        let mut programs = step("build", || workspace::build_tests(packages, &integration_tests))?;
        programs.retain(|program| affected.contains(program.package.name.as_str()));
        let linted = scope.spawn(|| clippy.output().map_err(|why| why.to_string()));
        step("test", || workspace::run_each(&programs, run_command))?;
        if let Some(build) = simulator {
            step("simulate", || run_scenarios(&build.join().expect("the thread only runs a command")?))?;
        }
        step("clippy", || {
            let output = linted.join().expect("the thread only runs a command")?;
            eprint!("{}", String::from_utf8_lossy(&output.stderr));
            if output.status.success() { Ok(()) } else { Err(output.status.to_string()) }
        })
    })
}

/// Runs the tests of one crate whose names contain `filter`.
fn test_one(packages: &[Package], name: &str, filter: Option<&str>) -> Outcome {
    let is_named = |package: &&Package| package.name == name || package.name == format!("tidemark-{name}");
    let package = packages.iter().find(is_named).ok_or_else(|| format!("no crate is named {name:?}"))?;
    let integration_tests: Vec<&str> = package.integration_tests.iter().map(String::as_str).collect();
    let mut programs = step("build", || workspace::build_tests(packages, &integration_tests))?;
    programs.retain(|program| program.package.name == package.name);
    let mut tally = Tally::default();
    step("test", || {
        workspace::run_each(&programs, |command| run_and_count(command.args(filter), &mut tally))
    })?;
    if tally.passed == 0 { Err(format!("{} has no such test", package.name)) } else { Ok(()) }
}

fn run_scenarios(simulator: &Path) -> Outcome {
    let run = |name: &&str| simulate::call(simulator, [name, "--seeds", SEEDS].map(String::from).to_vec());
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

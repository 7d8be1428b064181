//! `cargo xtask check`: the quick checks for a change, to run before each commit.
//!
//! It uses only the profiles that compile incrementally, and starts no real broker. It ends by listing
//! the checks that only `cargo xtask ci` runs.

mod affected;

use crate::cargo::run_command;
use crate::ci::{Tally, run_and_count};
use crate::workspace::{self, BENCH, EXCLUDE_BENCH, Package, TestProgram};
use crate::{Outcome, arguments, cargo, docs, git, last_passed, simulate, tidy};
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
  the tests with real processes: tests/tests, the console and the differential test
  doc tests and the script linters";

/// Runs rustfmt, tidy, clippy, and the tests of the changed crates and their dependents. After a change in
/// the broker or the simulator, also runs a few simulation seeds. Rewrites the pages that those crates
/// generate.
#[derive(Parser)]
#[command(bin_name = "cargo xtask check")]
struct Options {
    /// The commit to compare the working tree with. Untracked files always count as changed [default: the
    /// last commit that passed this command or `cargo xtask ci`; without one, every crate is tested]
    #[arg(long, value_name = "COMMIT")]
    base: Option<String>,
    /// Build and run only the tests of this crate, such as `server`. Unlike `cargo test -p`, this reuses the
    /// libraries of other selections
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
    let (began, tested, passed) = (Instant::now(), last_passed::Candidate::now(), last_passed::commit());
    // A run from another base leaves out changes that may never have been tested.
    let covers_all = base.as_ref().is_none_or(|base| git::resolve(&cargo::root(), base) == passed);
    let (base, packages) = (base.or(passed), workspace::packages()?);
    let mut affected = match &base {
        Some(base) => affected::packages(&packages, &git::changed_since(base)?),
        None => packages.iter().map(|package| package.name.as_str()).collect(),
    };
    let affects_bench = affected.remove(BENCH);
    step("fmt", || run_command(&mut cargo::command(&["fmt", "--all", "--check"])))?;
    step("tidy", || tidy::run(&[]))?;
    match &base {
        Some(base) => println!("\nAffected since {base}: {}", list(&affected)),
        None => println!("\nNo commit has passed in this checkout, so every crate is tested."),
    }
    if !affected.is_empty() {
        check_packages(&packages, &affected)?;
    }
    println!("\n{LEFT_TO_CI}");
    if affects_bench {
        println!("The change also affects {BENCH}, which only `cargo xtask bench` builds.");
    }
    let verdict = if affected.is_empty() { "fmt and tidy passed, and no test ran," } else { "check passed" };
    println!("\n{verdict} in {:.0} s", began.elapsed().as_secs_f64());
    if covers_all { tested.record() } else { Ok(()) }
}

fn list(names: &BTreeSet<&str>) -> String {
    if names.is_empty() { "no crate".to_string() } else { Vec::from_iter(names.iter().copied()).join(" ") }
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
        step("test", || test_and_rewrite_pages(&programs))?;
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

/// Runs the tests, of which some rewrite a generated page, and names the files that they changed.
fn test_and_rewrite_pages(programs: &[TestProgram<'_>]) -> Outcome {
    let before = git::changed_since("HEAD")?;
    let outcome = workspace::run_each(programs, |command| run_command(command.env(docs::UPDATE, "1")));
    for page in git::changed_since("HEAD")?.iter().filter(|path| !before.contains(path)) {
        println!("{page} was stale, and has been rewritten. Commit it with the change.");
    }
    outcome
}

/// Builds the tests of one crate, and runs those whose names contain `filter`.
fn test_one(packages: &[Package], name: &str, filter: Option<&str>) -> Outcome {
    let is_named = |package: &&Package| package.name == name || package.name == format!("tidemark-{name}");
    let package = packages.iter().find(is_named).ok_or_else(|| format!("no crate is named {name:?}"))?;
    let programs = step("build", || workspace::build_tests_of(packages, &package.name))?;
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

//! The stages that run built programs: tests, the simulator, and real brokers with their clients.

use super::builds::{self, CLIENTS, Part};
use super::{Checks, effects, is_ci, skips};
use crate::cargo::run_command;
use crate::{
    Outcome, bucket_servers, cargo, chaos, console, differential, dist, python, report, simulate, workspace,
};
use std::ffi::OsStr;
use std::process::Command;

/// The seeds per scenario, enough to detect a broken scenario. Use `cargo xtask simulate` to search for bugs.
const SEEDS: [&str; 2] = ["--seeds", "0..1"];
const CORES: [&str; 4] = ["run", "cores", "--seeds", "0..16"];

/// The scenarios whose hashes every run compares. Together they use each coordinator, HTTP, logins,
/// compaction and reassignment. The stage `twice` compares those of all scenarios.
const REPEATED: &[&str] = &[
    "acls_and_credentials_through_failovers",
    "compacted_logs_of_replicas_agree",
    "consumer_groups_through_failovers",
    "groups_on_the_topics_of_transactions",
    "reassignment_under_faults",
    "registry_through_failovers",
    "share_groups_through_failovers",
    "streams_groups_through_failovers",
];

/// The same cases in every run, so that the stage fails only after a change in Tidemark or in the generators.
const DIFFERENTIAL: [&str; 5] = ["--seed", "0", "--cases", "120", "--skip-without-java"];
const DIFFERENTIAL_SECURED: [&str; 6] = ["--secured", "--seed", "0", "--cases", "80", "--skip-without-java"];

/// Selects the client tests that start a JVM or have short time limits.
const SERIAL: &str = "::serial_";
/// Selects the client tests that need the simulator's checkers.
const KILL: &str = "kill::";
/// Select the client tests on real file systems, whose timing other stages would disturb.
const DISKS: [&str; 2] = ["file_systems::", "full_disk::"];
/// Selects the client tests on the servers of [`bucket_servers`].
const BUCKETS: &str = "tiered_storage::buckets::";

/// Downloads the clients and the browser tests' packages while the broker compiles.
pub(super) fn downloads(_: &mut Checks) -> Outcome {
    let mut maven = Command::new("mvn");
    maven.args(["-q", "-B", "dependency:resolve"]).current_dir(cargo::root().join("tests/kafka-tools"));
    let downloads = [python::with_clients().map(drop), run_command(&mut maven), console::install().map(drop)];
    for why in downloads.into_iter().filter_map(Result::err) {
        if is_ci() {
            return Err(why);
        }
        // The tests that need the download report that they are skipped.
        println!("{why}");
    }
    Ok(())
}

/// Runs the test programs of one part of the workspace, except the stock clients.
pub(super) fn test(part: Part, checks: &mut Checks) -> Outcome {
    let packages = workspace::packages()?;
    let mut programs = part.test_programs(&packages)?;
    programs.retain(|program| program.target != CLIENTS);
    // The result must not depend on a lucky seed.
    let seed = std::env::var("PROPTEST_RNG_SEED").unwrap_or_else(|_| "1".into());
    workspace::run_each(&programs, |command| {
        skips::collect(command.env("PROPTEST_RNG_SEED", &seed), &mut checks.skips, run_command)
    })
}

/// The arguments that leave out the client tests of the stages `kill` and `disks`.
fn without_later_clients() -> Vec<&'static str> {
    [KILL].into_iter().chain(DISKS).flat_map(|name| ["--skip", name]).collect()
}

pub(super) fn serial_clients(checks: &mut Checks) -> Outcome {
    clients(checks, &[&[SERIAL, "--test-threads=1"][..], &without_later_clients()].concat())
}

pub(super) fn parallel_clients(checks: &mut Checks) -> Outcome {
    clients(checks, &[&["--skip", SERIAL, "--test-threads=2"][..], &without_later_clients()].concat())
}

pub(super) fn disks(checks: &mut Checks) -> Outcome {
    clients(checks, &[&DISKS[..], &["--test-threads=1"]].concat())
}

pub(super) fn kill_loop(checks: &mut Checks) -> Outcome {
    clients(checks, &[KILL, "--test-threads=1"])
}

/// Tests the stores, and then the broker, on MinIO, Azurite and fake-gcs-server.
pub(super) fn buckets(checks: &mut Checks) -> Outcome {
    let (path, packages) = (bucket_servers::all()?, workspace::packages()?);
    let mut programs = Part::Simulator.test_programs(&packages)?;
    programs.retain(|program| program.package.name == "tidemark-store-tests");
    if programs.is_empty() {
        return Err("the tests of the stores were not built".to_owned());
    }
    let stores = workspace::run_each(&programs, |command| {
        run_command(command.env("PATH", &path).args(["real_test::", "--ignored", "--test-threads=2"]))
    });
    stores.and(clients_with(checks, &[BUCKETS, "--ignored", "--test-threads=2"], &[("PATH", &path)]))
}

fn clients(checks: &mut Checks, args: &[&str]) -> Outcome {
    clients_with(checks, args, &[])
}

/// Tests the broker binary with stock clients.
fn clients_with(checks: &mut Checks, args: &[&str], variables: &[(&str, &OsStr)]) -> Outcome {
    let (packages, built) = (workspace::packages()?, builds::directory());
    let mut programs = Part::Broker.test_programs(&packages)?;
    programs.retain(|program| program.target == CLIENTS);
    if programs.is_empty() {
        return Err(format!("the test program {CLIENTS} was not built"));
    }
    workspace::run_each(&programs, |command| {
        command.env("TIDEMARK_BIN", built.join("tidemark")).env("TIDEMARK_SIM", built.join("tidemark-sim"));
        skips::collect(command.args(args).envs(variables.iter().copied()), &mut checks.skips, run_command)
    })
}

/// Tests the simulator's report in a browser.
pub(super) fn test_report(checks: &mut Checks) -> Outcome {
    if let Some(missing) = report::missing_tool() {
        checks.skips.push(missing);
        return Ok(());
    }
    report::test(&builds::directory().join("tidemark-sim"))
}

/// Tests the web console in a browser.
pub(super) fn test_console(checks: &mut Checks) -> Outcome {
    if let Some(missing) = report::missing_tool() {
        checks.skips.push(missing);
        return Ok(());
    }
    console::test(&builds::directory().join("tidemark"))
}

pub(super) fn compare_with_kafka(checks: &mut Checks) -> Outcome {
    [&DIFFERENTIAL[..], &DIFFERENTIAL_SECURED].iter().try_for_each(|args| {
        skips::collect(&mut differential::command(&builds::directory(), args), &mut checks.skips, run_command)
    })
}

/// Runs fixed seeds, and fails if a run fails or if the named scenarios lack a required effect.
pub(super) fn simulation(_: &mut Checks) -> Outcome {
    let results = cargo::target_dir().join("simulate/ci.jsonl");
    let twice = ["--twice", "--twice-only", &REPEATED.join(",")];
    let scenarios =
        run_simulator(&[&["all"], &SEEDS, &twice, &["--results", &results.display().to_string()]]);
    scenarios.and(run_simulator(&[&CORES]))?;
    effects::require(&results)
}

/// Runs each scenario twice, and fails if the hashes differ.
pub(super) fn simulation_twice(_: &mut Checks) -> Outcome {
    run_simulator(&[&["all"], &SEEDS, &["--twice"]])
}

fn run_simulator(args: &[&[&str]]) -> Outcome {
    let args = args.concat().into_iter().map(String::from).collect();
    simulate::call(&builds::directory().join("tidemark-sim"), args)
}

/// Packages the test build, and installs and starts the packages. That needs root.
pub(super) fn packages(checks: &mut Checks) -> Outcome {
    if chaos::user_id()? != "0" && !is_ci() {
        checks.skips.push("the tests need root; .ci/run uses sudo for them".to_string());
        return Ok(());
    }
    let output = cargo::target_dir().join("packages-test");
    let programs = dist::Programs::in_directory(&builds::directory());
    let packages = dist::package(&programs, &output, dist::Compression::Fast)?;
    let mut modules = dist::testing::WITHOUT_HELM.to_vec();
    let is_installed = |program: &&str| std::process::Command::new(program).arg("version").output().is_ok();
    match ["helm", "go"].into_iter().find(|program| !is_installed(program)) {
        Some(missing) => checks.skips.push(format!("the chart's tests need {missing}; .ci/run installs it")),
        None => modules.extend(dist::testing::RENDERING),
    }
    dist::testing::run(&packages, &modules)
}

/// Installs a wheel of the test build, and tests its pytest fixture and the page "Test your application".
pub(super) fn wheel(_: &mut Checks) -> Outcome {
    let programs = dist::Programs::in_directory(&builds::directory());
    let output = cargo::target_dir().join("packages-test");
    dist::wheel::test(&dist::wheel::package(&programs, &output, dist::Compression::Fast)?)
}

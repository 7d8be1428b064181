//! `cargo xtask ci`: runs every check of the project, with the fastest feedback first.
//!
//! The stages run in sequence and are timed. A failure ends the run only if later stages need the stage's
//! result. Stages that wait for real processes leave the cores idle, so a full run has two jobs in the
//! background: the [`ANALYSIS`] stages from its start, and the simulation from the end of `test`. The time
//! shown for a job is only its remainder. The last line counts each test, and each stage without tests, as
//! one check.
//!
//! A check that cannot run because a tool is missing is listed and counted as skipped. With `CI=true`, which
//! `.ci/run` sets, a skip fails the run.

mod background;
mod skips;
mod tally;

use crate::cargo::{command_line, run_command};
use crate::tidy::layers;
use crate::workspace::EXCLUDE_BENCH;
use crate::{Outcome, cargo, chaos, console, differential, dist, lint, python, report, simulate, tidy};
use background::BackgroundJob;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
pub(crate) use tally::Tally;

struct Stage {
    name: &'static str,
    run: fn(&mut Run) -> Outcome,
}

/// The state shared by the stages of a run.
struct Run {
    tally: Tally,
    /// The checks that the current stage skipped, each with the reason.
    skips: Vec<String>,
    /// The simulation, while it runs in the background.
    simulation: Option<BackgroundJob>,
    /// The [`ANALYSIS`] stages, while they run in the background.
    analysis: Option<BackgroundJob>,
}

const STAGES: &[Stage] = &[
    Stage { name: "fmt", run: fmt },
    Stage { name: "tidy", run: |_| tidy::run(&[]) },
    Stage { name: "lint", run: |run| lint::run(|why| run.skips.push(why)) },
    Stage { name: "clippy", run: clippy },
    Stage { name: "alone", run: check_each_crate },
    Stage { name: "build", run: |_| built().map(drop) },
    Stage { name: "test", run: test },
    Stage { name: "loom", run: loom },
    Stage { name: "doc", run: doc },
    Stage { name: "report", run: test_report },
    Stage { name: "console", run: test_console },
    Stage { name: "clients", run: clients },
    Stage { name: "differential", run: compare_with_kafka },
    Stage { name: "simulate", run: simulation },
    Stage { name: "analysis", run: analysis },
    Stage { name: "packages", run: packages },
    Stage { name: "chaos", run: chaos_round },
];

/// The stages that use the `dev` profile. Cargo locks each profile separately, so they block no other stage.
const ANALYSIS: [&str; 4] = ["clippy", "alone", "loom", "doc"];

/// A failure of one of these stages ends the run.
const PREREQUISITES: [&str; 3] = ["fmt", "tidy", "build"];

/// Excludes the stock client tests, which run serially in their own stage.
const EXCLUDE_CLIENTS: &[&str] = &["--exclude", "tidemark-tests"];

/// The profile for tests, the simulator and the broker: optimised but quick to build, with all assertions on.
pub(crate) const PROFILE: &str = "ci";

/// The seeds per scenario, enough to detect a broken scenario. Each runs twice to check that the hashes
/// match. Use `cargo xtask simulate` to search for bugs.
const SEEDS: &str = "0..1";
const SIMULATION: [&str; 4] = ["all", "--seeds", SEEDS, "--twice"];

/// One minute, in which this seed injects seven different faults. Use `cargo xtask chaos` for longer runs.
const CHAOS: [&str; 6] = ["--minutes", "1", "--seed", "2771", "--clients", "librdkafka"];

/// The same cases in every run, so that the stage fails only after a change in Tidemark or in the generators.
const DIFFERENTIAL: [&str; 5] = ["--seed", "0", "--cases", "120", "--skip-without-java"];
const DIFFERENTIAL_SECURED: [&str; 6] = ["--secured", "--seed", "0", "--cases", "80", "--skip-without-java"];

pub(crate) fn run(args: &[String]) -> Outcome {
    if let Some(unknown) = args.iter().find(|arg| STAGES.iter().all(|stage| stage.name != arg.as_str())) {
        let names: Vec<&str> = STAGES.iter().map(|stage| stage.name).collect();
        return Err(format!("unknown stage {unknown:?}; stages: {}", names.join(" ")));
    }
    let is_full = args.is_empty();
    let wanted =
        |name: &str| if is_full { !ANALYSIS.contains(&name) } else { args.iter().any(|arg| arg == name) };
    let mut run = Run { tally: Tally::default(), skips: Vec::new(), simulation: None, analysis: None };
    let mut times: Vec<(&str, Duration)> = Vec::new();
    let mut skipped: Vec<String> = Vec::new();
    let mut failures: Vec<String> = Vec::new();
    for stage in STAGES.iter().filter(|stage| wanted(stage.name)) {
        println!("\n── {} ──", stage.name);
        let began = Instant::now();
        let tests_before = run.tally;
        let mut result = (stage.run)(&mut run);
        times.push((stage.name, began.elapsed()));
        run.tally.end_stage(tests_before, result.is_ok(), run.skips.len() as u64);
        if is_ci() && !run.skips.is_empty() {
            result = result.and(Err("a check was skipped, which CI=true does not allow".to_string()));
        }
        skipped.extend(run.skips.drain(..).map(|skip| format!("{}: {skip}", stage.name)));
        let failed = result.is_err();
        failures.extend(result.err().map(|why| format!("stage {} failed: {why}", stage.name)));
        if failed && PREREQUISITES.contains(&stage.name) {
            break;
        }
        match stage.name {
            "tidy" if is_full => run.analysis = Some(start_analysis()?),
            "test" if wanted("simulate") => run.simulation = Some(start_simulation()?),
            _ => {}
        }
    }
    println!("\n── times ──");
    for (name, time) in &times {
        println!("{name:<12} {:>7.1} s", time.as_secs_f64());
    }
    let total: Duration = times.iter().map(|(_, time)| *time).sum();
    println!("{:<12} {:>7.1} s\n", "together", total.as_secs_f64());
    skipped.iter().for_each(|skip| println!("skipped in {skip}"));
    failures.iter().for_each(|why| println!("{why}"));
    run.tally.failed = run.tally.failed.max(failures.len() as u64);
    println!("{}", run.tally);
    failures.into_iter().next().map_or(Ok(()), Err)
}

fn fmt(_: &mut Run) -> Outcome {
    run_command(&mut cargo::command(&["fmt", "--all", "--check"]))
}

fn clippy(_: &mut Run) -> Outcome {
    let mut command = cargo::command(&["clippy", "--locked", "--quiet", "--all-targets"]);
    run_command(command.args(EXCLUDE_BENCH).args(["--", "-D", "warnings"]))
}

/// Checks each broker crate on its own. In a workspace build, feature unification can hide a missing feature.
fn check_each_crate(_: &mut Run) -> Outcome {
    for package in layers::packages() {
        let check = ["check", "--locked", "--quiet", "--package", package];
        run_command(&mut cargo::command(&check)).map_err(|why| format!("{package} alone: {why}"))?;
    }
    Ok(())
}

fn start_analysis() -> Result<BackgroundJob, String> {
    let xtask = std::env::current_exe().map_err(|why| format!("the path of xtask: {why}"))?;
    let mut command = Command::new(xtask);
    command.arg("ci").args(ANALYSIS);
    if is_ci() {
        // No later build would use the incremental state.
        command.env("CARGO_INCREMENTAL", "0");
    }
    BackgroundJob::start("analysis", &command)
}

/// Prints and counts the results of the [`ANALYSIS`] stages.
fn analysis(run: &mut Run) -> Outcome {
    let job = run.analysis.take().map_or_else(start_analysis, Ok)?;
    job.wait(|line| {
        if !run.tally.add_summary(line) {
            println!("{line}");
        }
    })
}

/// A cargo command that compiles with [`PROFILE`], and leaves most test programs unoptimized.
pub(crate) fn compile(verb: &str) -> Command {
    let mut command = cargo::command(&[verb, "--locked", "--quiet", "--profile", PROFILE]);
    command.env("RUSTC_WORKSPACE_WRAPPER", cargo::root().join(".ci/rustc-wrapper"));
    command
}

/// Builds tests and binaries once for all stages, and returns the output directory. A smaller package
/// selection would resolve different features and recompile most crates.
fn built() -> Result<PathBuf, String> {
    run_command(compile("build").arg("--all-targets").args(EXCLUDE_BENCH).args(EXCLUDE_CLIENTS))?;
    Ok(cargo::target_dir().join(PROFILE))
}

fn test(run: &mut Run) -> Outcome {
    let mut command = compile("test");
    run_and_count(command.arg("--no-fail-fast").args(EXCLUDE_BENCH).args(EXCLUDE_CLIENTS), &mut run.tally)
}

/// Tests the shared-memory primitives under every interleaving that loom explores.
fn loom(run: &mut Run) -> Outcome {
    let flags = cargo::with_flag(&std::env::var("RUSTFLAGS").unwrap_or_default());
    let mut command = cargo::command(&["test", "--locked", "--quiet", "--lib"]);
    command.args(["--package", "tidemark-sync"]).env("RUSTFLAGS", format!("{flags} --cfg loom"));
    run_and_count(&mut command, &mut run.tally)
}

fn doc(_: &mut Run) -> Outcome {
    let mut command =
        cargo::command(&["doc", "--locked", "--quiet", "--no-deps", "--document-private-items"]);
    let flags = cargo::with_flag(&std::env::var("RUSTDOCFLAGS").unwrap_or_default());
    run_command(command.args(EXCLUDE_BENCH).env("RUSTDOCFLAGS", format!("{flags} -D warnings")))
}

/// Tests the simulator's report in a browser.
fn test_report(run: &mut Run) -> Outcome {
    if let Some(missing) = report::missing_tool() {
        run.skips.push(missing);
        return Ok(());
    }
    report::test(&built()?.join("tidemark-sim"))
}

/// Tests the web console in a browser.
fn test_console(run: &mut Run) -> Outcome {
    if let Some(missing) = report::missing_tool() {
        run.skips.push(missing);
        return Ok(());
    }
    console::test(&built()?.join("tidemark"))
}

/// Tests the broker binary with stock clients.
fn clients(run: &mut Run) -> Outcome {
    match python::with_clients() {
        // The tests that need these clients report that they are skipped.
        Err(why) if !is_ci() => println!("{why}"),
        installed => drop(installed?),
    }
    let built = built()?;
    let simulator = built.join("tidemark-sim");
    let mut command = compile("test");
    command.args(["--no-fail-fast", "--package", "tidemark-tests"]);
    command.env("TIDEMARK_BIN", built.join("tidemark")).env("TIDEMARK_SIM", simulator);
    // Run one broker at a time, and show the skip notices.
    command.args(["--", "--test-threads=1", "--nocapture"]);
    skips::collect(&mut command, &mut run.skips, |command| run_and_count(command, &mut run.tally))
}

fn compare_with_kafka(run: &mut Run) -> Outcome {
    skips::collect(&mut differential::command(&built()?, &DIFFERENTIAL), &mut run.skips, run_command)?;
    skips::collect(&mut differential::command(&built()?, &DIFFERENTIAL_SECURED), &mut run.skips, run_command)
}

fn start_simulation() -> Result<BackgroundJob, String> {
    let command = simulate::command(&built()?.join("tidemark-sim"), SIMULATION.map(String::from).to_vec());
    BackgroundJob::start("simulation", &command)
}

fn simulation(run: &mut Run) -> Outcome {
    match run.simulation.take() {
        Some(background) => background.wait(|line| println!("{line}")),
        None => simulate::call(&built()?.join("tidemark-sim"), SIMULATION.map(String::from).to_vec()),
    }
}

/// Packages the test build, and installs and starts the packages. That needs root, as the chaos run does.
fn packages(run: &mut Run) -> Outcome {
    if chaos::user_id()? != "0" && !is_ci() {
        run.skips.push("the tests need root; .ci/run uses sudo for them".to_string());
        return Ok(());
    }
    let output = cargo::target_dir().join("packages-test");
    let packages = dist::package(&built()?.join("tidemark"), &output, dist::Compression::Fast)?;
    dist::testing::run(&packages, dist::testing::WITHOUT_HELM)
}

/// A short chaos run with librdkafka, which the `clients` stage has already installed.
/// The run needs root. With `CI=true`, any other user runs the driver through sudo.
fn chaos_round(run: &mut Run) -> Outcome {
    let mut args = CHAOS.map(String::from).to_vec();
    if chaos::user_id()? != "0" {
        if !is_ci() {
            run.skips.push("the test needs root; .ci/run uses sudo for it".to_string());
            return Ok(());
        }
        args.push("--sudo".to_string());
    }
    args.extend(["--built".to_string(), built()?.display().to_string()]);
    chaos::run(&args)
}

/// Whether `CI=true`, in which case no check may be skipped.
fn is_ci() -> bool {
    std::env::var("CI").is_ok_and(|value| value == "true")
}

/// Like [`run_command`], and also counts the test results in cargo's output.
pub(crate) fn run_and_count(command: &mut Command, tally: &mut Tally) -> Outcome {
    let mut child =
        command.stdout(Stdio::piped()).spawn().map_err(|why| format!("{}: {why}", command_line(command)))?;
    let output = child.stdout.take().expect("piped above");
    for line in BufReader::new(output).lines() {
        let line = line.map_err(|why| format!("{}: {why}", command_line(command)))?;
        println!("{line}");
        tally.read(&line);
    }
    match child.wait() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("{} {status}", command_line(command))),
        Err(why) => Err(format!("{}: {why}", command_line(command))),
    }
}

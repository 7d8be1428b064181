//! `cargo xtask ci`: runs the checks that every commit must pass.
//!
//! Tests with real processes mostly wait, and the compiler never does. So a full run builds the broker first,
//! and tests it while the rest compiles at the lowest priority. [`STAGES`] has the order.
//!
//! A check that cannot run because a tool is missing is listed and counted as skipped. With `CI=true`, which
//! `.ci/run` sets, a skip fails the run.

mod analysis;
mod builds;
mod child;
mod effects;
mod programs;
mod schedule;
mod skips;
mod summary;
mod tally;

use crate::cargo::command_line;
use crate::{Outcome, api, licences, lint, tidy};
pub(crate) use analysis::clippy;
pub(crate) use builds::{PROFILE, compile};
pub(crate) use effects::list as list_effects;
use schedule::Queue::{Cargo, Exclusive, Jvm, Processes, Simulation};
use schedule::Stage;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
pub(crate) use summary::{Checks, Summary};
pub(crate) use tally::Tally;

/// The stages of one queue run in this order. A stage also waits until those that it needs have passed.
const STAGES: &[Stage] = &[
    Stage::new("fmt", Exclusive, analysis::fmt),
    Stage::new("tidy", Exclusive, |_| tidy::run(&[])),
    Stage::new("broker", Cargo, builds::broker),
    Stage::new("build", Cargo, builds::all).needs(&["broker"]),
    Stage::new("doctests", Cargo, analysis::doctests).needs(&["build"]),
    Stage::new("clippy", Cargo, |_| crate::cargo::run_command(&mut clippy(&[]))),
    Stage::new("api", Cargo, |_| api::check()),
    Stage::new("alone", Cargo, analysis::libraries_alone),
    Stage::new("doc", Cargo, analysis::doc),
    Stage::new("loom", Cargo, analysis::loom),
    Stage::new("downloads", Jvm, programs::downloads),
    Stage::new("serial", Jvm, programs::serial_clients).needs(&["broker", "downloads"]),
    Stage::new("differential", Jvm, programs::compare_with_kafka).needs(&["broker"]),
    Stage::new("lint", Processes, |checks| lint::run(|why| checks.skips.push(why))),
    Stage::new("licences", Processes, |_| licences::run(&[])),
    Stage::new("parallel", Processes, programs::parallel_clients).needs(&["broker", "downloads"]),
    Stage::new("console", Processes, programs::test_console).needs(&["broker", "downloads"]),
    Stage::new("packages", Processes, programs::packages).needs(&["build"]),
    Stage::new("wheel", Processes, programs::wheel).needs(&["build"]),
    Stage::new("kill", Processes, programs::kill_loop).needs(&["build", "downloads"]),
    Stage::new("report", Processes, programs::test_report).needs(&["build"]),
    Stage::new("test", Processes, programs::test).needs(&["build"]),
    Stage::new("simulate", Simulation, programs::simulation).needs(&["build"]),
    Stage::new("chaos", Exclusive, programs::chaos_round).needs(&["build"]),
];

/// Names that select several stages.
const GROUPS: &[(&str, &[&str])] = &[
    ("analysis", &["clippy", "api", "alone", "doc", "loom"]),
    ("clients", &["serial", "parallel", "kill"]),
    ("test", &["test", "doctests"]),
];

pub(crate) fn run(args: &[String]) -> Outcome {
    if let [flag, name] = args
        && flag == child::FLAG
    {
        return child::main(schedule::find(STAGES, name)?);
    }
    if args.iter().any(|arg| arg == "--help" || arg == "-h") {
        print_usage();
        return Ok(());
    }
    let mut names: Vec<&str> = Vec::new();
    for arg in args {
        match GROUPS.iter().find(|(group, _)| group == arg) {
            Some((_, members)) => names.extend(*members),
            None => names.push(arg),
        }
    }
    let xtask = std::env::current_exe().map_err(|why| format!("the path of xtask: {why}"))?;
    schedule::run(&schedule::select(STAGES, &names)?, |stage| child::run(&xtask, stage)).print()
}

fn print_usage() {
    println!(
        "usage: cargo xtask ci [STAGE…]\n\nRuns these stages and those that they need, or all stages.\n"
    );
    println!("stages: {}", Vec::from_iter(STAGES.iter().map(|stage| stage.name)).join(" "));
    for (group, members) in GROUPS {
        println!("`{group}` selects: {}", members.join(" "));
    }
}

/// Whether `CI=true`, in which case no check may be skipped.
fn is_ci() -> bool {
    std::env::var("CI").is_ok_and(|value| value == "true")
}

/// Runs a command, and counts the test results in cargo's output.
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

//! `cargo xtask ci`: runs the checks that every commit must pass.
//!
//! The tests of the cores come first, because they fail most often. Tests with real processes mostly wait,
//! and the compiler never does. So the broker is built next, and tested while the rest compiles at the lowest
//! priority. [`STAGES`] has the order, and `--all` adds the stages that few changes can break.
//!
//! A check that cannot run because a tool is missing is listed and counted as skipped. With `CI=true`, which
//! `.ci/run` sets, a skip fails the run, unless the kernel lacks a feature.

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
use crate::{Outcome, chaos, last_passed, licences, lint, released, tidy};
use builds::Part;
pub(crate) use builds::{PROFILE, compile, first_selection};
pub(crate) use effects::list as list_effects;
use schedule::Queue::{Cargo, Exclusive, Jvm, Processes, Simulation};
use schedule::Stage;
pub(crate) use skips::REJECT_ALL;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
pub(crate) use summary::{Checks, Summary};
pub(crate) use tally::Tally;

/// The stages of one queue run in this order. A stage also waits until those that it needs have passed.
const STAGES: &[Stage] = &[
    Stage::new("fmt", Exclusive, analysis::fmt),
    Stage::new("tidy", Exclusive, |_| tidy::run(&[])),
    Stage::new("build-cores", Cargo, |_| Part::Cores.build()),
    Stage::new("broker", Cargo, |_| Part::Broker.build()).needs(&["build-cores"]),
    Stage::new("build", Cargo, |_| Part::Simulator.build()).needs(&["broker"]),
    Stage::new("clippy", Cargo, analysis::clippy).needs(&["build"]),
    Stage::new("doctests", Cargo, analysis::doctests).needs(&["build"]),
    Stage::new("alone", Cargo, analysis::libraries_alone).only_with_all(),
    Stage::new("doc", Cargo, analysis::doc).only_with_all(),
    Stage::new("loom", Cargo, analysis::loom).only_with_all(),
    Stage::new("downloads", Jvm, programs::downloads),
    Stage::new("serial", Jvm, programs::serial_clients).needs(&["broker", "downloads"]),
    Stage::new("differential", Jvm, programs::compare_with_kafka).needs(&["broker"]),
    Stage::new("cores", Processes, |checks| programs::test(Part::Cores, checks)).needs(&["build-cores"]),
    Stage::new("lint", Processes, |checks| lint::run(|why| checks.skips.push(why))),
    Stage::new("names", Processes, |_| released::names::check()),
    Stage::new("unit", Processes, |checks| programs::test(Part::Broker, checks)).needs(&["broker"]),
    Stage::new("parallel", Processes, programs::parallel_clients).needs(&["broker", "downloads"]),
    Stage::new("console", Processes, programs::test_console).needs(&["broker", "downloads"]),
    Stage::new("programs", Processes, |_| released::programs::check(&Part::Simulator.messages()?))
        .needs(&["build"]),
    Stage::new("system", Processes, |checks| programs::test(Part::Simulator, checks))
        .needs(&["build", "downloads"]),
    Stage::new("kill", Processes, programs::kill_loop).needs(&["build", "downloads"]),
    Stage::new("buckets", Processes, programs::buckets).needs(&["build", "downloads"]).only_with_all(),
    Stage::new("licences", Processes, |_| licences::run(&[])).only_with_all(),
    Stage::new("packages", Processes, programs::packages).needs(&["build"]).only_with_all(),
    Stage::new("wheel", Processes, programs::wheel).needs(&["build"]).only_with_all(),
    Stage::new("report", Processes, programs::test_report).needs(&["build"]).only_with_all(),
    Stage::new("soak-rules", Processes, |_| chaos::soak::test_rules()).only_with_all(),
    Stage::new("simulate", Simulation, programs::simulation).needs(&["build"]),
    Stage::new("twice", Simulation, programs::simulation_twice).needs(&["build"]).only_with_all(),
    Stage::new("disks", Exclusive, programs::disks).needs(&["broker"]),
];

/// Names that select several stages.
const GROUPS: &[(&str, &[&str])] = &[
    ("analysis", &["clippy", "alone", "doc", "loom"]),
    ("clients", &["serial", "parallel", "kill", "disks"]),
    ("test", &["cores", "unit", "system", "doctests"]),
];

/// Selects every stage.
const ALL: &str = "--all";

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
            None if arg == ALL => names.extend(STAGES.iter().map(|stage| stage.name)),
            None => names.push(arg),
        }
    }
    let xtask = std::env::current_exe().map_err(|why| format!("the path of xtask: {why}"))?;
    let (stages, tested) = (schedule::select(STAGES, &names)?, last_passed::Candidate::now());
    let summary = schedule::run(&stages, |stage| child::run(&xtask, stage));
    let is_complete = summary.results.iter().all(|result| result.checks.skips.is_empty())
        && (args.is_empty() || args.iter().any(|arg| arg == ALL));
    summary.print()?;
    if is_complete { tested.record() } else { Ok(()) }
}

fn print_usage() {
    println!("usage: cargo xtask ci [{ALL} | STAGE…]\n\nA named stage also runs those that it needs.\n");
    for (title, optional) in [("by default", false), ("with --all", true)] {
        let stages = STAGES.iter().filter(|stage| stage.optional == optional);
        println!("{title}: {}", Vec::from_iter(stages.map(|stage| stage.name)).join(" "));
    }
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

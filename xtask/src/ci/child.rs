//! Runs a stage in a child process, so that the output of concurrent stages does not mix.
//!
//! The output goes to `target/ci-logs/STAGE.txt`, and is printed when the stage ends.

use super::schedule::{Queue, Stage};
use super::summary::{Checks, StageResult, cpu_time};
use crate::{Outcome, cargo};
use std::fs::File;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

/// Makes `xtask ci` run one stage, without those that it needs.
pub(super) const FLAG: &str = "--only";

/// Begins the line with which the child reports a skipped check.
const SKIPPED: &str = "skipped check: ";
/// Begins the line with which the child reports its CPU time.
const CPU: &str = "CPU milliseconds: ";

/// The child's part.
pub(super) fn main(stage: &Stage) -> Outcome {
    let mut checks = Checks::default();
    let outcome = (stage.run)(&mut checks);
    checks.skips.iter().for_each(|skip| println!("\n{SKIPPED}{skip}"));
    println!("\n{CPU}{}", cpu_time().as_millis());
    outcome
}

pub(super) fn run(xtask: &Path, stage: &Stage) -> StageResult {
    // These stages use all CPU time that they get, and have no time limits.
    let niceness = if matches!(stage.queue, Queue::Cargo | Queue::Simulation) { "19" } else { "0" };
    let mut command = Command::new("nice");
    command.args(["-n", niceness]).arg(xtask).args(["ci", FLAG, stage.name]);
    let log = cargo::target_dir().join("ci-logs").join(stage.name).with_extension("txt");
    println!("{} has started: {}", stage.name, log.display());
    let (result, output) = run_logged(stage.name, &mut command, &log);
    println!("\n── {} ({} s) ──\n{output}", stage.name, result.duration.as_secs());
    result
}

/// Runs the command with its output in `log`, and reads the tests, the skips and the CPU time from it.
fn run_logged(name: &'static str, command: &mut Command, log: &Path) -> (StageResult, String) {
    let mut output = String::new();
    let result = StageResult::of(name, |checks| {
        let failed = |why| format!("{}: {why}", log.display());
        log.parent().map_or(Ok(()), std::fs::create_dir_all).map_err(failed)?;
        let file = File::create(log).map_err(failed)?;
        command.stdin(Stdio::null()).stdout(file.try_clone().map_err(failed)?).stderr(file);
        let status = command.status().map_err(|why| format!("{}: {why}", cargo::command_line(command)))?;
        output = String::from_utf8_lossy(&std::fs::read(log).map_err(failed)?).into_owned();
        for line in output.lines() {
            checks.tally.read(line);
            checks.skips.extend(line.strip_prefix(SKIPPED).map(String::from));
            if let Some(ms) = line.strip_prefix(CPU).and_then(|ms| ms.parse().ok()) {
                checks.cpu = Duration::from_millis(ms);
            }
        }
        match status.success() {
            true => Ok(()),
            false => Err(format!("{} ({status})", output.lines().last().unwrap_or_default())),
        }
    });
    (result, output)
}

#[cfg(test)]
#[path = "child_test.rs"]
mod tests;

//! The two builds of a run, and what they leave for the other stages.
//!
//! Those stages start the programs without cargo, which would wait for the build that is still running.

use super::Checks;
use crate::workspace::{self, EXCLUDE_BENCH, Package, TestProgram};
use crate::{Outcome, cargo};
use std::path::PathBuf;
use std::process::Command;

/// The profile for tests, the simulator and the broker: optimised but quick to build, with all assertions on.
pub(crate) const PROFILE: &str = "ci";

/// The test program that runs stock clients against real brokers.
pub(super) const CLIENTS: &str = "clients";

/// A cargo command that compiles with [`PROFILE`], and leaves most test programs unoptimized.
pub(crate) fn compile(verb: &str) -> Command {
    let mut command = cargo::command(&[verb, "--locked", "--quiet", "--profile", PROFILE]);
    command.env("RUSTC_WORKSPACE_WRAPPER", cargo::root().join(".ci/rustc-wrapper"));
    command
}

/// The directory of the built binaries.
pub(super) fn directory() -> PathBuf {
    cargo::target_dir().join(PROFILE)
}

/// Builds the broker, and the programs that test it from outside.
pub(super) fn broker(_: &mut Checks) -> Outcome {
    build("broker", &["--bin", "tidemark", "--bin", "tidemark-differential", "--test", CLIENTS])
}

/// Builds the simulator and all other tests.
pub(super) fn all(_: &mut Checks) -> Outcome {
    build("build", &["--bins", "--tests", "--examples"])
}

/// Both builds select the same packages and a test, so that cargo resolves the same features.
fn build(stage: &str, targets: &[&str]) -> Outcome {
    let messages =
        workspace::build_messages(compile("build").args(EXCLUDE_BENCH).args(targets).arg("--timings"))?;
    let path = messages_path(stage);
    std::fs::write(&path, messages).map_err(|why| format!("{}: {why}", path.display()))
}

/// The test programs that a stage has built.
pub(super) fn test_programs<'a>(
    stage: &str,
    packages: &'a [Package],
) -> Result<Vec<TestProgram<'a>>, String> {
    let path = messages_path(stage);
    let messages = std::fs::read_to_string(&path).map_err(|why| format!("{}: {why}", path.display()))?;
    let programs = workspace::test_programs(packages, &messages)?;
    if programs.is_empty() { Err(format!("the stage {stage} has built no test")) } else { Ok(programs) }
}

fn messages_path(stage: &str) -> PathBuf {
    directory().join(format!("{stage}-messages.json"))
}

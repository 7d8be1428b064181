//! The builds of a run, and what they leave for the other stages.
//!
//! Each build adds packages to the one before it, so that the tests of the lower crates start early. The
//! other stages start the programs without cargo, which would wait for a build that is still running.
//!
//! `.ci/rustc-wrapper` compiles with clippy's driver, so the lints need no pass of their own.

use crate::tidy::layers;
use crate::workspace::{self, BENCH, Package, TestProgram};
use crate::{Outcome, cargo};
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// The profile for tests, the simulator and the broker: optimised but quick to build.
pub(crate) const PROFILE: &str = "ci";

/// The test program that runs stock clients against real brokers.
pub(super) const CLIENTS: &str = "clients";

/// The packages outside `broker/` that test the broker's binary.
const BROKER_TESTS: &[&str] = &["tidemark-differential", "tidemark-tests", "tidemark-wire-tests"];

/// A part of the workspace, in the order of the builds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    /// The pure crates and the log.
    Cores,
    /// The other crates of the broker, its binary, and the programs that test it from outside.
    Broker,
    /// The simulator and the remaining tools.
    Simulator,
}

impl Part {
    fn of(package: &Package) -> Part {
        let name = package.name.as_str();
        if cores().contains(&name) {
            Part::Cores
        } else if package.directory.starts_with("broker") || BROKER_TESTS.contains(&name) {
            Part::Broker
        } else {
            Part::Simulator
        }
    }

    /// Cargo's arguments for this part and the earlier ones.
    fn selection(self, packages: &[Package]) -> Vec<&str> {
        let selected = packages.iter().filter(|it| it.name != BENCH && Part::of(it) <= self);
        workspace::selection(selected.map(|package| package.name.as_str()))
    }

    /// Builds the tests of this part and, except for the cores, its libraries, binaries and examples.
    pub(super) fn build(self) -> Outcome {
        let targets: &[&str] =
            if self == Part::Cores { &["--tests"] } else { &["--lib", "--bins", "--tests", "--examples"] };
        let mut build = compile("build");
        build.args(self.selection(&workspace::packages()?)).args(targets);
        build.args(["--timings", "--message-format=json"]).stderr(Stdio::inherit());
        let output = build.output().map_err(|why| format!("cargo: {why}"))?;
        diagnostics(&String::from_utf8_lossy(&output.stdout)).iter().for_each(|text| println!("{text}"));
        if !output.status.success() {
            return Err(format!("cargo build {}", output.status));
        }
        let path = self.messages_path();
        std::fs::write(&path, output.stdout).map_err(|why| format!("{}: {why}", path.display()))
    }

    /// The test programs of this part, once it is built.
    pub(super) fn test_programs(self, packages: &[Package]) -> Result<Vec<TestProgram<'_>>, String> {
        let mut programs = workspace::test_programs(packages, &self.messages()?)?;
        programs.retain(|program| Part::of(program.package) == self);
        if programs.is_empty() { Err(format!("the part {self:?} has no test")) } else { Ok(programs) }
    }

    /// Cargo's JSON messages from the build of this part.
    pub(super) fn messages(self) -> Result<String, String> {
        let path = self.messages_path();
        std::fs::read_to_string(&path).map_err(|why| format!("{}: {why}", path.display()))
    }

    fn messages_path(self) -> PathBuf {
        directory().join(format!("{self:?}-messages.json").to_lowercase())
    }
}

fn cores() -> Vec<&'static str> {
    let [mut pure, _] = layers::library_groups();
    pure.push("tidemark-log");
    pure
}

/// Cargo's arguments for the first build.
pub(crate) fn first_selection() -> Vec<&'static str> {
    workspace::selection(cores())
}

/// The texts of the warnings and errors in cargo's JSON messages.
pub(super) fn diagnostics(messages: &str) -> BTreeSet<String> {
    let messages = messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    messages.filter_map(|it| Some(it["message"]["rendered"].as_str()?.to_owned())).collect()
}

/// A cargo command that compiles with [`PROFILE`], and lints the workspace's crates as it compiles them.
pub(crate) fn compile(verb: &str) -> Command {
    let mut command = cargo::command(&[verb, "--locked", "--quiet", "--profile", PROFILE]);
    command.env("RUSTC_WORKSPACE_WRAPPER", cargo::root().join(".ci/rustc-wrapper"));
    command
}

/// The directory of the built binaries.
pub(super) fn directory() -> PathBuf {
    cargo::target_dir().join(PROFILE)
}

#[cfg(test)]
#[path = "builds_test.rs"]
mod tests;

//! `cargo xtask differential`: builds the broker and `tests/differential`, and runs the test.
//!
//! All arguments go to the test program; `--help` lists them. docs/internals/test-suites.md describes the
//! test.

use crate::{Outcome, cargo, ci};
use std::path::Path;
use std::process::Command;

pub(crate) fn run(args: &[String]) -> Outcome {
    let mut build = ci::compile("build");
    build.args(["--package", "tidemark-differential", "--package", "tidemark"]);
    match build.status() {
        Ok(status) if status.success() => {}
        Ok(status) => return Err(format!("cargo build: {status}")),
        Err(why) => return Err(format!("cargo build: {why}")),
    }
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    match command(&cargo::target_dir().join(ci::PROFILE), &args).status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("the test failed ({status})")),
        Err(why) => Err(format!("tidemark-differential: {why}")),
    }
}

/// The test's command, with the binaries in the directory `built`. `TIDEMARK_BIN` selects another broker.
pub(crate) fn command(built: &Path, args: &[&str]) -> Command {
    let mut command = Command::new(built.join("tidemark-differential"));
    if std::env::var_os("TIDEMARK_BIN").is_none() {
        command.env("TIDEMARK_BIN", built.join("tidemark"));
    }
    command.args(args);
    command
}

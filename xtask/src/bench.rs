//! `cargo xtask bench`: builds and runs the benchmark driver in `tests/bench-driver`.

use crate::{Outcome, cargo};
use std::os::unix::process::CommandExt;

/// Replaces this process with the driver, which reports its own errors.
pub(crate) fn run(args: &[String]) -> Outcome {
    let mut command = cargo::command(&["run", "--locked", "--quiet", "--package", "tidemark-bench-driver"]);
    // Paths in the arguments are relative to the user's directory.
    command.current_dir(".").env("CARGO_TARGET_DIR", cargo::target_dir());
    Err(format!("cargo run: {}", command.arg("--").args(args).exec()))
}

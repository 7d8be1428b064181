//! `cargo xtask simulate`: builds and runs the simulator.
//!
//! The simulator is a separate binary, because xtask must not depend on it. `sim/src/runner/arguments.rs` has
//! its arguments. It is optimised like a release (profile `sim`) unless `--profile NAME` is given.

use crate::{Outcome, cargo};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The simulator's subcommands. Any other first argument is a scenario to run.
const COMMANDS: &[&str] = &["print", "check-history"];

pub(crate) fn run(args: &[String]) -> Outcome {
    if args.first().is_some_and(|first| first == "coverage") {
        return crate::coverage::run(&args[1..]);
    }
    let mut args = args.to_vec();
    let profile = match args.iter().position(|arg| arg == "--profile") {
        Some(at) if at + 1 < args.len() => {
            args.remove(at);
            args.remove(at)
        }
        Some(_) => return Err("--profile needs a name: sim, dev, release".to_string()),
        None => "sim".to_string(),
    };
    if args.is_empty() {
        return Err("missing scenario: give a NAME from scenarios/*.toml, or all".to_string());
    }
    call(&build(&cargo::root(), &cargo::target_dir(), &profile, cargo::cores())?, args)
}

/// Runs the simulator with the arguments of `cargo xtask simulate`.
pub(crate) fn call(binary: &Path, args: Vec<String>) -> Outcome {
    let status = command(binary, args).status().map_err(|error| format!("{}: {error}", binary.display()))?;
    if status.success() { Ok(()) } else { Err(format!("the simulator exited with {status}")) }
}

/// The simulator command for these arguments.
pub(crate) fn command(binary: &Path, mut args: Vec<String>) -> Command {
    if !args.first().is_some_and(|first| COMMANDS.contains(&first.as_str())) {
        args.insert(0, "run".to_string());
        if !args.iter().any(|arg| arg == "--keep") {
            args.push("--keep".to_string());
            args.push(cargo::target_dir().join("simulate").display().to_string());
        }
    }
    let mut command = Command::new(binary);
    command.args(args);
    command
}

/// Builds the simulator from the tree at `root` with `cores` jobs, and returns its path.
pub(crate) fn build(root: &Path, target_dir: &Path, profile: &str, cores: usize) -> Result<PathBuf, String> {
    let output = cargo::command(&["build", "--quiet", "--profile", profile, "--package", "tidemark-sim"])
        .args(["--jobs", &cores.to_string()])
        .current_dir(root)
        .env("CARGO_TARGET_DIR", target_dir)
        .output()
        .map_err(|error| format!("cargo: {error}"))?;
    if !output.status.success() {
        return Err(format!("cannot build the simulator:\n{}", String::from_utf8_lossy(&output.stderr)));
    }
    let folder = if profile == "dev" { "debug" } else { profile };
    Ok(target_dir.join(folder).join("tidemark-sim"))
}

//! `cargo xtask simulate`: builds and runs the simulator.
//!
//! The simulator is a separate binary, because xtask must not depend on it.
//! `sim/runner/src/runner/arguments.rs` has its arguments. It shares the crates of the broker's release
//! build, unless `--profile NAME` is given.

use crate::{Outcome, cargo};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The profile of hunts, and of the broker that users run.
pub(crate) const OPTIMIZED: &str = "release";

/// Selects both programs, so that cargo resolves the features of the broker's own build.
pub(crate) const BOTH_PROGRAMS: [&str; 4] = ["--package", "tidemark", "--package", "tidemark-sim"];

/// The simulator's subcommands. Otherwise the arguments name a scenario to run, or none for a hunt.
const COMMANDS: &[&str] =
    &["app", "serve", "replay", "print", "check-history", "merge", "report", "trace", "diff"];

pub(crate) fn run(args: &[String]) -> Outcome {
    match args.first().map(String::as_str) {
        Some("corpus") => return crate::mutants::generated::corpus::run(&args[1..]),
        Some("coverage") => return crate::coverage::run(&args[1..]),
        Some("effects") => return crate::ci::list_effects(&args[1..]),
        _ => {}
    }
    let mut args = args.to_vec();
    let profile = match args.iter().take_while(|arg| *arg != "--").position(|arg| arg == "--profile") {
        Some(at) if at + 1 < args.len() => {
            args.remove(at);
            Some(args.remove(at))
        }
        Some(_) => return Err("--profile needs a name: release, replay, dev".to_string()),
        None => None,
    };
    let optimized = binary(&cargo::target_dir(), OPTIMIZED);
    if profile.is_none() && replays_one_seed(&args) && is_outdated(&optimized) {
        eprintln!("the code has changed: building the simulator incrementally, which is slow the first time");
        return call(&build_incrementally()?, args);
    }
    eprintln!("building the simulator");
    let profile = profile.as_deref().unwrap_or(OPTIMIZED);
    call(&build(profile)?, args)
}

/// Whether the arguments ask for a single run, which takes less time than an optimized build.
fn replays_one_seed(args: &[String]) -> bool {
    let has_seed = args.iter().any(|arg| arg == "--seed" || arg.starts_with("--seed="));
    has_seed && !["shrink", "app", "serve"].contains(&args[0].as_str())
}

/// Whether the binary exists, and one of the sources that cargo lists beside it has changed since its build.
fn is_outdated(binary: &Path) -> bool {
    let modified = |path: &Path| path.metadata().and_then(|metadata| metadata.modified()).ok();
    let Ok(rule) = std::fs::read_to_string(binary.with_extension("d")) else { return false };
    // The file has the syntax of make, in which a backslash escapes a space.
    let (rule, built) = (rule.replace("\\ ", "\0"), modified(binary));
    let mut sources = rule.split_whitespace().skip(1).map(|path| PathBuf::from(path.replace('\0', " ")));
    sources.any(|source| modified(&source).is_none_or(|changed| Some(changed) > built))
}

/// Builds the simulator with the profile that is quickest after an edit.
pub(crate) fn build_incrementally() -> Result<PathBuf, String> {
    build("replay")
}

/// Runs the simulator with the arguments of `cargo xtask simulate`.
pub(crate) fn call(binary: &Path, args: Vec<String>) -> Outcome {
    let status = command(binary, args).status().map_err(|error| format!("{}: {error}", binary.display()))?;
    if status.success() { Ok(()) } else { Err(format!("the simulator exited with {status}")) }
}

/// The simulator command for these arguments.
pub(crate) fn command(binary: &Path, mut args: Vec<String>) -> Command {
    let first = args.first().map_or("--", String::as_str);
    if !COMMANDS.contains(&first) && !["--help", "-h"].contains(&first) {
        if !["hunt", "run", "shrink"].contains(&first) {
            let command = if names_no_scenario(&args) { "hunt" } else { "run" };
            args.insert(0, command.to_string());
        }
        if !args.iter().any(|arg| arg == "--keep" || arg.starts_with("--keep=")) {
            args.push("--keep".to_string());
            args.push(cargo::target_dir().join("simulate").display().to_string());
        }
    }
    let mut command = Command::new(binary);
    command.args(args);
    command
}

/// Options of the simulator that take no value.
const SWITCHES: &[&str] =
    &["--twice", "--hashes", "--ledger", "--until-failure", "--no-shrink", "--keep-going", "--whole"];

/// Whether every argument is an option or the value of one.
fn names_no_scenario(args: &[String]) -> bool {
    let takes_value =
        |arg: &String| arg.starts_with('-') && !arg.contains('=') && !SWITCHES.contains(&arg.as_str());
    args.iter()
        .enumerate()
        .all(|(index, arg)| arg.starts_with('-') || (index > 0 && takes_value(&args[index - 1])))
}

/// Builds the simulator, and returns its path.
pub(crate) fn build(profile: &str) -> Result<PathBuf, String> {
    let target_dir = cargo::target_dir();
    let packages = if profile == OPTIMIZED { &BOTH_PROGRAMS[..] } else { &["--package", "tidemark-sim"] };
    let output = cargo::command(&["build", "--quiet", "--profile", profile, "--bin", "tidemark-sim"])
        .args(packages)
        .args(["--jobs", &cargo::cores().to_string()])
        .current_dir(cargo::root())
        .env("CARGO_TARGET_DIR", &target_dir)
        .output()
        .map_err(|error| format!("cargo: {error}"))?;
    if !output.status.success() {
        return Err(format!("cannot build the simulator:\n{}", String::from_utf8_lossy(&output.stderr)));
    }
    Ok(binary(&target_dir, profile))
}

/// Where cargo puts the simulator.
pub(crate) fn binary(target_dir: &Path, profile: &str) -> PathBuf {
    target_dir.join(if profile == "dev" { "debug" } else { profile }).join("tidemark-sim")
}

#[cfg(test)]
#[path = "simulate_test.rs"]
mod tests;

//! The commands that build a release from git and pass it to a script in `tests/released`.
//!
//! * `cargo xtask record-interfaces COMMIT` writes the listings in `tests/released/COMMIT`.
//! * `cargo xtask conformance upgrade` upgrades three nodes under load. `TIDEMARK_OLD_BIN` and `TIDEMARK_BIN`
//!   name the old and the new binary. Each is built if its variable is not set.

use crate::cargo::run_command;
use crate::{Outcome, cargo, python};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The release from which the rolling upgrade starts.
const UPGRADE_FROM: &str = "23f74bbc";

pub(crate) fn record_interfaces(args: &[String]) -> Outcome {
    let commit = match args {
        [commit] if commit.len() >= 7 && commit.chars().all(|c| c.is_ascii_hexdigit()) => commit,
        _ => return Err("usage: cargo xtask record-interfaces COMMIT_HASH".to_string()),
    };
    let source = extract(commit)?;
    let binaries = [build(commit, &source, "tidemark")?, build(commit, &source, "tidemark-sim")?];
    run_command(script("interfaces.py")?.args(["record", commit]).arg(source).args(binaries))
}

/// Runs the rolling upgrade. `build_new` builds the binary of the working tree.
pub(crate) fn upgrade(args: &[String], build_new: fn() -> Result<PathBuf, String>) -> Outcome {
    if !args.is_empty() {
        return Err("usage: cargo xtask conformance upgrade".to_string());
    }
    let named = |variable: &str| std::env::var_os(variable).map(PathBuf::from);
    let build_old = || build(UPGRADE_FROM, &extract(UPGRADE_FROM)?, "tidemark");
    let old = named("TIDEMARK_OLD_BIN").map_or_else(build_old, Ok)?;
    let new = named("TIDEMARK_BIN").map_or_else(build_new, Ok)?;
    run_command(script("rolling_upgrade.py")?.args([old, new]))
}

fn script(name: &str) -> Result<Command, String> {
    let mut command = Command::new(python::with_clients()?);
    command.arg("-B").arg(cargo::root().join("tests/released").join(name));
    Ok(command)
}

/// Extracts a commit's files under `target`. They get the commit's time, so cargo reuses an earlier build.
fn extract(commit: &str) -> Result<PathBuf, String> {
    let source = cargo::target_dir().join("releases").join(commit);
    std::fs::create_dir_all(&source).map_err(|why| format!("{}: {why}", source.display()))?;
    let archive = source.with_extension("tar");
    let mut git = Command::new("git");
    run_command(git.current_dir(cargo::root()).args(["archive", "--output"]).arg(&archive).arg(commit))?;
    run_command(Command::new("tar").arg("-xf").arg(&archive).arg("-C").arg(&source))?;
    Ok(source)
}

/// Builds a package's binary with the `dev` profile, because no interface or format depends on the profile.
fn build(commit: &str, source: &Path, package: &str) -> Result<PathBuf, String> {
    let target = source.join("target");
    let mut command = cargo::command(&["build", "--locked", "--package", package]);
    run_command(command.current_dir(source).env("CARGO_TARGET_DIR", &target).env("TIDEMARK_COMMIT", commit))?;
    Ok(target.join("debug").join(package))
}

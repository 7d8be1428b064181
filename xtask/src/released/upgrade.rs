//! `cargo xtask conformance upgrade`: upgrades three nodes from the last release, under load.
//!
//! `TIDEMARK_OLD_BIN` and `TIDEMARK_BIN` name the old and the new binary. Each is built if its variable is
//! not set.

use super::{RELEASE, git_with_release};
use crate::cargo::run_command;
use crate::{Outcome, cargo, dist, python};
use std::path::PathBuf;
use std::process::Command;

/// Runs the rolling upgrade. `build_new` builds the binary of the working tree.
pub(crate) fn run(args: &[String], build_new: fn() -> Result<PathBuf, String>) -> Outcome {
    if !args.is_empty() {
        return Err("usage: cargo xtask conformance upgrade".to_string());
    }
    let named = |variable: &str| std::env::var_os(variable).map(PathBuf::from);
    let old = named("TIDEMARK_OLD_BIN").map_or_else(build_release, Ok)?;
    let new = named("TIDEMARK_BIN").map_or_else(build_new, Ok)?;
    let script = cargo::root().join("tests/released/rolling_upgrade.py");
    run_command(Command::new(python::with_clients()?).arg("-B").args([script, old, new]))
}

/// Builds the release's binary with the `dev` profile, because no format depends on the profile.
fn build_release() -> Result<PathBuf, String> {
    let source = extract()?;
    let target = source.join("target");
    let mut command = cargo::command(&["build", "--locked", "--package", "tidemark"]);
    command.current_dir(source).env("CARGO_TARGET_DIR", &target).env("TIDEMARK_COMMIT", RELEASE);
    run_command(&mut command)?;
    Ok(target.join("debug/tidemark"))
}

/// Extracts the release's files under `target`. They get the commit's time, so cargo reuses an earlier build.
fn extract() -> Result<PathBuf, String> {
    let source = cargo::target_dir().join("releases").join(RELEASE);
    std::fs::create_dir_all(&source).map_err(dist::at(&source))?;
    let archive = source.with_extension("tar");
    run_command(git_with_release()?.args(["archive", "--output"]).arg(&archive).arg(RELEASE))?;
    run_command(Command::new("tar").arg("-xf").arg(&archive).arg("-C").arg(&source))?;
    Ok(source)
}

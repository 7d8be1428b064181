//! Runs cargo and locates the workspace.
//!
//! The simulator compiles only with `--cfg madsim`. `.cargo/config.toml` sets it, but `RUSTFLAGS` in the
//! environment replaces that file's flags, so the flag is appended here when the variable is set.

use crate::Outcome;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;

const FLAG: &str = "--cfg madsim";

/// The workspace root, which is the parent of this crate's directory.
pub(crate) fn root() -> PathBuf {
    let here = std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
    Path::new(&here).parent().map(Path::to_path_buf).expect("xtask is directly below the workspace root")
}

/// Cargo's output directory: `CARGO_TARGET_DIR` if set, otherwise `target` in the workspace root.
pub(crate) fn target_dir() -> PathBuf {
    match std::env::var_os("CARGO_TARGET_DIR") {
        Some(dir) => root().join(dir),
        None => root().join("target"),
    }
}

/// The number of available cores.
pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// A cargo command in the workspace root, with `--cfg madsim` added to any flags from the environment.
pub(crate) fn command(args: &[&str]) -> Command {
    let mut command = caller(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.args(args);
    command
}

/// A command for a program that may run cargo. It has the directory and the environment of [`command`].
pub(crate) fn caller(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command.current_dir(root());
    // `cargo run` has set these for xtask. ring's build script watches them, so a build from here and one
    // from the shell would each compile ring and all its dependents again.
    for (name, _) in std::env::vars_os() {
        if name
            .to_str()
            .is_some_and(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_"))
        {
            command.env_remove(name);
        }
    }
    for name in ["RUSTFLAGS", "RUSTDOCFLAGS"] {
        if let Ok(flags) = std::env::var(name) {
            command.env(name, with_flag(&flags));
        }
    }
    command
}

/// Runs a command to completion. A nonzero exit code is a failure.
pub(crate) fn run_command(command: &mut Command) -> Outcome {
    match command.status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("{} {status}", command_line(command))),
        Err(why) => Err(format!("{}: {why}", command_line(command))),
    }
}

/// Formats a command line for messages.
pub(crate) fn command_line(command: &Command) -> String {
    let program = Path::new(command.get_program()).file_name().unwrap_or_default();
    let words = std::iter::once(program).chain(command.get_args());
    words.map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ")
}

/// The short hash of the current commit, or `?` if it is unknown.
pub(crate) fn commit() -> String {
    let output = Command::new("git").current_dir(root()).args(["rev-parse", "--short", "HEAD"]).output();
    match output {
        Ok(output) if output.status.success() => String::from_utf8_lossy(&output.stdout).trim().to_string(),
        _ => "?".to_string(),
    }
}

/// Appends `--cfg madsim` to `flags` unless it is already present.
pub(crate) fn with_flag(flags: &str) -> String {
    match flags {
        "" => FLAG.to_string(),
        flags if flags.contains(FLAG) => flags.to_string(),
        flags => format!("{flags} {FLAG}"),
    }
}

#[cfg(test)]
#[path = "cargo_test.rs"]
mod tests;

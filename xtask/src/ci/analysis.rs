//! The stages that only need cargo: formatting, lints, documentation and loom.
//!
//! They use the profile of the builds, and so reuse its macros and C libraries.

use super::Checks;
use super::builds::{self, Part, compile};
use crate::cargo::run_command;
use crate::tidy::layers;
use crate::workspace::{self, BENCH, EXCLUDE_BENCH};
use crate::{Outcome, cargo};

pub(super) fn fmt(_: &mut Checks) -> Outcome {
    run_command(&mut cargo::command(&["fmt", "--all", "--check"]))
}

/// Fails if clippy, which compiles the workspace's crates, has warned. Cargo repeats the warnings of crates
/// that are up to date, so the last build has all of them.
pub(super) fn clippy(_: &mut Checks) -> Outcome {
    let warnings = builds::diagnostics(&Part::Simulator.messages()?);
    warnings.iter().for_each(|warning| println!("{warning}"));
    if warnings.is_empty() { Ok(()) } else { Err(format!("warnings: {}", warnings.len())) }
}

/// Checks the libraries without the adapters and the tests, whose features can hide a missing one.
pub(super) fn libraries_alone(_: &mut Checks) -> Outcome {
    layers::library_groups().iter().try_for_each(|group| {
        run_command(compile("check").args(group.iter().flat_map(|package| ["--package", package])))
    })
}

/// With `--doc`, cargo ignores `doctest = false`, so this selects only the other packages.
pub(super) fn doctests(_: &mut Checks) -> Outcome {
    let packages = workspace::packages()?;
    let names = packages.iter().filter(|it| it.has_doctests && it.name != BENCH).map(|it| it.name.as_str());
    run_command(compile("test").args(["--doc", "--no-fail-fast"]).args(workspace::selection(names)))
}

/// Tests the shared-memory primitives under every interleaving that loom explores.
pub(super) fn loom(_: &mut Checks) -> Outcome {
    let flags = cargo::with_flag(&std::env::var("RUSTFLAGS").unwrap_or_default());
    let mut command = cargo::command(&["test", "--locked", "--quiet", "--lib"]);
    command.args(["--package", "tidemark-sync"]).env("RUSTFLAGS", format!("{flags} --cfg loom"));
    run_command(&mut command)
}

pub(super) fn doc(_: &mut Checks) -> Outcome {
    let mut command = compile("doc");
    command.args(["--keep-going", "--no-deps", "--document-private-items"]);
    let flags = cargo::with_flag(&std::env::var("RUSTDOCFLAGS").unwrap_or_default());
    run_command(command.args(EXCLUDE_BENCH).env("RUSTDOCFLAGS", format!("{flags} -D warnings")))
}

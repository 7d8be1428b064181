//! Defines `TIDEMARK_VERSION`: the package's version, followed by its commit if that is known.
//!
//! The commit comes from `TIDEMARK_COMMIT`, from the file that `cargo package` adds, or from git.

// A build script reads files and runs programs.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use std::path::PathBuf;
use std::process::Command;

/// The length of an abbreviated commit.
const COMMIT_DIGITS: usize = 10;

fn main() {
    println!("cargo::rerun-if-env-changed=TIDEMARK_COMMIT");
    let given = std::env::var("TIDEMARK_COMMIT").ok().filter(|commit| !commit.trim().is_empty());
    let found = || Some(packaged().or_else(checked_out)?.chars().take(COMMIT_DIGITS).collect());
    let commit = given.or_else(found).map(|commit| format!(" ({})", commit.trim())).unwrap_or_default();
    println!("cargo::rustc-env=TIDEMARK_VERSION={}{commit}", env!("CARGO_PKG_VERSION"));
}

/// The commit from which `cargo package` made this crate.
fn packaged() -> Option<String> {
    let info = std::fs::read_to_string(".cargo_vcs_info.json").ok()?;
    Some(info.split_once("\"sha1\"")?.1.split('"').nth(1)?.to_owned())
}

/// The commit of the checkout. Cargo runs the script again when HEAD moves.
fn checked_out() -> Option<String> {
    // An unpacked archive may lie inside an unrelated repository.
    git(&["ls-files", "--error-unmatch", "Cargo.toml"])?;
    let branch = git(&["symbolic-ref", "--quiet", "HEAD"]);
    for name in ["HEAD", "reftable"].into_iter().chain(branch.as_deref()) {
        let path = PathBuf::from(git(&["rev-parse", "--git-path", name])?);
        // Cargo treats a missing file as changed. A packed branch gets its file with the next commit.
        let depth = if name.starts_with("refs/") { name.matches('/').count() + 1 } else { 1 };
        if let Some(existing) = path.ancestors().take(depth).find(|path| path.exists()) {
            println!("cargo::rerun-if-changed={}", existing.display());
        }
    }
    git(&["rev-parse", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output =
        Command::new("git").args(arguments).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}

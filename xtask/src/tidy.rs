//! `cargo xtask tidy`: checks the project's style and architecture rules.
//!
//! Each rule is a pure function from file text or `cargo metadata` to violations, and has a unit test that
//! breaks it deliberately.
//!
//! Banned functions and types are in `clippy.toml`, because clippy finds them more reliably than a text
//! search. tidy checks that those lints are not disabled.

pub(crate) mod docs;
mod features;
pub(crate) mod layers;
mod long_functions;
mod machine;
mod mutants;
mod packaging;
mod server_layers;
mod source;
mod untested_targets;
mod wording;

use crate::{Outcome, cargo, git};
use std::fmt;
use std::path::Path;
use std::process::Command;

/// A file that git tracks or would track.
pub(crate) struct File {
    /// The path relative to the root, separated by `/`.
    pub path: String,
    /// Its contents.
    pub text: String,
}

/// One broken rule.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Violation {
    /// The file.
    pub path: String,
    /// The line number, from 1. 0 means the whole file.
    pub line: usize,
    /// The problem and how to fix it.
    pub why: String,
}

impl Violation {
    fn new(path: &str, line: usize, why: impl Into<String>) -> Violation {
        Violation { path: path.to_string(), line, why: why.into() }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(f, "{}: {}", self.path, self.why),
            line => write!(f, "{}:{line}: {}", self.path, self.why),
        }
    }
}

/// Runs every rule on the checkout and prints the violations.
pub(crate) fn run(_args: &[String]) -> Outcome {
    let root = cargo::root();
    let files = files(&root)?;
    let metadata = layers::metadata()?;
    let mut violations = layers::check(&metadata);
    violations.extend(features::check()?);
    violations.extend(untested_targets::check(&metadata, &files));
    violations.extend(docs::check(&files, &git::files()?, &metadata));
    violations.extend(mutants::check(&files));
    violations.extend(long_functions::check(&files));
    violations.extend(packaging::check(&files));
    for file in &files {
        violations.extend(machine::check(file));
        violations.extend(server_layers::check(file));
        violations.extend(wording::check(file));
        if file.path.ends_with(".rs") {
            violations.extend(source::check(file));
        }
    }
    for violation in &violations {
        eprintln!("{violation}");
    }
    match violations.len() {
        0 => {
            println!("tidy: {} files, no violation", files.len());
            Ok(())
        }
        n => Err(format!("{n} violations in {} files", files.len())),
    }
}

/// Every text file that git tracks, or would if it were added.
fn files(root: &Path) -> Result<Vec<File>, String> {
    let listing = Command::new("git")
        .args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"])
        .current_dir(root)
        .output()
        .map_err(|e| format!("git ls-files: {e}"))?;
    if !listing.status.success() {
        return Err(format!("git ls-files: {}", String::from_utf8_lossy(&listing.stderr)));
    }
    let names = String::from_utf8(listing.stdout).map_err(|e| format!("git ls-files: {e}"))?;
    let mut files = Vec::new();
    for path in names.split_terminator('\0') {
        // Skip files that are deleted but still tracked, or are not text.
        if let Ok(text) = std::fs::read_to_string(root.join(path)) {
            files.push(File { path: path.to_string(), text });
        }
    }
    Ok(files)
}

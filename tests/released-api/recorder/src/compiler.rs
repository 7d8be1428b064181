//! Compiles checks against the release, to find out which of them hold.
//!
//! rustdoc's JSON does not say, for example, whether the future of an `async fn` is `Send`.

use crate::Result;
use crate::api::Library;
use crate::checks::Check;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

const FILE: &str = "checks.rs";

/// rustc's errors for a crate that it cannot load. They say nothing about the check in which they occur.
const LOAD_ERRORS: [&str; 3] = ["E0460", "E0463", "E0464"];

/// Runs rustc with the libraries of the release and their dependencies.
pub(crate) struct Compiler {
    /// The metadata file of each crate, by the name that imports it.
    crates: BTreeMap<String, PathBuf>,
    support: PathBuf,
}

impl Compiler {
    pub(crate) fn new(libraries: &[Library], support: &Path) -> Result<Compiler> {
        let mut crates = BTreeMap::new();
        for library in libraries {
            // Dependencies in another directory belong to the standard library.
            let dependencies = library.docs.external_crates.values();
            let built = dependencies.filter(|dependency| dependency.path.parent() == library.rmeta.parent());
            crates.extend(built.map(|dependency| (dependency.name.clone(), dependency.path.clone())));
        }
        let released = libraries.iter().filter(|library| !library.is_internal);
        crates.extend(released.map(|library| (library.alias.clone(), library.rmeta.clone())));
        Ok(Compiler { crates, support: std::path::absolute(support)? })
    }

    /// The names of the crates that a check can use.
    pub(crate) fn crates(&self) -> BTreeSet<&str> {
        self.crates.keys().map(String::as_str).collect()
    }

    /// Rejects candidates until the remaining ones compile. That takes several runs, because an error in an
    /// early phase of the compiler hides those of later phases.
    pub(crate) fn select(&self, checks: &mut [Check]) -> Result<()> {
        loop {
            let lines: Vec<&str> = checks.iter().map(|check| check.line().unwrap_or_default()).collect();
            let errors = self.errors(&lines)?;
            if errors.is_empty() {
                return Ok(());
            }
            errors.into_iter().for_each(|(index, message)| checks[index].reject(&message));
        }
    }

    /// The first error of each line that has one, by the line's index.
    fn errors(&self, lines: &[&str]) -> Result<BTreeMap<usize, String>> {
        let directory = tempfile::tempdir()?;
        let source =
            format!("{}\n#[path = {:?}] mod support; use support::*;", lines.join("\n"), self.support);
        std::fs::write(directory.path().join(FILE), source)?;
        let mut rustc = Command::new("rustc");
        rustc.current_dir(&directory).env_remove("RUSTC_BOOTSTRAP").arg(FILE);
        rustc.args([
            "--edition=2024",
            "--crate-type=lib",
            "--emit=metadata",
            "--error-format=json",
            "-Awarnings",
        ]);
        rustc.args(self.crates.iter().map(|(name, path)| format!("--extern={name}={}", path.display())));
        let directories: BTreeSet<&Path> = self.crates.values().filter_map(|path| path.parent()).collect();
        rustc.args(directories.iter().map(|path| format!("-Ldependency={}", path.display())));
        let output = rustc.output().map_err(|why| format!("rustc: {why}"))?;

        let stderr = String::from_utf8_lossy(&output.stderr);
        let diagnostics = stderr.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let mut errors = BTreeMap::new();
        for error in diagnostics.filter(|diagnostic| diagnostic["level"] == "error") {
            if LOAD_ERRORS.iter().any(|code| error["code"]["code"] == *code) {
                return Err(format!("rustc cannot load the release: {}", error["message"]).into());
            }
            let spans = error["spans"].as_array().into_iter().flatten();
            let spans = spans.filter(|span| span["is_primary"] == true && span["file_name"] == FILE);
            let indexes = spans.filter_map(|span| Some(span["line_start"].as_u64()? as usize - 1));
            for index in indexes.filter(|index| *index < lines.len()) {
                errors
                    .entry(index)
                    .or_insert_with(|| error["message"].as_str().unwrap_or_default().to_string());
            }
        }
        if errors.is_empty() && !output.status.success() {
            return Err(format!("rustc failed, but not in a check:\n{stderr}").into());
        }
        Ok(errors)
    }
}

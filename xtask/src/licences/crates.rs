//! Finds the crates that are linked into the programs on this platform, and reads their licence files.

use super::policy::NOT_LINKED;
use crate::dist::{at, output_of};
use crate::{Outcome, cargo};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

/// How the names of licence files and their directories start, in lower case.
const LICENCE_FILES: &[&str] = &["license", "licence", "copying", "unlicense"];
/// The same for the other files that belong in the notices.
const NOTICE_FILES: &[&str] = &["notice", "copyright", "authors"];
const NATIVE_EXTENSIONS: &[&str] = &["a", "asm", "c", "cc", "cpp", "o", "s"];
const SKIPPED_DIRECTORIES: &[&str] = &[".github", "benches", "examples", "tests"];

/// A crate from outside the workspace.
#[derive(Default)]
pub(super) struct Crate {
    pub name: String,
    pub version: String,
    /// The manifest's SPDX expression. Empty if it has none.
    pub licence: String,
    pub authors: Vec<String>,
    pub repository: Option<String>,
    /// The texts of the licence and notice files, by relative path.
    pub files: BTreeMap<String, String>,
    pub has_native_code: bool,
}

/// The crates in `tidemark` or `tidemark-sim`, sorted by name. Cargo downloads those that it lacks.
pub(super) fn linked() -> Result<Vec<Crate>, String> {
    // `cargo metadata` also lists the optional dependencies that only tests or macros enable.
    let mut tree = cargo::command(&["tree", "--locked", "--package=tidemark", "--package=tidemark-sim"]);
    let tree = output_of(tree.args(["--edges=normal,no-proc-macro", "--prefix=none", "--color=never"]))?;
    let mut metadata = cargo::command(&["metadata", "--locked", "--format-version=1"]);
    let metadata = output_of(metadata.arg("--filter-platform=host-tuple"))?;
    let metadata: Value = serde_json::from_str(&metadata).map_err(|why| format!("cargo metadata: {why}"))?;
    let list = |key: &str| metadata[key].as_array().into_iter().flatten();

    let lines = tree.lines().filter(|line| !line.is_empty());
    let mut crates = Vec::new();
    for id in BTreeSet::from_iter(lines.filter_map(|line| line.split(" (").next())) {
        let (name, version) = id.split_once(" v").unwrap_or_default();
        let package = list("packages").find(|it| it["name"] == name && it["version"] == version);
        let package = package.ok_or_else(|| format!("cargo metadata does not list {id}"))?;
        if list("workspace_members").all(|member| *member != package["id"]) {
            crates.push(Crate::read(package)?);
        }
    }
    Ok(crates)
}

impl Crate {
    /// Reads a package of `cargo metadata`.
    pub(super) fn read(package: &Value) -> Result<Crate, String> {
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let mut it = Crate {
            name: text(&package["name"]).unwrap_or_default(),
            version: text(&package["version"]).unwrap_or_default(),
            licence: text(&package["license"]).unwrap_or_default(),
            authors: package["authors"].as_array().into_iter().flatten().filter_map(text).collect(),
            repository: text(&package["repository"]),
            has_native_code: package["links"].is_string(),
            ..Crate::default()
        };
        let root = package["manifest_path"].as_str().and_then(|path| Path::new(path).parent());
        it.scan(root.ok_or("cargo metadata lists a package without a manifest")?, "")?;
        Ok(it)
    }

    /// Whether the crate has its own licence file. One of bundled code does not count.
    pub(super) fn has_licence_file(&self) -> bool {
        self.files.keys().any(|path| starts_with_any(path, LICENCE_FILES))
    }

    fn scan(&mut self, directory: &Path, prefix: &str) -> Outcome {
        for entry in fs::read_dir(directory).map_err(at(directory))? {
            let path = entry.map_err(at(directory))?.path();
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let extension = path.extension().unwrap_or_default().to_string_lossy().to_lowercase();
            let relative = format!("{prefix}{name}");
            if SKIPPED_DIRECTORIES.contains(&&*name) || NOT_LINKED.contains(&(&self.name, &relative)) {
                continue;
            }
            let is_notice =
                |part| starts_with_any(part, LICENCE_FILES) || starts_with_any(part, NOTICE_FILES);
            if path.is_dir() {
                self.scan(&path, &format!("{relative}/"))?;
            } else if NATIVE_EXTENSIONS.contains(&&*extension) {
                self.has_native_code = true;
            } else if extension != "rs" && relative.split('/').any(is_notice) {
                let text = String::from_utf8_lossy(&fs::read(&path).map_err(at(&path))?).into_owned();
                self.files.insert(relative, text);
            }
        }
        Ok(())
    }
}

fn starts_with_any(name: &str, starts: &[&str]) -> bool {
    let name = name.to_lowercase();
    starts.iter().any(|start| name.starts_with(start))
}

//! Type-checks the programs of the Rust guide, as it is now and as it was in the last release.
//!
//! rustc reads the libraries of a finished build, so that cargo compiles nothing again.

use super::{RELEASE, current_file, released_file};
use crate::cargo::run_command;
use crate::tidy::docs::markdown::relative_links;
use crate::{Outcome, cargo, dist};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

const GUIDE: &str = "docs/use/rust.md";

/// What precedes a code block without a `main`. The guide describes `pay` and `stored_once` in words.
const FRAGMENT_START: &str = "\
async fn pay(_: tidemark_sim::simulation::Process<()>) -> tidemark_sim::simulation::Outcome { Ok(()) }
use pay as stored_once;
fn main() -> Result<(), Box<dyn std::error::Error>> {
";

/// `messages` are those of a cargo build that includes every library of the guide.
pub(crate) fn check(messages: &str) -> Outcome {
    let directory = cargo::target_dir().join("guide-programs");
    std::fs::create_dir_all(&directory).map_err(dist::at(&directory))?;
    let libraries = library_arguments(messages)?;
    let (mut checked, mut failed) = (BTreeSet::new(), Vec::new());
    for (version, programs) in [("current", programs(current_file)?), (RELEASE, programs(released_file)?)] {
        for (name, text) in programs.into_iter().filter(|(_, text)| checked.insert(text.clone())) {
            let path = directory.join(format!("{version}-{name}"));
            std::fs::write(&path, text).map_err(dist::at(&path))?;
            let mut rustc = cargo::caller(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
            rustc.args(["--edition=2024", "--emit=metadata", "--cap-lints=allow"]).args(&libraries);
            if run_command(rustc.arg("--out-dir").arg(&directory).arg(&path)).is_err() {
                failed.push(path.display().to_string());
            }
        }
    }
    if !failed.is_empty() {
        return Err(format!("these programs of {GUIDE} do not compile: {}", failed.join(", ")));
    }
    println!("{} programs of {GUIDE} compile", checked.len());
    Ok(())
}

/// The guide's code blocks and the examples that it links, each with a file name. `read` reads a path.
fn programs(read: impl Fn(&str) -> Result<String, String>) -> Result<Vec<(String, String)>, String> {
    let (guide, mut programs) = (read(GUIDE)?, Vec::new());
    for (number, rest) in guide.split("\n```rust\n").enumerate().skip(1) {
        let block = rest.split("\n```").next().unwrap_or(rest);
        let text = match block.contains("fn main(") {
            true => block.to_owned(),
            false => format!("{FRAGMENT_START}{block}\nOk(())\n}}"),
        };
        programs.push((format!("block-{number}.rs"), text));
    }
    for link in guide.lines().flat_map(relative_links).filter(|link| link.ends_with(".rs")) {
        let name = link.rsplit('/').next().unwrap_or(link);
        programs.push((name.to_owned(), read(link.trim_start_matches("../"))?));
    }
    if programs.is_empty() { Err(format!("{GUIDE} has no program")) } else { Ok(programs) }
}

/// rustc's arguments for the project's libraries, under the names that a user's Cargo.toml gives them.
fn library_arguments(messages: &str) -> Result<Vec<String>, String> {
    let (mut libraries, mut directories) = (BTreeMap::new(), BTreeSet::new());
    for line in messages.lines() {
        let message: Value = serde_json::from_str(line).map_err(|why| format!("cargo build: {why}"))?;
        let name = message["target"]["name"].as_str().unwrap_or_default();
        let is_library = message["target"]["kind"][0] == "lib" && message["profile"]["test"] == false;
        for file in message["filenames"].as_array().into_iter().flatten().filter_map(Value::as_str) {
            directories.extend(Path::new(file).parent().map(|it| format!("-Ldependency={}", it.display())));
            if is_library && name.starts_with("tidemark_") {
                libraries.insert(name.to_owned(), format!("--extern={name}={file}"));
            }
        }
    }
    Ok(libraries.into_values().chain(directories).collect())
}

#[cfg(test)]
#[path = "programs_test.rs"]
mod tests;

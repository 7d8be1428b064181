//! Checks that `doctest = false` and `test = false`, which save build time, hide no test.

use super::{File, Violation};
use serde_json::Value;
use std::path::Path;

/// Reports each test in a source directory whose targets all have that type of test turned off.
pub(super) fn check(metadata: &Value, files: &[File]) -> Vec<Violation> {
    let root = metadata["workspace_root"].as_str().unwrap_or_default();
    let packages = metadata["packages"].as_array().into_iter().flatten();
    let targets: Vec<(&Path, &Value)> = packages
        .flat_map(|package| package["targets"].as_array().into_iter().flatten())
        .filter_map(|target| {
            Some((Path::new(target["src_path"].as_str()?).parent()?.strip_prefix(root).ok()?, target))
        })
        .collect();
    let mut violations = Vec::new();
    for file in files.iter().filter(|file| file.path.ends_with(".rs")) {
        let unit_test = file.text.lines().position(|line| line.trim() == "#[test]");
        for (setting, found) in [("test", unit_test), ("doctest", first_doctest(&file.text))] {
            let runs = |(directory, target): &(&Path, &Value)| {
                target[setting] == true && Path::new(&file.path).starts_with(directory)
            };
            if let Some(index) = found.filter(|_| !targets.iter().any(runs)) {
                let why = format!("this test never runs: remove `{setting} = false` from its Cargo.toml");
                violations.push(Violation::new(&file.path, index + 1, why));
            }
        }
    }
    violations
}

/// The index of the line that opens the first block of Rust code in a doc comment.
fn first_doctest(text: &str) -> Option<usize> {
    let fences = text.lines().enumerate().filter_map(|(index, line)| {
        let comment = ["///", "//!"].iter().find_map(|start| line.trim().strip_prefix(start))?;
        Some((index, comment.trim().strip_prefix("```")?))
    });
    let is_rust = |tag: &str| ["", "rust", "no_run", "should_panic", "compile_fail"].contains(&tag.trim());
    fences.step_by(2).find(|(_, tags)| tags.split(',').any(is_rust)).map(|(index, _)| index)
}

#[cfg(test)]
#[path = "untested_targets_test.rs"]
mod tests;

//! Rules that keep the documentation consistent with itself and with the code.

mod architecture;
mod index;
mod links;
pub(crate) mod markdown;
mod messages;
mod paths;

use super::{File, Violation, layers};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The files of the repository, by their paths from its root.
struct Tree<'a> {
    /// The contents of the text files.
    texts: BTreeMap<&'a str, &'a str>,
    /// All files, including images, and all directories.
    paths: BTreeSet<&'a str>,
}

impl<'a> Tree<'a> {
    fn new(texts: impl IntoIterator<Item = (&'a str, &'a str)>, other_files: &'a [String]) -> Tree<'a> {
        let texts: BTreeMap<&str, &str> = texts.into_iter().collect();
        let mut paths = BTreeSet::new();
        for path in texts.keys().copied().chain(other_files.iter().map(String::as_str)) {
            paths.insert(path);
            paths.extend(path.match_indices('/').map(|(at, _)| &path[..at]));
        }
        Tree { texts, paths }
    }

    /// The path and the text of each Markdown file.
    fn pages(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.texts.iter().map(|(path, text)| (*path, *text)).filter(|(path, _)| path.ends_with(".md"))
    }

    /// The text of a file, which is empty if the file is missing.
    fn text(&self, path: &str) -> &'a str {
        self.texts.get(path).copied().unwrap_or_default()
    }
}

/// Runs all rules. `all_files` also names the files that are not text, and `metadata` is Cargo's.
pub(super) fn check(files: &[File], all_files: &[String], metadata: &Value) -> Vec<Violation> {
    let tree = Tree::new(files.iter().map(|file| (file.path.as_str(), file.text.as_str())), all_files);
    let rules: [fn(&Tree) -> Vec<Violation>; 4] = [index::check, links::check, messages::check, paths::check];
    let mut violations: Vec<Violation> = rules.iter().flat_map(|rule| rule(&tree)).collect();
    violations.extend(architecture::check(&tree, &layers::allowed_by_directory(metadata)));
    violations
}

#[cfg(test)]
#[path = "docs_test.rs"]
mod tests;

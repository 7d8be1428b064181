//! Rejects paths that do not exist: those that a page quotes in backticks, and the pages of the manual that
//! any file names, for example in a comment, an error message, an alert or a settings file.

use super::{Tree, Violation, links, markdown};

pub(super) fn check(tree: &Tree) -> Vec<Violation> {
    let mut violations = Vec::new();
    let missing = |file, number, path| Violation::new(file, number, format!("{path} does not exist"));
    for (page, text) in tree.pages() {
        for (number, line) in markdown::lines(text) {
            let paths = markdown::code_spans(line).filter(|span| is_missing_path(tree, span));
            violations.extend(paths.map(|path| missing(page, number, path)));
        }
    }
    // The tests of tidy's rules make up pages.
    let is_exempt = |file: &str| file.starts_with("xtask/src/tidy/") && file.ends_with("_test.rs");
    for (file, text) in tree.texts.iter().filter(|(file, text)| text.contains("docs/") && !is_exempt(file)) {
        for (number, line) in (1..).zip(text.lines()) {
            let pages = manual_paths(line).filter(|page| !links::exists(tree, page));
            violations.extend(pages.map(|page| missing(file, number, page)));
        }
    }
    violations
}

fn is_path_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || "/._-".contains(c)
}

/// Whether a code span is a path from the root, or the end of a Rust file's path, that matches nothing.
fn is_missing_path(tree: &Tree, span: &str) -> bool {
    let has_placeholder =
        span.split(['/', '.', '_']).any(|word| ["NAME", "ID", "COMMIT", "x"].contains(&word));
    if has_placeholder || !span.chars().all(is_path_char) {
        return false;
    }
    if span.split_once('/').is_some_and(|(first, _)| tree.paths.contains(first)) {
        return !tree.paths.contains(span.trim_end_matches('/'));
    }
    let suffix = format!("/{span}");
    span.ends_with(".rs") && !tree.paths.iter().any(|path| path.ends_with(&suffix))
}

/// The paths into the manual in a line, from `docs/` on. URLs belong to other projects.
fn manual_paths(line: &str) -> impl Iterator<Item = &str> {
    let words = line.split(|c| !is_path_char(c) && c != '#').filter(|word| !word.starts_with("//"));
    words.filter_map(|word| {
        let (before, path) = word.split_at(word.find("docs/")?);
        let is_manual = before.is_empty() || before.ends_with("../") || before.ends_with("tidemark/");
        is_manual.then(|| path.trim_end_matches(['.', '/']))
    })
}

//! Checks that `docs/reference` still has the names that it had in the last release.
//!
//! Tests compare the generated pages with the code. So a name that leaves the code also leaves its page.

use super::{RELEASE, current_file, released_file};
use crate::Outcome;
use crate::tidy::docs::markdown::{cells, code_spans, lines};
use std::collections::BTreeSet;

/// The names that were removed on purpose, as the check prints them. Empty this list after a release.
const REMOVED: &[&str] = &[];

/// What a name belongs to. The same name in another scope is another name.
#[derive(Clone, Copy, PartialEq)]
enum Scope {
    /// The page.
    Page,
    /// The section, which is a kind of config.
    Section,
    /// The section, whose heading is a command and so is a name too.
    Command,
    /// The page. The names in the third column are labels, which belong to the metric of their row.
    Metric,
}

/// The pages whose tables begin each row with names. The other pages describe behaviour.
const PAGES: &[(&str, Scope)] = &[
    ("apis.md", Scope::Page),
    ("application-testing.md", Scope::Page),
    ("cli.md", Scope::Command),
    ("configs.md", Scope::Section),
    ("exit-codes.md", Scope::Page),
    ("http.md", Scope::Page),
    ("metrics.md", Scope::Metric),
    ("resource-limits.md", Scope::Page),
];

/// The pages that the release had under other names, each after the page that has its names now. Empty this
/// list after a release.
const MERGED: &[(&str, &[&str])] =
    &[("application-testing.md", &["application-faults.md", "application-findings.md"])];

const SEPARATOR: &str = " > ";

pub(crate) fn check() -> Outcome {
    let (mut released, mut current) = (BTreeSet::new(), BTreeSet::new());
    for &(page, scope) in PAGES {
        let merged = MERGED.iter().find(|(into, _)| *into == page);
        for former in merged.map_or(vec![page], |(_, pages)| pages.to_vec()) {
            released.extend(names(page, scope, &released_file(&format!("docs/reference/{former}"))?));
        }
        current.extend(names(page, scope, &current_file(&format!("docs/reference/{page}"))?));
    }
    let problems = problems(&(&released - &current), REMOVED, &current_file("CHANGELOG.md")?);
    if !problems.is_empty() {
        return Err(problems.join("\n"));
    }
    println!("{} of the {} names of {RELEASE} remain", released.len() - REMOVED.len(), released.len());
    Ok(())
}

/// The names of a page, each after its page and its scope.
fn names(page: &str, scope: Scope, text: &str) -> Vec<String> {
    let (mut names, mut owner) = (Vec::new(), page.to_owned());
    for (_, line) in lines(text) {
        if line.starts_with("##") && matches!(scope, Scope::Section | Scope::Command) {
            owner = [page, line.trim_start_matches(['#', ' '])].join(SEPARATOR);
            names.extend((scope == Scope::Command).then(|| owner.clone()));
        }
        let cells = cells(line);
        let labels = cells.get(2).filter(|_| scope == Scope::Metric).copied().unwrap_or_default();
        for name in cells.first().copied().into_iter().flat_map(names_in_cell) {
            names.push([&owner, name].join(SEPARATOR));
            names.extend(code_spans(labels).map(|label| [&owner, name, label].join(SEPARATOR)));
        }
    }
    names
}

/// A number, or the first word of each code span. The placeholder of an argument is no name.
fn names_in_cell(cell: &str) -> impl Iterator<Item = &str> {
    let words = code_spans(cell).filter_map(|span| span.split([' ', '[']).next());
    let words = words.filter(|word| !word.is_empty() && !word.starts_with('<'));
    words.chain(cell.parse::<u16>().is_ok().then_some(cell))
}

/// Compares the names that are `missing` with those that were `removed` on purpose.
fn problems(missing: &BTreeSet<String>, removed: &[&str], changelog: &str) -> Vec<String> {
    let unlisted = missing.iter().filter(|name| !removed.contains(&name.as_str()));
    let mut problems = Vec::from_iter(
        unlisted
            .map(|name| format!("\"{name}\" is missing: restore it, or add it to REMOVED in {}", file!())),
    );
    let latest_changes = changelog.split("\n## ").nth(1).unwrap_or_default();
    for &name in removed {
        let word = name.rsplit(SEPARATOR).next().unwrap_or(name);
        if !missing.contains(name) {
            problems.push(format!("\"{name}\" is not missing: delete it from REMOVED"));
        } else if !latest_changes.contains(&format!("`{word}`")) {
            problems.push(format!("the first section of CHANGELOG.md needs an upgrade step for `{word}`"));
        }
    }
    problems
}

#[cfg(test)]
#[path = "names_test.rs"]
mod tests;

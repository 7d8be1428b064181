//! Replaces the generated parts of the pages in `docs/results` and of the README.

use crate::{Outcome, tiered};
use std::fs;
use std::path::Path;

/// A group of rows that have their targets in `targets.rs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Page {
    Traffic,
    Scale,
    Transactions,
    Paired,
}

impl Page {
    pub(super) const ALL: [Page; 4] = [Page::Traffic, Page::Scale, Page::Transactions, Page::Paired];
    pub(super) const WORKLOADS: [Page; 3] = [Page::Traffic, Page::Scale, Page::Transactions];

    /// The name of the group on the command line, and in the marker of its section.
    pub(super) fn name(self) -> &'static str {
        match self {
            Page::Traffic => "traffic",
            Page::Scale => "scale",
            Page::Transactions => "transactions",
            Page::Paired => "paired",
        }
    }
}

const README: &str = "README.md";

/// The page of the everyday rows.
pub(super) const RESULTS: &str = "docs/results/benchmarks.md";
/// The page of the comparison.
const LONGER_RUNS: &str = "docs/results/longer-runs.md";
/// The page of the rows for scale, recovery and single features.
const FEATURES: &str = "docs/results/features.md";

/// The name of the generated part of the README.
const SUMMARY: &str = "summary";
/// The marker after each generated part.
const END: &str = "<!-- to here -->";
/// The start of the line that describes the setup of a section.
pub(super) const SETUP: &str = "Setup: ";

/// The page that has a section.
pub(super) fn with_section(name: &str) -> &'static str {
    match name {
        "scale" | "recovery" | tiered::NAME => FEATURES,
        "registry" | "files" | "log-dirs" | "balancer" | "app" => FEATURES,
        "comparison" => LONGER_RUNS,
        _ => RESULTS,
    }
}

/// Replaces the results in a section.
pub(super) fn record_section(root: &Path, name: &str, results: &str) -> Outcome {
    update(root, with_section(name), |page| with_generated(page, name, results))
}

/// Replaces the README's table.
pub(super) fn record_summary(root: &Path, summary: &str) -> Outcome {
    update(root, README, |readme| with_generated(readme, SUMMARY, summary))
}

pub(super) fn read(root: &Path, name: &str) -> Result<String, String> {
    fs::read_to_string(root.join(name)).map_err(|error| format!("{name}: {error}"))
}

fn update(root: &Path, name: &str, change: impl FnOnce(&str) -> Result<String, String>) -> Outcome {
    let text = change(&read(root, name)?).map_err(|why| format!("cannot update {name}: {why}"))?;
    fs::write(root.join(name), text).map_err(|error| format!("{name}: {error}"))
}

/// The marker before a generated part.
fn begin(name: &str) -> String {
    format!("<!-- cargo xtask bench writes {name} from here -->")
}

/// Splits a page into the text before, between and after the markers of a part.
pub(super) fn split<'a>(text: &'a str, name: &str) -> Result<(&'a str, &'a str, &'a str), String> {
    let parts =
        text.split_once(&begin(name)).and_then(|(before, rest)| Some((before, rest.split_once(END)?)));
    let (before, (generated, after)) = parts.ok_or_else(|| format!("the page has no markers for {name}"))?;
    Ok((before, generated, after))
}

fn with_generated(text: &str, name: &str, generated: &str) -> Result<String, String> {
    let (before, _, after) = split(text, name)?;
    Ok(format!("{before}{}\n\n{generated}\n{END}{after}", begin(name)))
}

#[cfg(test)]
#[path = "page_test.rs"]
mod tests;

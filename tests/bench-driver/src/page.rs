//! Reads and writes the sections of `docs/results/benchmarks.md`, and the README's summary of them.
//!
//! A section comes from one command and has one setup line. Paired rows can be measured separately, so each
//! of their lines keeps its own setup.

use super::report::{Line, markdown};
use super::rows::ROWS;
use super::sample::Metric;
use crate::Outcome;
use std::fs;
use std::path::Path;

/// A section of the results.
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

    /// The name in the section's marker. For workloads, it is also the name of their group.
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

pub(super) const RESULTS: &str = "docs/results/benchmarks.md";

/// The name of the generated part of the README.
const SUMMARY: &str = "summary";
/// The columns of the paired rows.
const HEAD: &[&str] = &["row", "mode", "metric", "Tidemark", "Apache Kafka", "pairs", "commit"];
/// The marker after each generated part.
const END: &str = "<!-- to here -->";
/// The start of the line that describes the setup of the workloads.
pub(super) const WORKLOADS_SETUP: &str = "Setup: ";

/// The README's workloads: the description, the row and the metric. They run on one node.
const HEADLINES: &[(&str, &str, Metric)] = &[
    ("Java producer, MB/s", "keyed-java", Metric::Megabytes),
    ("librdkafka producer, MB/s", "keyed-librdkafka", Metric::Megabytes),
    ("Java, p99 at 5,000 records/s, ms", "latency-java", Metric::P99),
];
const HEADLINE_PARTITIONS: [&str; 2] = ["3", "1000"];

/// A line of the table, and the setup on which it was measured.
#[derive(Debug, PartialEq)]
struct Entry {
    cells: Line,
    setup: String,
}

/// Replaces the lines of a paired row.
pub(super) fn record_row(root: &Path, row: &str, lines: &[Line], setup: &str) -> Outcome {
    update(root, RESULTS, |page| with_row(page, row, lines, setup))
}

/// Replaces the results in a section, and updates the README.
pub(super) fn record_section(root: &Path, name: &str, results: &str) -> Outcome {
    update(root, RESULTS, |page| with_generated(page, name, results))?;
    update_readme(root)
}

fn update_readme(root: &Path) -> Outcome {
    let results = read(root, RESULTS)?;
    update(root, README, |readme| with_headlines(readme, &results))
}

fn read(root: &Path, name: &str) -> Result<String, String> {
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

/// Parses the [`table`] of the paired rows.
fn parse(page: &str) -> Result<Vec<Entry>, String> {
    let (_, generated, _) = split(page, Page::Paired.name())?;
    let table = generated.lines().filter_map(|line| line.strip_prefix("| ")?.strip_suffix(" |"));
    // The first line is the header. The rule below it has no spaces.
    let entry = |line: &str| {
        let (cells, number) = line.rsplit_once(" | ")?;
        let prefix = format!("- Setup {number}: ");
        let setup = generated.lines().find_map(|line| line.strip_prefix(&prefix))?.to_string();
        let cells: Line = cells.split(" | ").map(str::to_string).collect();
        (cells.len() == HEAD.len()).then_some(Entry { cells, setup })
    };
    table.skip(1).map(|line| entry(line).ok_or_else(|| format!("invalid line: {line}"))).collect()
}

/// Formats a table whose last column numbers the distinct setups, followed by the list of those setups.
fn table(entries: &[Entry]) -> String {
    let mut text = format!("| {} | setup |\n{}|\n", HEAD.join(" | "), "|---".repeat(HEAD.len() + 1));
    let mut setups: Vec<&str> = Vec::new();
    for Entry { cells, setup } in entries {
        let index = setups.iter().position(|known| known == setup).unwrap_or_else(|| {
            setups.push(setup);
            setups.len() - 1
        });
        text += &format!("| {} | {} |\n", cells.join(" | "), index + 1);
    }
    text.push('\n');
    for (index, setup) in setups.iter().enumerate() {
        text += &format!("- Setup {}: {setup}\n", index + 1);
    }
    text
}

/// The page with new lines for `row`. The other rows keep their lines and their setups.
fn with_row(page: &str, row: &str, lines: &[Line], setup: &str) -> Result<String, String> {
    let mut entries = parse(page)?;
    entries.retain(|entry| entry.cells[0] != row);
    entries.extend(lines.iter().map(|cells| Entry { cells: cells.clone(), setup: setup.to_string() }));
    entries.sort_by_key(|entry| ROWS.iter().position(|row| row.name == entry.cells[0]));
    with_generated(page, Page::Paired.name(), &table(&entries))
}

/// The README with the [`HEADLINES`] from the page of results.
fn with_headlines(readme: &str, results: &str) -> Result<String, String> {
    let (_, section, _) = split(results, Page::Traffic.name())?;
    let setup = section.lines().find(|line| line.starts_with(WORKLOADS_SETUP)).ok_or("no setup line")?;
    let lines = section.lines().filter_map(|line| line.strip_prefix("| ")?.strip_suffix(" |"));
    let lines: Vec<Vec<&str>> = lines.map(|line| line.split(" | ").collect()).collect();
    // The columns are the row, the nodes, the partitions, the metric, and then the systems.
    let headline = |description: &str, cells: &[&str]| -> Line {
        [description, cells[2]].iter().chain(&cells[4..]).map(|cell| cell.to_string()).collect()
    };
    let mut table = vec![headline("one node, keyed 1 KiB records", lines.first().ok_or("no traffic table")?)];
    for (description, row, metric) in HEADLINES {
        for partitions in HEADLINE_PARTITIONS {
            let line = lines.iter().find(|cells| cells.starts_with(&[*row, "1", partitions, metric.label()]));
            table.extend(line.map(|cells| headline(description, cells)));
        }
    }
    with_generated(readme, SUMMARY, &format!("{}\n{setup}\n", markdown(&table)))
}

#[cfg(test)]
#[path = "page_test.rs"]
mod tests;

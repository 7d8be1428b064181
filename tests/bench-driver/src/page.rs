//! Reads and writes the results in the pages of `docs/benchmarks`, and the README's summary of them.
//!
//! A page of workloads comes from one command and has one setup line. Paired rows can be measured separately,
//! so each of their lines and verdicts keeps its own setup.

use super::report::{HEAD, Line, markdown};
use super::rows::ROWS;
use super::sample::Metric;
use super::targets;
use crate::Outcome;
use std::fs;
use std::path::Path;

/// A page of results.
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

    /// The stem of the file. For a page of workloads, it is also the name of their group.
    pub(super) fn name(self) -> &'static str {
        match self {
            Page::Traffic => "traffic",
            Page::Scale => "scale",
            Page::Transactions => "transactions",
            Page::Paired => "paired",
        }
    }

    /// The path from the root of the checkout.
    pub(super) fn path(self) -> String {
        format!("docs/benchmarks/{}.md", self.name())
    }
}

const README: &str = "README.md";

/// The marker before the paired rows, and before the generated part of the README.
const BEGIN: &str = "<!-- cargo xtask bench writes from here -->";
/// The marker before the results in a page of workloads.
const WORKLOADS_BEGIN: &str = "<!-- cargo xtask bench writes the workloads from here -->";
/// The marker before the verdicts on the paired rows.
const VERDICTS_BEGIN: &str = "<!-- cargo xtask bench writes the verdicts from here -->";
/// The marker after each generated part.
const END: &str = "<!-- to here -->";
/// The start of the line that describes the setup of the workloads.
pub(super) const WORKLOADS_SETUP: &str = "Setup of the workloads: ";

/// The workloads in the README, at every measured size: the description, the row and the metric.
const WORKLOAD_HEADLINES: &[(&str, &str, Metric)] =
    &[("MB/s", "keyed-java", Metric::Megabytes), ("p99 at 5,000 records/s, ms", "latency-java", Metric::P99)];

/// The README's figures: the description, the row and the metric.
const HEADLINES: &[(&str, &str, Metric)] = &[
    ("produce 1 KiB records, MB/s", "produce-1k", Metric::Megabytes),
    ("broker CPU for that, s/GB", "produce-1k", Metric::BrokerCost),
    ("peak resident memory for that, MB", "produce-1k", Metric::ResidentPeak),
    ("produce 1 KiB records, MB/s", "produce-1k-durable", Metric::Megabytes),
    ("produce LZ4 batches, MB/s before compression", "produce-lz4", Metric::Megabytes),
    ("consume 1 KiB records, MB/s", "consume-1k", Metric::Megabytes),
    ("start to first acknowledgement, ms", "start", Metric::FirstAck),
    ("resident memory when idle, MB", "start", Metric::Resident),
];

/// A line of the table, and the setup on which it was measured.
#[derive(Debug, PartialEq)]
struct Entry {
    cells: Line,
    setup: String,
}

impl Entry {
    fn cell(&self, column: &str) -> &str {
        &self.cells[HEAD.iter().position(|name| *name == column).expect("a column of the table")]
    }

    /// The median in a column, without the range.
    fn median(&self, column: &str) -> &str {
        let cell = self.cell(column);
        cell.split_once(' ').map_or(cell, |(median, _)| median)
    }
}

/// Replaces the lines of a paired row, and updates the README.
pub(super) fn record_row(root: &Path, row: &str, lines: &[Line], setup: &str) -> Outcome {
    update(root, &Page::Paired.path(), |page| with_row(page, row, lines, setup))?;
    update_readme(root)
}

/// Replaces these verdicts on the paired rows.
pub(super) fn record_verdicts(root: &Path, lines: &[Line], setup: &str) -> Outcome {
    update(root, &Page::Paired.path(), |page| with_verdicts(page, lines, setup))
}

/// Replaces the results in a page of workloads, and updates the README.
pub(super) fn record_workloads(root: &Path, page: Page, section: &str) -> Outcome {
    update(root, &page.path(), |text| with_generated(text, WORKLOADS_BEGIN, section))?;
    update_readme(root)
}

/// Replaces the results in a page that the README does not quote.
pub(super) fn record_section(root: &Path, path: &str, section: &str) -> Outcome {
    update(root, path, |text| with_generated(text, BEGIN, section))
}

fn update_readme(root: &Path) -> Outcome {
    let (traffic, paired) = (read(root, &Page::Traffic.path())?, read(root, &Page::Paired.path())?);
    update(root, README, |readme| with_headlines(readme, &traffic, &paired))
}

fn read(root: &Path, name: &str) -> Result<String, String> {
    fs::read_to_string(root.join(name)).map_err(|error| format!("{name}: {error}"))
}

fn update(root: &Path, name: &str, change: impl FnOnce(&str) -> Result<String, String>) -> Outcome {
    let text = change(&read(root, name)?).map_err(|why| format!("cannot update {name}: {why}"))?;
    fs::write(root.join(name), text).map_err(|error| format!("{name}: {error}"))
}

/// Splits a page into the text before, between and after the markers.
fn split<'a>(text: &'a str, begin: &str) -> Result<(&'a str, &'a str, &'a str), String> {
    let parts = text.split_once(begin).and_then(|(before, rest)| Some((before, rest.split_once(END)?)));
    let (before, (generated, after)) = parts.ok_or("the page has no markers for the generated table")?;
    Ok((before, generated, after))
}

fn with_generated(text: &str, begin: &str, generated: &str) -> Result<String, String> {
    let (before, _, after) = split(text, begin)?;
    Ok(format!("{before}{begin}\n\n{generated}\n{END}{after}"))
}

/// Parses the [`table`] with the columns `head` that follows the marker `begin`.
fn parse(page: &str, begin: &str, head: &[&str]) -> Result<Vec<Entry>, String> {
    let (_, generated, _) = split(page, begin)?;
    let table = generated.lines().filter_map(|line| line.strip_prefix("| ")?.strip_suffix(" |"));
    // The first line is the header. The rule below it has no spaces.
    let entry = |line: &str| {
        let (cells, number) = line.rsplit_once(" | ")?;
        let prefix = format!("- Setup {number}: ");
        let setup = generated.lines().find_map(|line| line.strip_prefix(&prefix))?.to_string();
        let cells: Line = cells.split(" | ").map(str::to_string).collect();
        (cells.len() == head.len()).then_some(Entry { cells, setup })
    };
    table.skip(1).map(|line| entry(line).ok_or_else(|| format!("invalid line: {line}"))).collect()
}

/// Formats a table whose last column numbers the distinct setups, followed by the list of those setups.
fn table(head: &[&str], entries: &[Entry]) -> String {
    let mut text = format!("| {} | setup |\n{}|\n", head.join(" | "), "|---".repeat(head.len() + 1));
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
    let mut entries = parse(page, BEGIN, HEAD)?;
    entries.retain(|entry| entry.cell("row") != row);
    entries.extend(lines.iter().map(|cells| Entry { cells: cells.clone(), setup: setup.to_string() }));
    entries.sort_by_key(|entry| ROWS.iter().position(|row| row.name == entry.cell("row")));
    with_generated(page, BEGIN, &table(HEAD, &entries))
}

/// The page with new verdicts. The other targets keep their verdicts and their setups.
fn with_verdicts(page: &str, lines: &[Line], setup: &str) -> Result<String, String> {
    let mut entries = parse(page, VERDICTS_BEGIN, targets::HEAD)?;
    for cells in lines {
        let new = Entry { cells: cells.clone(), setup: setup.to_string() };
        // The case and the quantity identify a target.
        match entries.iter_mut().find(|entry| entry.cells[..2] == cells[..2]) {
            Some(old) => *old = new,
            None => entries.push(new),
        }
    }
    with_generated(page, VERDICTS_BEGIN, &table(targets::HEAD, &entries))
}

/// The README with [`WORKLOAD_HEADLINES`] from the page `traffic`, and [`HEADLINES`] from the page `paired`.
fn with_headlines(readme: &str, traffic: &str, paired: &str) -> Result<String, String> {
    let entries = parse(paired, BEGIN, HEAD)?;
    let mut headlines = Vec::new();
    for (description, row, metric) in HEADLINES {
        let label = metric.label();
        let entry = entries.iter().find(|entry| entry.cell("row") == *row && entry.cell("metric") == label);
        let entry = entry.ok_or_else(|| format!("{} has no line for {row}, {label}", Page::Paired.path()))?;
        let (ours, theirs) = (entry.median("Tidemark"), entry.median("Apache Kafka"));
        let cells = [*description, entry.cell("mode"), ours, theirs, entry.cell("commit")];
        headlines.push(Entry { cells: cells.map(str::to_string).to_vec(), setup: entry.setup.clone() });
    }
    let paired = table(&["metric", "mode", "Tidemark", "Apache Kafka", "commit"], &headlines);
    with_generated(readme, BEGIN, &(workload_headlines(traffic)? + &paired))
}

/// The README's table of [`WORKLOAD_HEADLINES`] from `page`. It is empty if the page has no workloads.
fn workload_headlines(page: &str) -> Result<String, String> {
    let (_, section, _) = split(page, WORKLOADS_BEGIN)?;
    let Some(setup) = section.lines().find(|line| line.starts_with(WORKLOADS_SETUP)) else {
        return Ok(String::new());
    };
    let lines = section.lines().filter_map(|line| line.strip_prefix("| ")?.strip_suffix(" |"));
    let lines: Vec<Vec<&str>> = lines.map(|line| line.split(" | ").collect()).collect();
    let head =
        ["keyed 1 KiB records, Java client", "partitions", "Tidemark", "without fsync", "Apache Kafka"];
    let mut table = vec![head.map(str::to_string).to_vec()];
    for (description, row, metric) in WORKLOAD_HEADLINES {
        let wanted =
            lines.iter().filter(|cells| cells.len() > 6 && cells[0] == *row && cells[3] == metric.label());
        for sizes in wanted.collect::<Vec<_>>().chunk_by(|one, other| one[1] == other[1]) {
            let nodes = if sizes[0][1] == "1" { "one node" } else { "three replicas" };
            let column = |at: usize| sizes.iter().map(|cells| cells[at]).collect::<Vec<_>>().join(" / ");
            table.push(vec![format!("{nodes}, {description}"), column(2), column(4), column(5), column(6)]);
        }
    }
    Ok(format!("{}\n{setup}\n\n", markdown(&table)))
}

#[cfg(test)]
#[path = "page_test.rs"]
mod tests;

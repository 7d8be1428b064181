//! Writes the results to the report and to the manual.
//!
//! The report has everything. The manual gets only figures: no targets, verdicts or ratios, and nothing of a
//! Kafka cluster that had too few cores.

use super::charts::{self, Chart};
use super::page::{self, Page};
use super::report::{self, Line, markdown};
use super::results::{NOT_STEADY, Results};
use super::setup::Setup;
use super::targets;
use super::workloads::System;
use crate::{Outcome, cargo, report_dir};
use std::fs;
use std::path::Path;

/// The directory of the charts, in the report's directory.
const IMAGES: &str = "images";

/// Writes `report.md` and its charts to `dir`. It lists unmeasured targets only for the pages in `complete`.
pub(super) fn write_report(dir: &Path, results: &Results, complete: &[Page], setup: &Setup) -> Outcome {
    let charts = charts::all(results);
    write_charts(dir, &charts)?;
    let section = section(results, complete, setup, &charts);
    write(&dir.join("report.md"), &(section + &list(&results.notes())))
}

/// Replaces one section of workloads, in the checkout at `root`.
pub(super) fn publish(root: &Path, page: Page, results: &Results, setup: &Setup) -> Outcome {
    let results = results.of_page(page);
    let table =
        for_manual(&results.table(), |line| line[1].parse().is_ok_and(|nodes| setup.starves_kafka(nodes)));
    let table = markdown(&without_empty_columns(&table));
    let section = format!("{}{}\n\n{table}", page::SETUP, setup.of_workloads(&results));
    // The reasons for failures stay in the report, because they may contain paths of this machine.
    let warm_ups = results.warm_ups.into_iter().map(|(_, sentence)| sentence);
    let unsteady: Vec<String> = warm_ups.filter(|sentence| sentence.contains(NOT_STEADY)).collect();
    page::record_section(root, page.name(), &(section + &list(&unsteady)))
}

/// The results of a group that has its own module.
pub(super) struct Group<'a> {
    pub(super) name: &'a str,
    pub(super) setup: String,
    /// See [`Setup::starves_kafka`].
    pub(super) starves_kafka: bool,
    /// The verdicts, and then the figures.
    pub(super) tables: &'a [Vec<Line>],
}

impl Group<'_> {
    /// Prints the tables and writes them to the report, and with `publishes` also to the manual.
    pub(super) fn write(&self, publishes: bool) -> Outcome {
        self.tables.iter().for_each(|table| print!("\n{}", report::aligned(table)));
        let dir = report_dir();
        fs::create_dir_all(&dir).map_err(|why| format!("{}: {why}", dir.display()))?;
        write(&dir.join(format!("{}.md", self.name)), &self.text(self.tables))?;
        if publishes {
            self.publish(&cargo::root())?;
            println!("Updated the section {} of {}.", self.name, page::RESULTS);
        }
        Ok(())
    }

    fn publish(&self, root: &Path) -> Outcome {
        let figures = self.tables[1..].iter().map(|table| for_manual(table, |_| self.starves_kafka));
        let figures: Vec<Vec<Line>> = figures.map(|table| without_empty_columns(&table)).collect();
        page::record_section(root, self.name, &self.text(&figures))
    }

    fn text(&self, tables: &[Vec<Line>]) -> String {
        let tables: Vec<String> = tables.iter().map(|table| markdown(table)).collect();
        format!("Setup: {}.\n\n{}", self.setup, tables.join("\n"))
    }
}

/// A table without the columns that only the report has, and without Kafka's figure where Kafka was starved.
fn for_manual(table: &[Line], starves_kafka: impl Fn(&Line) -> bool) -> Vec<Line> {
    let mut table = table.to_vec();
    if let Some(kafka) = table[0].iter().position(|column| column == System::Kafka.label()) {
        for line in table[1..].iter_mut().filter(|line| starves_kafka(line)) {
            line[kafka] = "–".to_string();
        }
    }
    with_columns(&table, |column| !["ratio", System::Baseline.label()].contains(&table[0][column].as_str()))
}

fn section(results: &Results, complete: &[Page], setup: &Setup, charts: &[Chart]) -> String {
    let mut parts = vec![format!("{}{}\n", page::SETUP, setup.of_workloads(results))];
    parts.push(markdown(&targets::table(results, complete)));
    parts.extend(charts.iter().map(|Chart { file, title, .. }| format!("![{title}]({IMAGES}/{file})\n")));
    parts.push(markdown(&without_empty_columns(&results.table())));
    parts.join("\n")
}

/// Removes the columns of the systems that did not run.
fn without_empty_columns(table: &[Line]) -> Vec<Line> {
    with_columns(table, |column| table[1..].iter().any(|line| line[column] != "–"))
}

fn with_columns(table: &[Line], keeps: impl Fn(usize) -> bool) -> Vec<Line> {
    let columns: Vec<usize> = (0..table[0].len()).filter(|column| keeps(*column)).collect();
    table.iter().map(|line| columns.iter().map(|column| line[*column].clone()).collect()).collect()
}

pub(super) fn list(items: &[String]) -> String {
    let lines: String = items.iter().map(|item| format!("- {item}\n")).collect();
    if lines.is_empty() { lines } else { format!("\n{lines}") }
}

fn write_charts(dir: &Path, charts: &[Chart]) -> Outcome {
    let dir = dir.join(IMAGES);
    fs::create_dir_all(&dir).map_err(|why| format!("{}: {why}", dir.display()))?;
    charts.iter().try_for_each(|chart| write(&dir.join(chart.file), &chart.svg))
}

pub(super) fn write(path: &Path, text: &str) -> Outcome {
    fs::write(path, text).map_err(|why| format!("{}: {why}", path.display()))
}

#[cfg(test)]
#[path = "summary_test.rs"]
pub(super) mod tests;

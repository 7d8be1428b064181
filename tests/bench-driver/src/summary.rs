//! Writes the results to the report and to the manual.
//!
//! The report has everything. The manual gets only figures: no targets, verdicts or ratios.

use super::charts::{self, Chart};
use super::page::{self, Page};
use super::report::{self, Line, markdown};
use super::results::Results;
use super::sample::Metric;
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

/// Replaces the section for scale, in the checkout at `root`. The reasons for failures stay in the report,
/// because they may contain paths of this machine.
pub(super) fn publish_scale(root: &Path, results: &Results, setup: &Setup) -> Outcome {
    let mut lines = results.published().table();
    // The manual has the restart times of the group `recovery`, which controls the page cache.
    lines.retain(|line| !line.iter().any(|cell| cell.as_str() == Metric::LedStopped.label()));
    let table = markdown(&for_manual(&lines));
    let section = format!("{}{}; commit {}.\n\n{table}", page::SETUP, setup.machine, setup.commit);
    page::record_section(root, Page::Scale.name(), &section)
}

/// The results of a group that has its own module.
pub(super) struct Group<'a> {
    pub(super) name: &'a str,
    pub(super) setup: String,
    /// The verdicts, and then the figures.
    pub(super) tables: &'a [Vec<Line>],
}

impl Group<'_> {
    /// Prints the tables and writes them to the report.
    pub(super) fn report(&self) -> Outcome {
        self.tables.iter().for_each(|table| print!("\n{}", report::aligned(table)));
        let dir = report_dir();
        fs::create_dir_all(&dir).map_err(|why| format!("{}: {why}", dir.display()))?;
        write(&dir.join(format!("{}.md", self.name)), &self.text(self.tables))
    }

    /// Reports the tables, and with `publishes` also writes them to the manual.
    pub(super) fn write(&self, publishes: bool) -> Outcome {
        self.report()?;
        if publishes {
            self.publish(&cargo::root())?;
            println!("Updated the section {} of {}.", self.name, page::with_section(self.name));
        }
        Ok(())
    }

    fn publish(&self, root: &Path) -> Outcome {
        let figures: Vec<Vec<Line>> = self.tables[1..].iter().map(|table| for_manual(table)).collect();
        page::record_section(root, self.name, &self.text(&figures))
    }

    fn text(&self, tables: &[Vec<Line>]) -> String {
        let tables: Vec<String> = tables.iter().map(|table| markdown(table)).collect();
        format!("Setup: {}.\n\n{}", self.setup, tables.join("\n"))
    }
}

/// A table without its empty columns, and without those that only the report has.
fn for_manual(table: &[Line]) -> Vec<Line> {
    let table = without_empty_columns(table);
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

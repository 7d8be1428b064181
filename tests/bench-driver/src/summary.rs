//! Writes the targets, the results and their charts as a report, and to the pages in `docs/benchmarks`.

use super::charts::{self, Chart};
use super::page::{self, Page};
use super::report::{self, Line, markdown};
use super::results::Results;
use super::rows::Row;
use super::run::Measured;
use super::setup::Setup;
use super::targets;
use crate::Outcome;
use std::fs;
use std::path::Path;

/// The directory of the charts, in the report's directory and in `docs`.
const IMAGES: &str = "images";

/// Writes `report.md` and its charts to `dir`. It lists unmeasured targets only for the pages in `complete`.
pub(super) fn write_report(dir: &Path, results: &Results, complete: &[Page], setup: &Setup) -> Outcome {
    let charts = charts::all(results);
    write_charts(dir, &charts)?;
    let section = section(results, complete, setup, &charts, IMAGES);
    write(&dir.join("report.md"), &(section + &list(&results.notes())))
}

/// Replaces the results and the charts of one page of workloads, in the checkout at `root`.
pub(super) fn publish(root: &Path, page: Page, results: &Results, setup: &Setup) -> Outcome {
    let results = results.of_page(page);
    let charts = charts::all(&results);
    write_charts(&root.join("docs"), &charts)?;
    let section = section(&results, &[page], setup, &charts, &format!("../{IMAGES}"));
    // The reasons for failures stay in the report, because they may contain paths of this machine.
    let warm_ups: Vec<String> = results.warm_ups.into_iter().map(|(_, sentence)| sentence).collect();
    page::record_workloads(root, page, &(section + &list(&warm_ups)))
}

/// Replaces the lines of a paired row, and those of its verdicts for which `measured` has a figure.
pub(super) fn publish_row(root: &Path, row: &Row, measured: &Measured, setup: &Setup) -> Outcome {
    page::record_row(root, row.name, &report::lines(row, measured, &setup.commit), &setup.of_row(measured))?;
    let results = Results { paired: vec![(row.name, measured.clone())], ..Results::default() };
    page::record_verdicts(root, &targets::table(&results, &[])[1..], &setup.of_verdicts(measured))
}

/// `images` is the directory of the charts, relative to the page.
fn section(results: &Results, complete: &[Page], setup: &Setup, charts: &[Chart], images: &str) -> String {
    let mut parts = vec![format!("{}{}\n", page::WORKLOADS_SETUP, setup.of_workloads(results))];
    parts.push(markdown(&targets::table(results, complete)));
    parts.extend(charts.iter().map(|Chart { file, title, .. }| format!("![{title}]({images}/{file})\n")));
    parts.push(markdown(&without_empty_columns(&results.table())));
    parts.join("\n")
}

/// Removes the columns of the systems that did not run.
fn without_empty_columns(table: &[Line]) -> Vec<Line> {
    let has_figure = |column: &usize| table[1..].iter().any(|line| line[*column] != "–");
    let columns: Vec<usize> = (0..table[0].len()).filter(has_figure).collect();
    table.iter().map(|line| columns.iter().map(|column| line[*column].clone()).collect()).collect()
}

fn list(items: &[String]) -> String {
    let lines: String = items.iter().map(|item| format!("- {item}\n")).collect();
    if lines.is_empty() { lines } else { format!("\n{lines}") }
}

fn write_charts(dir: &Path, charts: &[Chart]) -> Outcome {
    let dir = dir.join(IMAGES);
    fs::create_dir_all(&dir).map_err(|why| format!("{}: {why}", dir.display()))?;
    charts.iter().try_for_each(|chart| write(&dir.join(chart.file), &chart.svg))
}

fn write(path: &Path, text: &str) -> Outcome {
    fs::write(path, text).map_err(|why| format!("{}: {why}", path.display()))
}

#[cfg(test)]
#[path = "summary_test.rs"]
mod tests;

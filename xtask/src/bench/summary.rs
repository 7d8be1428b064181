//! Writes the targets, the workloads and their charts as a report, and as a section of `docs/benchmarks.md`.

use super::charts::{self, Chart};
use super::report::markdown;
use super::results::Results;
use super::{page, targets};
use crate::{Outcome, cargo};
use std::fs;
use std::path::Path;

/// The directory of the charts, relative to the page that shows them.
const IMAGES: &str = "images";

/// Writes `report.md` and its charts to `dir`. `setup` describes the broker, the machine and the peer.
pub(super) fn write_report(dir: &Path, results: &Results, setup: &str) -> Outcome {
    let charts = charts::all(results);
    write_charts(dir, &charts)?;
    let notes = results.notes();
    write(&dir.join("report.md"), &format!("{}{}", section(results, &charts, setup), list(&notes)))
}

/// Replaces the section of `docs/benchmarks.md`, its charts and the README's summary.
pub(super) fn publish(results: &Results, setup: &str) -> Outcome {
    let charts = charts::all(results);
    write_charts(&cargo::root().join("docs"), &charts)?;
    // The reasons for failures stay in the report, because they may contain paths of this machine.
    page::record_workloads(&format!("{}{}", section(results, &charts, setup), list(&results.warm_ups)))
}

fn section(results: &Results, charts: &[Chart], setup: &str) -> String {
    let mut parts = vec![format!("{}{setup}\n", page::WORKLOADS_SETUP)];
    parts.push(markdown(&targets::table(results, true)));
    parts.extend(charts.iter().map(|Chart { file, title, .. }| format!("![{title}]({IMAGES}/{file})\n")));
    parts.push(markdown(&results.table()));
    parts.join("\n")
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

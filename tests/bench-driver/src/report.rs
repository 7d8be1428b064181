//! Formats results as the lines of a table, and prints them for the terminal.

use super::rows::{Load, Row};
use super::run::Measured;
use super::sample::{Metric, Sample, Spread};
use crate::cargo;

/// The columns of the [`lines`] of a paired row.
const HEAD: [&str; 6] = ["metric", "Tidemark", "Apache Kafka", "ratio", "bound", "pairs"];

/// One table line: one metric of a row.
pub(super) type Line = Vec<String>;

pub(super) fn lines(row: &Row, measured: &Measured) -> Vec<Line> {
    let kept = measured.tidemark.len();
    let pairs = match (measured.noisy, measured.discarded) {
        (true, _) => format!("{kept}, all disturbed"),
        (false, 0) => kept.to_string(),
        (false, discarded) => format!("{kept} of {}", kept + discarded),
    };
    let mut lines = Vec::new();
    for metric in metrics(row.load) {
        let Some(ours) = Spread::of(&measured.tidemark, *metric) else { continue };
        let theirs = Spread::of(&measured.kafka, *metric);
        lines.push(vec![
            metric.label().to_string(),
            spread(ours),
            theirs.map_or("–".to_string(), spread),
            theirs.map_or("–".to_string(), |theirs| ratio(*metric, ours.median, theirs.median)),
            bound(row.load, *metric, ours.median, measured),
            pairs.clone(),
        ]);
    }
    lines
}

fn metrics(load: Load) -> &'static [Metric] {
    use Metric::*;
    match load {
        Load::Produce { .. } | Load::Compressed { .. } | Load::Consume { .. } => {
            &[Megabytes, Thousands, BrokerCost, ClientCost, ResidentPeak]
        }
        Load::WrittenAndRead { .. } => &[ResidentPeak],
        Load::Latency { .. } => &[Median, P99, P999, BrokerLoad],
        Load::Start => &[Listen, FirstAck, Resident],
        Load::Recovery { .. } => &[LedKilled],
        Load::Restart { .. } => &[LedKilled, LedStopped, BrokerLoad, Resident],
        Load::ControllerFailover => &[Created],
        Load::LeadersMoved { .. } => &[Moved],
        Load::IdleCluster { .. } => &[BusiestLoad, Resident],
        Load::Replicated { .. } => &[Megabytes, Thousands, BrokerCost, ClientCost],
        Load::LeaderLost(_) => &[Gap],
        Load::Rejoin { .. } => &[InSync],
        Load::Connections { .. } => &[Resident, ResidentWaiting],
    }
}

/// How many times better Tidemark is, whether higher or lower is better for the metric.
pub(super) fn ratio(metric: Metric, ours: f64, theirs: f64) -> String {
    let better = if metric.rate() { ours / theirs } else { theirs / ours };
    if better.is_finite() { format!("{better:.2}×") } else { "–".to_string() }
}

/// Formats the bounds of a metric, each with Tidemark's ratio to it. The mock broker bounds rates, and the
/// null broker bounds rates, costs and latencies. A metric with a goal shows that instead.
fn bound(load: Load, metric: Metric, ours: f64, measured: &Measured) -> String {
    if let Some(goal) = load.goal(metric) {
        return format!("goal {goal}");
    }
    let of = |samples: &[Sample], name: &str| {
        let bound = Spread::of(samples, metric)?.median;
        Some(format!("{name} {} ({:.2}×)", number(bound), ours / bound))
    };
    let bounds = match metric {
        Metric::Megabytes => [of(&measured.ceiling, "mock"), of(&measured.null, "null")],
        Metric::Thousands | Metric::ClientCost => [of(&measured.ceiling, "mock"), None],
        Metric::BrokerCost | Metric::Median | Metric::P99 | Metric::P999 => {
            [of(&measured.null, "null"), None]
        }
        _ => [None, None],
    };
    let bounds: Vec<String> = bounds.into_iter().flatten().collect();
    if bounds.is_empty() { "–".to_string() } else { bounds.join(", ") }
}

/// The median, and the range unless its ends are equal, as they are for one run.
pub(super) fn spread(spread: Spread) -> String {
    spread_with(spread, number)
}

pub(super) fn spread_with(spread: Spread, number: fn(f64) -> String) -> String {
    let [median, min, max] = [spread.median, spread.min, spread.max].map(number);
    if min == max { median } else { format!("{median} ({min}–{max})") }
}

/// Formats about three significant digits, which already exceeds the precision of a shared machine.
pub(super) fn number(value: f64) -> String {
    match value.abs() {
        size if size >= 100.0 => format!("{value:.0}"),
        size if size >= 10.0 => format!("{value:.1}"),
        _ => format!("{value:.2}"),
    }
}

/// Formats the lines as aligned columns.
pub(super) fn terminal(lines: &[Line]) -> String {
    let mut table = vec![HEAD.map(str::to_string).to_vec()];
    table.extend_from_slice(lines);
    aligned(&table)
}

/// Formats a header and its lines as a Markdown table.
pub(super) fn markdown(table: &[Line]) -> String {
    let mut lines: Vec<String> = table.iter().map(|line| format!("| {} |\n", line.join(" | "))).collect();
    lines.insert(1, format!("{}|\n", "|---".repeat(table[0].len())));
    lines.concat()
}

/// Formats any table as aligned columns.
pub(super) fn aligned(table: &[Line]) -> String {
    let mut text = String::new();
    for line in table {
        for (column, cell) in line.iter().enumerate() {
            let width = table.iter().map(|line| line[column].chars().count()).max().unwrap_or(0);
            text.push_str(cell);
            text.push_str(&" ".repeat(width - cell.chars().count() + 2));
        }
        text.truncate(text.trim_end().len());
        text.push('\n');
    }
    text
}

/// The current commit, followed by `+` if the broker's files are modified.
pub(super) fn commit() -> String {
    let git = |words: &[&str]| {
        let output =
            std::process::Command::new("git").args(words).current_dir(cargo::root()).output().ok()?;
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_string())
    };
    let Some(hash) = git(&["rev-parse", "--short", "HEAD"]) else { return "–".to_string() };
    let changed = git(&["status", "--porcelain", "--", "broker"]).is_some_and(|text| !text.is_empty());
    if changed { format!("{hash}+") } else { hash }
}

#[cfg(test)]
#[path = "report_test.rs"]
mod tests;

//! Formats the results of the comparison, for the terminal and the page of results.

use super::NAME;
use super::figures::Figure::{self, *};
use super::figures::{self, BACKLOG};
use super::record::Record;
use super::rows::{Kind, Row};
use super::run::{CLIENT, DEVICE};
use crate::machine::IDLE_SHARE_MIN;
use crate::report::{self, Line, markdown};
use crate::results::OTHER_LOAD_MAX;
use crate::sample::{Metric, Sample, Spread};
use crate::workloads::System;
use crate::{Outcome, page};
use std::path::Path;

/// The systems in the manual.
const PUBLISHED: [System; 2] = [System::Tidemark, System::Kafka];

/// One table of the section.
struct Table {
    introduction: &'static str,
    kinds: &'static [Kind],
    figures: &'static [Figure],
    /// The heading of each limit, and its key in a pair.
    limits: &'static [(&'static str, &'static str)],
}

const DURABLE_WRITE: &[(&str, &str)] = &[("limit: p99 of a durable write, ms", DEVICE)];
const TABLES: [Table; 2] = [
    Table {
        introduction: "**Rates** on one node. The time includes writing out the dirty pages. `cost-100` has a \
                       fixed rate.",
        kinds: &[Kind::Rate, Kind::Cost],
        figures: &[Megabytes, BrokerCost, TotalCost, Amplification],
        limits: &[("limit: device, MB/s", DEVICE), ("limit: client, MB/s", CLIENT)],
    },
    Table {
        introduction: "**Latency** at 5,000 records a second, from the scheduled send time to the consumer.",
        kinds: &[Kind::Latency],
        figures: &[Median, P99, AcknowledgedP99, RecordCost, PeakWrites, PeakOverMedian],
        limits: DURABLE_WRITE,
    },
];

const MARKS: [(&str, &str); 3] = [
    (
        "‡",
        "‡ The cores were idle for less than a tenth of most runs, so the broker and the client competed for CPU.",
    ),
    ("†", "† Other processes used more than 30 % of a core in a run."),
    ("backlog", "*backlog*: the run ended more than a second behind the offered rate."),
];

/// The figures of one run, for the terminal.
pub(super) fn of_run(row: &Row, run: &Sample) -> String {
    let figures =
        TABLES.iter().filter(|table| table.kinds.contains(&row.kind)).flat_map(|table| table.figures);
    let text = |figure: &Figure| Some(format!("{} {}", number(figure.of_run(row, run)?), figure.label()));
    let idle = run.number("idle_share").map(|share| format!("{:.0} % idle", share * 100.0));
    figures.filter_map(text).chain(idle).collect::<Vec<_>>().join("; ")
}

/// The tables that have a record, each with its introduction.
pub(super) fn all(records: &[Record], systems: &[System]) -> Vec<(&'static str, Vec<Line>)> {
    let tables = TABLES.iter().map(|table| (table.introduction, table.lines(records, systems)));
    tables.filter(|(_, lines)| lines.len() > 1).collect()
}

impl Table {
    /// The header, and a line for each system of each row. Only a row's first line has its name and limits.
    fn lines(&self, records: &[Record], systems: &[System]) -> Vec<Line> {
        let head = ["row", "runs", "broker"].into_iter();
        let head = head.chain(self.figures.iter().map(|figure| figure.label()));
        let mut lines =
            vec![head.chain(self.limits.iter().map(|limit| limit.0)).map(str::to_string).collect()];
        for record in records.iter().filter(|record| self.kinds.contains(&record.row.kind)) {
            let systems = systems.iter().filter(|system| !record.samples(system.label()).is_empty());
            for (at, system) in systems.enumerate() {
                let once = |text: String| if at == 0 { text } else { String::new() };
                let name = format!("{}{}", system.label(), marks(record, *system));
                let mut line = vec![once(record.row.label()), runs(record, *system), name];
                line.extend(self.figures.iter().map(|figure| cell(figure.spread(record, *system))));
                line.extend(self.limits.iter().map(|(_, key)| once(cell(figures::limit(record, key)))));
                lines.push(line);
            }
        }
        lines
    }
}

/// The number of runs and their duration, which is a range if they ended at different times.
fn runs(record: &Record, system: System) -> String {
    let seconds = Duration.spread(record, system).map_or(Vec::new(), |all| vec![all.min, all.max]);
    let mut seconds: Vec<String> = seconds.into_iter().map(|seconds| format!("{seconds:.0}")).collect();
    seconds.dedup();
    format!("{} × {} s", record.samples(system.label()).len(), seconds.join("–"))
}

fn marks(record: &Record, system: System) -> String {
    let runs = record.samples(system.label());
    let idle = Spread::of_values(runs.iter().filter_map(|run| run.number("idle_share")).collect());
    let is_short_of_cpu = idle.is_some_and(|idle| idle.median < IDLE_SHARE_MIN);
    // In the other rows, the kernel's writeback alone can exceed the limit.
    let others = Spread::of(&runs, Metric::OtherLoad).filter(|_| record.row.kind == Kind::Latency);
    let is_disturbed = others.is_some_and(|others| others.max > OTHER_LOAD_MAX);
    [if is_short_of_cpu { "‡" } else { "" }, if is_disturbed { "†" } else { "" }].concat()
}

fn number(value: f64) -> String {
    if value == BACKLOG { "backlog".to_string() } else { report::number(value) }
}

fn cell(spread: Option<Spread>) -> String {
    spread.map_or("–".to_string(), |spread| report::spread_with(spread, number))
}

/// The setup line. All records have the same setup.
fn setup(records: &[Record]) -> String {
    format!("{}{}.\n", page::SETUP, records[0].setup)
}

/// The section of the results.
pub(super) fn section(records: &[Record], systems: &[System]) -> String {
    let tables = all(records, systems).into_iter();
    let tables: Vec<String> =
        tables.map(|(words, lines)| format!("{words}\n\n{}", markdown(&lines))).collect();
    let tables = tables.join("\n");
    let marks = MARKS.iter().filter(|(mark, _)| tables.contains(mark));
    let mut notes: Vec<String> = marks.map(|(_, sentence)| sentence.to_string()).collect();
    let unsteady = records.iter().filter(|record| !record.is_steady);
    notes.extend(unsteady.map(|record| format!("A warm-up of `{}` reached its limit.", record.row.name)));
    notes.extend(where_kafka_is_better(records));
    format!("{}\n{tables}{}", setup(records), crate::summary::list(&notes))
}

/// Names the medians in which Kafka is better, so that a reader does not have to search for them.
fn where_kafka_is_better(records: &[Record]) -> Vec<String> {
    let sentence = |(figure, quality): (Figure, &str)| {
        let is_better = |record: &&Record| {
            let [ours, theirs] = PUBLISHED.map(|system| figure.median(record, system));
            match (figure, ours.zip(theirs)) {
                (_, None) => false,
                (Megabytes, Some((ours, theirs))) => record.row.kind == Kind::Rate && theirs > ours,
                (BrokerCost, Some((ours, theirs))) => !record.row.traffic.end_to_end && theirs < ours,
                (RecordCost, Some((ours, theirs))) => record.row.kind == Kind::Latency && theirs < ours,
                (_, Some((ours, theirs))) => theirs < ours,
            }
        };
        let rows: Vec<String> =
            records.iter().filter(is_better).map(|record| format!("`{}`", record.row.label())).collect();
        (!rows.is_empty()).then(|| format!("Kafka has the {quality} in {}.", rows.join(", ")))
    };
    let figures = [
        (Megabytes, "higher rate"),
        (BrokerCost, "lower broker CPU per GB"),
        (Median, "lower p50"),
        (P99, "lower p99"),
        (RecordCost, "lower CPU per record"),
    ];
    figures.into_iter().filter_map(sentence).collect()
}

/// Replaces the section in the checkout at `root`.
pub(super) fn publish(root: &Path, records: &[Record]) -> Outcome {
    page::record_section(root, NAME, &section(records, &PUBLISHED))
}

#[cfg(test)]
#[path = "tables_test.rs"]
mod tests;

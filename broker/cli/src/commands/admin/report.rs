//! The result of a command as text for people or as JSON for scripts, and the `--output` option that chooses.

use crate::commands::bootstrap;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use clap::{Args, ValueEnum};
use client::admin::{AdminError, PerPartition, TopicPartition};
use model::text::{escape, needs_escape};
use serde_json::{Value, json};
use std::fmt::{Display, Write as _};
use std::io::IsTerminal;

/// The maximum number of failures that a command prints. It counts the others.
const FAILURES_SHOWN_MAX: usize = 10;
/// A longer cell does not widen its column, so that one long name does not push all rows off the screen.
const COLUMN_WIDTH_MAX: usize = 64;

/// The `--output` option.
#[derive(Clone, Copy, Debug, Args)]
pub struct Output {
    /// Print the result as text or as one JSON document. `table` is the text for a terminal, also in a pipe.
    #[arg(id = "output", long = "output", value_name = "FORMAT", default_value = "text", global = true)]
    format: OutputFormat,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum OutputFormat {
    Text,
    Json,
    Table,
}

/// The result of a command.
#[derive(Debug, Default)]
pub struct Report {
    /// Whole lines, with control characters already escaped.
    pub text: String,
    pub json: Value,
    /// The parts of the command that failed. The other parts are still reported.
    pub failures: Vec<String>,
}

impl Report {
    pub fn new(text: String, json: Value) -> Report {
        Report { text, json, failures: Vec::new() }
    }

    /// A report whose text is these lines, which are not yet escaped.
    pub fn lines(lines: impl IntoIterator<Item = impl AsRef<str>>, json: Value) -> Report {
        Report::new(lines.into_iter().map(|line| format!("{}\n", escape(line.as_ref()))).collect(), json)
    }

    pub fn with_failures(self, failures: Vec<String>) -> Report {
        Report { failures, ..self }
    }
}

impl Output {
    pub fn is_json(self) -> bool {
        self.format == OutputFormat::Json
    }

    /// Whether a command that prints lines for scripts should print a table for a person instead.
    pub fn wants_table(self) -> bool {
        self.format == OutputFormat::Table || std::io::stdout().is_terminal()
    }

    /// Prints a report. Its failures go to standard error and make the command fail.
    pub fn print(self, report: Report) -> Result<(), Exit> {
        let Report { text, json, failures } = report;
        bootstrap::print(&if self.is_json() { json_document(&json) } else { text })?;
        if let [failure] = failures.as_slice() {
            return Err(Exit::Client(failure.clone()));
        }
        failures.iter().take(FAILURES_SHOWN_MAX).for_each(|failure| eprintln_escaped!("tidemark: {failure}"));
        match failures.len() {
            0 => Ok(()),
            all @ ..=FAILURES_SHOWN_MAX => Err(Exit::Client(format!("{all} errors"))),
            all => Err(Exit::Client(format!("{all} errors, of which {FAILURES_SHOWN_MAX} are shown"))),
        }
    }
}

/// Formats JSON so that it is also safe on a terminal. `serde_json` escapes only the ASCII control
/// characters.
pub fn json_document(value: &Value) -> String {
    escape_json(&format!("{value:#}\n"))
}

/// Escapes the characters in lines of JSON that are not safe on a terminal.
pub fn escape_json(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c != '\n' && needs_escape(c) {
            true => write!(escaped, "\\u{:04x}", u32::from(c)).expect("writing to a string cannot fail"),
            false => escaped.push(c),
        }
    }
    escaped
}

/// Text in aligned columns.
pub struct Table<const COLUMNS: usize> {
    rows: Vec<[String; COLUMNS]>,
}

impl<const COLUMNS: usize> Table<COLUMNS> {
    pub fn new(header: [&str; COLUMNS]) -> Table<COLUMNS> {
        Table { rows: vec![header.map(str::to_owned)] }
    }

    /// Adds a row. An empty cell becomes `-`, so that each row has the same number of fields.
    pub fn row(&mut self, cells: [&dyn Display; COLUMNS]) {
        self.rows.push(cells.map(|cell| match cell.to_string() {
            cell if cell.is_empty() => "-".to_owned(),
            cell => escape(&cell).into_owned(),
        }));
    }

    pub fn render(&self) -> String {
        let widths: [usize; COLUMNS] = std::array::from_fn(|column| {
            let widths = self.rows.iter().map(|row| row[column].chars().count());
            widths.filter(|width| *width <= COLUMN_WIDTH_MAX).max().unwrap_or(0)
        });
        let mut text = String::new();
        for row in &self.rows {
            for (cell, width) in row.iter().zip(widths).take(COLUMNS - 1) {
                write!(text, "{cell:<width$}  ").expect("writing to a string cannot fail");
            }
            text += &row[COLUMNS - 1];
            text.push('\n');
        }
        text
    }
}

impl From<AdminError> for Exit {
    fn from(error: AdminError) -> Exit {
        bootstrap::admin_error(&error)
    }
}

/// The progress message for a wait on several brokers.
pub fn waiting_for_brokers() -> String {
    "waiting for the brokers to respond".to_owned()
}

/// The message for a part of a command that failed.
pub fn failure(subject: impl Display, error: &AdminError) -> String {
    format!("{subject}: {}", bootstrap::admin_error(error))
}

/// Separates the partitions that succeeded from the messages for those that failed.
pub fn split_failures<T>(results: PerPartition<T>) -> (Vec<(TopicPartition, T)>, Vec<String>) {
    let (mut succeeded, mut failures) = (Vec::new(), Vec::new());
    for (partition, result) in results {
        match result {
            Ok(value) => succeeded.push((partition, value)),
            Err(error) => failures.push(failure(partition, &error)),
        }
    }
    (succeeded, failures)
}

/// Adds `topic` and `partition` to a JSON object.
pub fn partition_json(at: &TopicPartition, mut fields: Value) -> Value {
    (fields["topic"], fields["partition"]) = (json!(at.topic), json!(at.partition));
    fields
}

/// A cell for a value that may be unknown.
pub fn optional(value: Option<impl Display>) -> String {
    value.map_or_else(String::new, |value| value.to_string())
}

/// Numbers separated by commas, as Kafka's tools print replicas.
pub fn comma_list(numbers: &[i32]) -> String {
    numbers.iter().map(i32::to_string).collect::<Vec<_>>().join(",")
}

/// A number with a noun in the singular or the plural.
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Formats a byte count with a decimal unit.
pub fn format_size(bytes: u64) -> String {
    let units = ["B", "KB", "MB", "GB", "TB", "PB"];
    let unit = (bytes.max(1).ilog10() / 3).min(5);
    match unit {
        0 => format!("{bytes} B"),
        unit => format!("{:.1} {}", bytes as f64 / 10f64.powi(unit as i32 * 3), units[unit as usize]),
    }
}

/// Formats a duration with its two largest units and no space, such as `3m20s`.
pub fn format_duration(ms: u64) -> String {
    match ms / 1_000 {
        0 if ms == 0 => "0s".to_owned(),
        0..10 => format!("{:.1}s", ms as f64 / 1e3),
        seconds @ 10..60 => format!("{seconds}s"),
        seconds @ 60..3_600 => format!("{}m{:02}s", seconds / 60, seconds % 60),
        seconds @ 3_600..86_400 => format!("{}h{:02}m", seconds / 3_600, seconds / 60 % 60),
        seconds => format!("{}d{:02}h", seconds / 86_400, seconds / 3_600 % 24),
    }
}

#[cfg(test)]
#[path = "report_test.rs"]
mod tests;

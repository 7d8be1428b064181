//! Formats the results of one fault as Markdown, for the terminal and for the page of results.

use super::analysis::{Count, Measurement, Stall};
use super::faults::Fault;
use super::trial::ClientResult;
use super::verdict::{Column, is_fast_failover};

/// Explains the cells in the terminal. The page has its own explanation.
pub const LEGEND: &str = "A cell is Tidemark / Kafka, and **marked** if Tidemark is worse. (+N) are further \
                          records that were in flight at the fault. Stalls are in seconds.";

/// The marker after each generated part of the page.
const END: &str = "<!-- to here -->";

/// The start of a line with the versions and the hardware. Tidemark's version is first.
const SETUP: &str = "- Setup: ";

/// Replaces what follows Tidemark's version, if the previous table of the page has the same.
const AS_ABOVE: &str = "otherwise as above";

/// The number of characters that are quoted from a fatal error.
const ERROR_CHARS_MAX: usize = 160;

#[derive(Clone, Copy)]
pub enum Style {
    /// All columns, aligned.
    Terminal,
    /// No padding, and no column in which every count is 0.
    Page,
}

/// The results of one fault. A broker has none if it did not run or its trial failed.
pub struct Comparison<'a> {
    pub fault: Fault,
    pub tidemark: Option<&'a [ClientResult]>,
    pub kafka: Option<&'a [ClientResult]>,
}

impl Comparison<'_> {
    /// The table, the fatal errors, and a line with the versions and the hardware.
    pub fn section(&self, style: Style, brokers: &[String], hardware: &str) -> String {
        let Some(clients) = self.tidemark.or(self.kafka) else { return "No trial completed.\n".to_string() };
        let mut rows = vec![Vec::from_iter(
            std::iter::once("client").chain(Column::ALL.map(Column::name)).map(str::to_string),
        )];
        for (index, client) in clients.iter().enumerate() {
            let [tidemark, kafka] = [self.tidemark, self.kafka].map(|all| Some(&all?[index].measurement));
            let cells = Column::ALL.map(|column| cell(column, tidemark, kafka));
            rows.push(std::iter::once(client.library.to_string()).chain(cells).collect());
        }
        let notes: String = self.notes().iter().map(|note| format!("- {note}\n")).collect();
        let clients = clients.iter().map(|client| format!("{} {}", client.library, client.version));
        let versions = Vec::from_iter(brokers.iter().cloned().chain(clients)).join(", ");
        let table = match style {
            Style::Terminal => aligned(&rows),
            Style::Page => compact(&rows),
        };
        format!("{table}\n{notes}{SETUP}{versions}; {hardware}\n")
    }

    /// The cells that fail the run.
    pub fn violations(&self) -> Vec<String> {
        let mut violations = Vec::new();
        for (tidemark, kafka) in self.pairs() {
            let (library, tidemark, kafka) = (tidemark.library, &tidemark.measurement, &kafka.measurement);
            for column in Column::ALL {
                if column.is_required() && column.is_worse(tidemark, kafka) {
                    let (name, ours, theirs) = (column.name(), value(column, tidemark), value(column, kafka));
                    violations.push(format!("{}: {library}: {name}: {ours}, on Kafka {theirs}", self.fault));
                }
            }
        }
        violations
    }

    fn pairs(&self) -> impl Iterator<Item = (&ClientResult, &ClientResult)> {
        self.tidemark.unwrap_or_default().iter().zip(self.kafka.unwrap_or_default())
    }

    /// The fatal errors and, after a kill, the clients that miss the target for failover.
    fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for (broker, clients) in [("Tidemark", self.tidemark), ("Kafka", self.kafka)] {
            for ClientResult { library, measurement, .. } in clients.unwrap_or_default() {
                for error in &measurement.fatal {
                    let error: String = error.chars().filter(|c| *c != '`').take(ERROR_CHARS_MAX).collect();
                    notes.push(format!("Fatal error of {library} on {broker}: `{error}`"));
                }
            }
        }
        if self.fault == Fault::Kill && self.pairs().next().is_some() {
            let mut slow = Vec::new();
            for (tidemark, kafka) in self.pairs() {
                let (library, tidemark, kafka) =
                    (tidemark.library, &tidemark.measurement, &kafka.measurement);
                if !is_fast_failover(tidemark.producer_stall, kafka.producer_stall) {
                    slow.push(format!("{library} producer"));
                }
                if !is_fast_failover(tidemark.consumer_stall, kafka.consumer_stall) {
                    slow.push(format!("{library} consumer"));
                }
            }
            let slow = if slow.is_empty() { "none".to_string() } else { slow.join(", ") };
            notes.push(format!("Stalls of more than a fifth of Kafka's: {slow}"));
        }
        notes
    }
}

fn cell(column: Column, tidemark: Option<&Measurement>, kafka: Option<&Measurement>) -> String {
    let text =
        [tidemark, kafka].map(|side| side.map_or("-".to_string(), |side| value(column, side))).join(" / ");
    let is_worse = tidemark.zip(kafka).is_some_and(|(tidemark, kafka)| column.is_worse(tidemark, kafka));
    if is_worse { format!("**{text}**") } else { text }
}

fn value(column: Column, measurement: &Measurement) -> String {
    let count = |Count { in_flight, other }| match in_flight {
        0 => other.to_string(),
        _ => format!("{other} (+{in_flight})"),
    };
    let stall = |stall| match stall {
        Stall::Of(time) => format!("{:.1}", time.as_secs_f64()),
        Stall::Unending => "∞".to_string(),
    };
    match column {
        Column::Lost => count(measurement.lost),
        Column::Repeated => count(measurement.repeated),
        Column::Failed => measurement.failed.to_string(),
        Column::Skipped => measurement.skipped.to_string(),
        Column::Reread => count(measurement.reread),
        Column::Fatal => measurement.fatal.len().to_string(),
        Column::ProducerStall => stall(measurement.producer_stall),
        Column::ConsumerStall => stall(measurement.consumer_stall),
    }
}

/// A table with aligned columns. The first row is the header.
fn aligned(rows: &[Vec<String>]) -> String {
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..rows[0].len()).map(width).collect();
    let line = |row: &Vec<String>| {
        let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:width$}"));
        format!("| {} |\n", Vec::from_iter(cells).join(" | "))
    };
    let rule: Vec<String> = widths.iter().map(|width| "-".repeat(*width)).collect();
    [&rows[0], &rule].into_iter().chain(&rows[1..]).map(line).collect()
}

/// A table in [`Style::Page`]. The first row is the header.
fn compact(rows: &[Vec<String>]) -> String {
    let is_shown = |column: &usize| rows[1..].iter().any(|row| row[*column] != "0 / 0");
    let columns: Vec<usize> = (0..rows[0].len()).filter(is_shown).collect();
    let line = |row: &Vec<String>| {
        let cells = columns.iter().map(|column| row[*column].as_str());
        format!("| {} |\n", Vec::from_iter(cells).join(" | "))
    };
    let rule = format!("{}|\n", "|---".repeat(columns.len()));
    [line(&rows[0]), rule].into_iter().chain(rows[1..].iter().map(line)).collect()
}

/// The page with new results for one fault.
pub fn with_section(page: &str, fault: Fault, section: &str) -> Result<String, String> {
    // The next table keeps its own setup, even if it referred to the table that is replaced.
    let page = with_setups(page, None);
    let begin = format!("<!-- cargo xtask chaos compare writes {fault} from here -->");
    let parts = page.split_once(&begin).and_then(|(before, rest)| Some((before, rest.split_once(END)?.1)));
    let (before, after) = parts.ok_or_else(|| format!("the page has no markers for {fault}"))?;
    Ok(with_setups(&format!("{before}{begin}\n\n{section}\n{END}{after}"), Some(AS_ABOVE)))
}

/// Writes each setup that repeats the previous one as `abbreviation`, or in full if there is none.
fn with_setups(page: &str, abbreviation: Option<&str>) -> String {
    let mut previous = "";
    let lines = page.lines().map(|line| match line.split_once(", ").filter(|_| line.starts_with(SETUP)) {
        Some((tidemark, rest)) if rest == previous || rest == AS_ABOVE => {
            format!("{tidemark}, {}\n", abbreviation.unwrap_or(previous))
        }
        setup => {
            previous = setup.map_or(previous, |(_, rest)| rest);
            format!("{line}\n")
        }
    });
    lines.collect()
}

#[cfg(test)]
#[path = "table_test.rs"]
mod tests;

//! Measures tiered storage: remote reads, the produce latency beside uploads, a million remote segments, and
//! the cost of the feature if it is not used. `docs/results/method.md` has the method.
//!
//! The client is the binary's own `tidemark perf`, also for Kafka.

mod bucket;
mod latency;
mod many_segments;
mod node;
mod reads;
mod segment_records;
mod unused;

use super::options::Options;
use super::registry::loads::Measurement;
use super::report::{self, Line};
use super::sample::Spread;
use super::summary::Group;
use super::targets::{self, Limit};
use super::{Outcome, Programs};
use std::num::NonZeroUsize;

pub(super) const NAME: &str = "tiered";
/// The only row that needs Apache Kafka.
pub(super) const DIRECTORY_READ: &str = "directory-read";
pub(super) const ROWS: [&str; 5] =
    ["bucket-read", DIRECTORY_READ, "produce-while-tiering", "million-segments", "tiering-unused"];

const ROUNDS: usize = 3;

/// A quantity with its value in each round. It has none if the other broker was not available.
struct Figure {
    label: &'static str,
    values: Vec<f64>,
    limit: Option<Limit>,
}

impl Figure {
    fn new(label: &'static str, values: impl IntoIterator<Item = f64>) -> Figure {
        Figure { label, values: values.into_iter().collect(), limit: None }
    }

    /// The ratio of two figures in each round.
    fn ratio(label: &'static str, of: &Figure, to: &Figure) -> Figure {
        Figure::new(label, of.values.iter().zip(&to.values).map(|(of, to)| of / to))
    }

    /// Adds a target for the median.
    fn with(self, limit: Limit) -> Figure {
        Figure { limit: Some(limit), ..self }
    }
}

/// Measures the selected rows, and writes their results.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    type Row = fn(&Options, &Programs) -> Measurement<Vec<Figure>>;
    let all: [Row; 5] =
        [reads::bucket, reads::directory, latency::measure, many_segments::measure, unused::measure];
    let mut rows = Vec::new();
    for (name, row) in ROWS.into_iter().zip(all).filter(|(name, _)| options.selects_tiered(name)) {
        println!("── {name} ──");
        rows.push((name, row(options, programs).map_err(|why| format!("{name}: {why}"))?));
    }
    if rows.is_empty() {
        return Ok(());
    }
    let setup = &programs.setup;
    let (peer, commits) =
        (setup.peer(programs.kafka.is_some(), false), setup.commits(programs.baseline.is_some()));
    let setup = format!("{}; {peer}; {commits}", setup.machine);
    Group { name: NAME, setup, tables: &tables(&rows) }
        .write(rows.len() == ROWS.len() && options.publishes_rows())
}

fn rounds(options: &Options) -> usize {
    options.pairs.map_or(ROUNDS, NonZeroUsize::get)
}

/// The verdicts and the figures.
fn tables(rows: &[(&str, Vec<Figure>)]) -> [Vec<Line>; 2] {
    let head = |columns: &[&str]| vec![columns.iter().map(|column| column.to_string()).collect::<Line>()];
    let (mut verdicts, mut lines) = (head(targets::HEAD), head(&["row", "figure", "value", "rounds"]));
    for (name, figures) in rows {
        for Figure { label, values, limit } in figures {
            let spread = Spread::of_values(values.clone());
            verdicts.extend(limit.map(|limit| targets::line(name, label, limit, spread.map(|it| it.median))));
            let value = spread.map_or_else(|| "not compared".to_string(), report::spread);
            lines.push(vec![name.to_string(), label.to_string(), value, values.len().to_string()]);
        }
    }
    [verdicts, lines]
}

#[cfg(test)]
#[path = "tiered_test.rs"]
mod tests;

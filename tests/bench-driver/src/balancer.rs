//! Measures the balancer: a cluster that doubles under load, the plan of a very large cluster, and the
//! rebuild after one of 100 brokers is lost.
//!
//! The client is the binary's own `tidemark perf`, so these rows need neither librdkafka nor Java. Kafka has
//! no balancer to compare with.

mod large_plan;
mod real_nodes;

use super::options::Options;
use super::registry::loads::Measurement;
use super::report::{self, Line};
use super::sample::Spread;
use super::summary::Group;
use super::targets::{self, Limit};
use super::wire::{Connection, Request};
use super::{Outcome, Programs};
use std::net::SocketAddr;
use std::num::NonZeroUsize;

pub(super) const NAME: &str = "balancer";
pub(super) const ROWS: [&str; 3] = ["three-to-six", "large-plan", "lost-of-100"];

const RUNS: usize = 3;

/// A quantity, its value, and its target if it has one.
type Figure = (&'static str, f64, Option<Limit>);

/// Measures the selected rows, and writes their results.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    let rows = [real_nodes::three_to_six, large_plan::measure, real_nodes::lost_of_100];
    let head = |columns: &[&str]| vec![columns.iter().map(|column| column.to_string()).collect::<Line>()];
    let (mut verdicts, mut figures) = (head(targets::HEAD), head(&["row", "figure", "value"]));
    let count = options.pairs.map_or(RUNS, NonZeroUsize::get);
    for (name, row) in ROWS.into_iter().zip(rows).filter(|(name, _)| options.selects_balancer(name)) {
        println!("── {name} ──");
        let runs: Measurement<Vec<_>> = (0..count).map(|_| row(programs)).collect();
        let runs = runs.map_err(|why| format!("{name}: {why}"))?;
        for (at, &(quantity, _, limit)) in runs[0].iter().enumerate() {
            let values =
                Spread::of_values(runs.iter().map(|run| run[at].1).collect()).expect("a row has runs");
            verdicts.extend(limit.map(|limit| targets::line(name, quantity, limit, Some(values.median))));
            figures.push(vec![name.into(), quantity.into(), report::spread_with(values, number)]);
        }
    }
    if figures.len() == 1 {
        return Ok(());
    }
    let setup =
        format!("{}; commit {}; runs of each row: {count}", programs.setup.machine, programs.setup.commit);
    let is_complete = ROWS.iter().all(|row| options.selects_balancer(row));
    Group { name: NAME, setup, tables: &[verdicts, figures] }.write(is_complete && options.publishes_rows())
}

/// Formats a value. Counts get no decimals.
fn number(value: f64) -> String {
    if value.fract() == 0.0 { format!("{value:.0}") } else { report::number(value) }
}

/// The sum of a node's samples of the metric `tidemark_balancer_NAME`. Only the active controller has them.
fn metric(node: SocketAddr, name: &str) -> Measurement<f64> {
    let page = String::from_utf8(Connection::open(node)?.call(&Request::get("/metrics"))?)?;
    let samples = page.lines().filter_map(|line| line.strip_prefix("tidemark_balancer_")?.strip_prefix(name));
    Ok(samples.filter_map(|rest| rest.rsplit_once(' ')?.1.parse::<f64>().ok()).sum())
}

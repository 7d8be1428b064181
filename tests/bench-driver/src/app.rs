//! Measures the cluster of `tidemark-sim serve` beside three real nodes: start, memory, rates and latency.
//!
//! The clients are `tidemark perf` and this program, so the group needs neither librdkafka nor Java.

mod run;

use super::options::Options;
use super::registry::loads::Measurement;
use super::report::{self, Line};
use super::sample::Spread;
use super::summary::Group;
use super::targets::{self, Limit};
use super::{Outcome, Programs, build_with};
use run::{Figures, Subject};
use std::num::NonZeroUsize;

const PAIRS: usize = 5;

/// A figure's name, its value in one run, and the simulator's target.
type Row = (&'static str, fn(&Figures) -> f64, Option<Limit>);

/// The target for the added latency applies to the whole latency. Subtracting that of the real nodes, which
/// fsync, would favour the simulator on a slow disk.
const LATENCY_TARGET: Option<Limit> = Some(Limit::Below(5.0));

const ROWS: [Row; 9] = [
    ("time to ready, ms", |run| run.ready_ms, Some(Limit::AtMost(300.0))),
    ("peak memory when ready, MB", |run| run.ready_megabytes, Some(Limit::AtMost(100.0))),
    ("Metadata p50, ms", |run| run.metadata.p50, LATENCY_TARGET),
    ("Metadata p99, ms", |run| run.metadata.p99, LATENCY_TARGET),
    ("Produce p50, ms", |run| run.produce.p50, LATENCY_TARGET),
    ("Produce p99, ms", |run| run.produce.p99, LATENCY_TARGET),
    ("produce, MB/s", |run| run.produce_rate, Some(Limit::AtLeast(20.0))),
    ("consume, MB/s", |run| run.consume_rate, Some(Limit::AtLeast(20.0))),
    ("peak memory after the load, MB", |run| run.loaded_megabytes, None),
];

/// Measures the group if it is selected, and writes its results.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    if !options.selects_app() {
        return Ok(());
    }
    let [simulated, real] = runs(options, programs).map_err(|why| format!("app: {why}"))?;
    let (machine, commit) = (&programs.setup.machine, &programs.setup.commit);
    let setup = format!("{machine}; commit {commit}; runs of each cluster: {}", real.len());
    let tables = tables(&simulated, &real);
    Group { name: "app", setup, tables: &tables }.write(options.publishes_rows())
}

/// The runs of the simulator and of the real nodes. They take turns to be first.
fn runs(options: &Options, programs: &Programs) -> Measurement<[Vec<Figures>; 2]> {
    let simulator = match &options.simulator {
        Some(path) => path.canonicalize().map_err(|why| format!("{}: {why}", path.display()))?,
        None => build_with(&["tidemark"], "tidemark-sim", "")?,
    };
    let (mut simulated, mut real) = (Vec::new(), Vec::new());
    let mut order = [(Subject::Simulator(&simulator), &mut simulated), (Subject::Real, &mut real)];
    for pair in 1..=options.pairs.map_or(PAIRS, NonZeroUsize::get) {
        println!("── app, pair {pair} ──");
        for (subject, runs) in &mut order {
            runs.push(run::measure(*subject, programs, options.divisor())?);
        }
        order.reverse();
    }
    Ok([simulated, real])
}

/// The verdicts and the figures.
fn tables(simulated: &[Figures], real: &[Figures]) -> [Vec<Line>; 2] {
    let mut verdicts = vec![Line::from_iter(targets::HEAD.iter().map(ToString::to_string))];
    let mut figures = vec![["figure", "tidemark-sim serve", "tidemark local"].map(String::from).to_vec()];
    for (name, figure, target) in ROWS {
        let spreads = [simulated, real].map(|runs| Spread::of_values(runs.iter().map(figure).collect()));
        let median = spreads[0].map(|spread| spread.median);
        verdicts.extend(target.map(|limit| targets::line("app", name, limit, median)));
        let [simulated, real] = spreads.map(|spread| spread.map_or("–".to_string(), report::spread));
        figures.push(vec![name.to_string(), simulated, real]);
    }
    [verdicts, figures]
}

#[cfg(test)]
#[path = "app_test.rs"]
mod tests;

//! Measures the schema registry, the REST API and schema validation against their targets.
//!
//! The group brings its own clients, so it needs neither the load generator nor Apache Kafka.

pub(super) mod loads;

use super::Programs;
use super::options::Options;
use super::report::{self, Line};
use super::sample::Spread;
use super::summary::Group;
use super::targets::{self, Limit};
use crate::Outcome;
use loads::{Lookups, Measurement, Produced, Producer, Start};
use std::num::NonZeroUsize;
use std::time::Duration;

const LOOKUP_DURATION: Duration = Duration::from_secs(10);
const STORED_SCHEMAS: u32 = 100_000;
const STARTS: usize = 5;
const REST_RECORDS: u64 = 300_000;
const REST_ROUNDS: usize = 5;
/// Enough for the resolution of the process's CPU time to be well below the target.
const VALIDATED_RECORDS: u64 = 1_000_000;
const VALIDATION_ROUNDS: usize = 9;

struct Figures {
    /// On the leader, and on another node.
    lookups: [Lookups; 2],
    starts: Vec<Start>,
    /// Native, and REST.
    json: [Vec<Produced>; 2],
    /// Without validation, of ids, and of payloads.
    avro: [Vec<Produced>; 3],
}

/// Measures the group if it is selected, and writes its results.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    if !options.selects_registry() {
        return Ok(());
    }
    let tables = tables(&figures(options, programs).map_err(|why| format!("registry: {why}"))?);
    let setup = format!("{}; commit {}", programs.setup.machine, programs.setup.commit);
    let group = Group { name: "registry", setup, tables: &tables };
    group.write(options.publishes_rows())
}

fn figures(options: &Options, programs: &Programs) -> Measurement<Figures> {
    let (divisor, count) = (options.divisor(), |default| options.pairs.map_or(default, NonZeroUsize::get));
    println!("\n── lookups by id ──");
    let lookups = loads::lookups(programs, LOOKUP_DURATION / divisor as u32)?;
    println!("── starts ──");
    let starts = loads::starts(programs, STORED_SCHEMAS / divisor as u32, count(STARTS))?;
    println!("── REST ──");
    let producers = [Producer::NativeJson, Producer::RestJson];
    let json = rounds(programs, producers, REST_RECORDS / divisor, count(REST_ROUNDS))?;
    println!("── validation ──");
    let producers = ["none", "id", "payload"].map(Producer::Avro);
    let avro = rounds(programs, producers, VALIDATED_RECORDS / divisor, count(VALIDATION_ROUNDS))?;
    Ok(Figures { lookups, starts, json, avro })
}

/// Runs each producer once in each round. They take turns to be first.
fn rounds<const N: usize>(
    programs: &Programs,
    producers: [Producer; N],
    records: u64,
    count: usize,
) -> Measurement<[Vec<Produced>; N]> {
    let mut runs = std::array::from_fn(|_| Vec::new());
    for round in 0..count {
        for at in (round..round + N).map(|turn| turn % N) {
            runs[at].push(loads::produce(programs, producers[at], records)?);
        }
    }
    Ok(runs)
}

/// The value below which this fraction of the sorted values lies.
pub(super) fn percentile(sorted: &[f64], fraction: f64) -> Option<f64> {
    sorted.get(((sorted.len() as f64 * fraction).ceil() as usize).saturating_sub(1)).copied()
}

/// The median of the ratios within the rounds.
fn median_ratio(ours: &[Produced], base: &[Produced], figure: fn(&Produced) -> f64) -> Option<f64> {
    let ratios = ours.iter().zip(base).map(|(ours, base)| figure(ours) / figure(base));
    Spread::of_values(ratios.collect()).map(|spread| spread.median)
}

fn cell<T>(runs: &[T], figure: impl Fn(&T) -> f64) -> String {
    Spread::of_values(runs.iter().map(figure).collect()).map_or("–".to_string(), report::spread)
}

/// The verdicts, and the figures for lookups, starts and producers.
fn tables(Figures { lookups, starts, json, avro }: &Figures) -> [Vec<Line>; 4] {
    let head = |columns: &[&str]| vec![columns.iter().map(|column| column.to_string()).collect::<Line>()];
    let mut verdicts = head(targets::HEAD);
    let mut latencies = head(&["row", "requests", "p50, ms", "p99, ms", "p99.9, ms", "max, ms"]);
    for (row, Lookups { uncached, open_loop }) in ["lookup-leader", "lookup-other"].into_iter().zip(lookups) {
        verdicts.push(targets::line(row, "p99, ms", Limit::Below(2.0), percentile(open_loop, 0.99)));
        for (row, sorted) in [(row.to_string(), open_loop), (format!("{row}, not cached"), uncached)] {
            let cells =
                [0.5, 0.99, 0.999, 1.0].map(|at| percentile(sorted, at).map_or("–".into(), report::number));
            latencies.push([row, sorted.len().to_string()].into_iter().chain(cells).collect());
        }
    }
    let slowest = |figure: fn(&Start) -> f64| starts.iter().map(figure).reduce(f64::max);
    let rate = median_ratio(&json[1], &json[0], |run| run.megabytes_per_second);
    let cpu = median_ratio(&avro[1], &avro[0], |run| run.cpu_per_gigabyte);
    verdicts.extend([
        targets::line("start", "slowest time to ready, s", Limit::AtMost(2.0), slowest(|it| it.ready)),
        targets::line(
            "start",
            "slowest first response, s",
            Limit::AtMost(2.0),
            slowest(|it| it.first_response),
        ),
        targets::line("produce-rest", "native rate over this rate", Limit::AtMost(3.0), rate.map(f64::recip)),
        targets::line("validate-id", "CPU per GB over that without", Limit::Below(1.1), cpu),
    ]);
    let mut times = head(&["row", "ready, s", "first response, s", "peak memory, MB", "runs"]);
    times.push(vec![
        "start".to_string(),
        cell(starts, |it| it.ready),
        cell(starts, |it| it.first_response),
        cell(starts, |it| it.peak_megabytes),
        starts.len().to_string(),
    ]);
    let mut rates = head(&["row", "MB/s", "broker CPU, s/GB", "runs"]);
    let rows = ["produce-native", "produce-rest", "validate-none", "validate-id", "validate-payload"];
    for (row, runs) in rows.into_iter().zip(json.iter().chain(avro)) {
        let (rate, cpu) =
            (cell(runs, |run| run.megabytes_per_second), cell(runs, |run| run.cpu_per_gigabyte));
        rates.push(vec![row.to_string(), rate, cpu, runs.len().to_string()]);
    }
    [verdicts, latencies, times, rates]
}

#[cfg(test)]
#[path = "registry_test.rs"]
mod tests;

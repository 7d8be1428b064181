//! `cargo xtask bench`: compares the release binary's throughput, latency, cost and startup with Apache
//! Kafka's.
//!
//! The load comes from `tests/bench` (stock librdkafka). On shared cores, absolute rates drift from minute to
//! minute. Each benchmark (a row) is therefore measured in interleaved pairs (Tidemark, Kafka, Tidemark,
//! Kafka, ...) and reported as a ratio of medians. CPU seconds per gigabyte are more stable than rates. Each
//! row also has a bound: librdkafka against its own mock broker, or a null broker that only receives, appends
//! and fsyncs.
//!
//! A pair is discarded if other processes used more than a tenth of a core, unless too few pairs would
//! remain. `docs/benchmarks.md` is updated row by row, and rows that were not measured keep their lines.

mod broker;
mod cluster;
mod kafka;
mod machine;
mod page;
mod report;
mod restart;
mod rows;
mod run;
mod sample;

use crate::{Outcome, arguments, cargo};
use clap::Parser;
use clap::builder::PossibleValuesParser;
use kafka::Kafka;
use rows::{ROWS, Row};
use std::num::NonZeroUsize;
use std::path::PathBuf;

/// The measurements of the runtime's disk costs, which are not rows of the table.
const DISK_COSTS: [&str; 2] = ["sync-many", "inline-write"];

/// Compares the release binary with Apache Kafka, and updates docs/benchmarks.md and the README.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask bench", args_override_self = true)]
struct Options {
    /// Rows to measure, all by default. sync-many and inline-write measure disk costs and must stand alone
    #[arg(value_name = "ROW")]
    #[arg(value_parser = PossibleValuesParser::new(ROWS.iter().map(|row| row.name).chain(DISK_COSTS)))]
    names: Vec<String>,
    /// Number of pairs for every row
    #[arg(long, value_name = "N")]
    pairs: Option<NonZeroUsize>,
    /// Run a tenth of the load and one pair, and write no page
    #[arg(long)]
    quick: bool,
    /// Measure only Tidemark
    #[arg(long)]
    no_peer: bool,
}

impl Options {
    fn parse_arguments(args: &[String]) -> Result<Options, String> {
        let mut options: Options = arguments::parse(args)?;
        // Both options set the number of pairs, and the later one wins.
        let last = args.iter().rfind(|word| *word == "--quick" || word.starts_with("--pairs"));
        if last.is_some_and(|word| word == "--quick") {
            options.pairs = Some(NonZeroUsize::MIN);
        }
        Ok(options)
    }

    /// The selected rows, in the order given.
    fn rows(&self) -> Result<Vec<&'static Row>, String> {
        if self.names.is_empty() {
            return Ok(ROWS.iter().collect());
        }
        let find = |name: &String| {
            ROWS.iter().find(|row| row.name == name).ok_or_else(|| format!("{name} takes no other argument"))
        };
        self.names.iter().map(find).collect()
    }
}

/// The programs that a run needs.
struct Programs {
    /// The broker.
    tidemark: PathBuf,
    /// The load generator.
    generator: PathBuf,
    /// Apache Kafka, if available.
    kafka: Option<Kafka>,
    /// The directory for the brokers' data.
    scratch: PathBuf,
    /// The commit that the programs were built from.
    commit: String,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    if let [measure] = args
        && DISK_COSTS.contains(&measure.as_str())
    {
        return disk_costs(measure);
    }
    let options = Options::parse_arguments(args)?;
    let rows = options.rows()?;
    let load_divisor = if options.quick { 10 } else { 1 };
    let programs = prepare(&options)?;
    let mut failed = Vec::new();
    for row in rows {
        println!("\n── {} ──", row.name);
        let pairs = options.pairs.map_or(row.load.pairs(), NonZeroUsize::get);
        match run::row(row, &programs, pairs, load_divisor) {
            Ok(measured) => {
                let lines = report::lines(row, &measured, &programs.commit);
                print!("{}", report::terminal(&lines));
                if !options.quick {
                    page::record(row.name, &lines, &setup(&programs))?;
                }
            }
            Err(why) => {
                println!("{why}");
                failed.push(row.name);
            }
        }
    }
    let _ = std::fs::remove_dir_all(&programs.scratch);
    if failed.is_empty() { Ok(()) } else { Err(format!("not measured: {}", failed.join(" "))) }
}

/// Describes the machine and the Kafka version for the results table.
fn setup(programs: &Programs) -> String {
    let machine = machine::description(&cargo::target_dir());
    match &programs.kafka {
        Some(kafka) => format!("{machine}; Apache Kafka {}", kafka.version),
        None => format!("{machine}; without Apache Kafka"),
    }
}

/// Builds the broker and the load generator, and locates Apache Kafka.
fn prepare(options: &Options) -> Result<Programs, String> {
    let commit = report::commit();
    for package in ["tidemark", "tidemark-bench"] {
        let built = cargo::command(&["build", "--release", "--package", package]).status();
        if !built.map_err(|error| error.to_string())?.success() {
            return Err(format!("cannot build {package}"));
        }
    }
    let release = cargo::target_dir().join("release");
    let scratch = cargo::target_dir().join("bench");
    std::fs::create_dir_all(&scratch).map_err(|error| format!("{}: {error}", scratch.display()))?;
    let kafka = if options.no_peer { None } else { Kafka::find(&cargo::target_dir().join("peer")) };
    if !options.no_peer && kafka.is_none() {
        println!("measuring only Tidemark: Apache Kafka needs a JDK (17 or later) and Maven");
    }
    Ok(Programs {
        tidemark: release.join("tidemark"),
        generator: release.join("tidemark-bench"),
        kafka,
        scratch,
        commit,
    })
}

/// Runs the measurements behind the runtime's choices of how to fsync and on which thread to write.
fn disk_costs(measure: &str) -> Outcome {
    let words =
        ["run", "--release", "--package", "tidemark-runtime-tokio", "--example", "disk_costs", "--", measure];
    let dir = cargo::target_dir().join("disk-costs");
    let ran = cargo::command(&words).arg(&dir).status().map_err(|error| error.to_string())?;
    if ran.success() { Ok(()) } else { Err(format!("{measure} failed")) }
}

#[cfg(test)]
#[path = "bench_test.rs"]
mod tests;

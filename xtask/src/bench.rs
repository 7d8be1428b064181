//! `cargo xtask bench`: compares the release binary's throughput, latency, cost and startup with Apache
//! Kafka's.
//!
//! The load comes from `tests/bench` (stock librdkafka). On shared cores, absolute rates drift from minute to
//! minute. Each row is therefore measured in interleaved pairs (Tidemark, Kafka, Tidemark, Kafka, ...) and
//! reported as a ratio of medians. CPU seconds per gigabyte are more stable than rates. Each row also has a
//! bound: librdkafka against its own mock broker, or a null broker that only receives, appends and fsyncs.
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

use crate::{Outcome, cargo};
use kafka::Kafka;
use rows::ROWS;
use std::path::PathBuf;

/// The parsed command line.
struct Options {
    rows: Vec<&'static rows::Row>,
    /// Overrides the number of pairs for every row.
    pairs: Option<usize>,
    /// Divides every row's load, for a quick trial of the procedure.
    quick: u64,
    peer: bool,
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
        && ["sync-many", "inline-write"].contains(&measure.as_str())
    {
        return disk_costs(measure);
    }
    let options = options(args)?;
    let programs = prepare(&options)?;
    let mut failed = Vec::new();
    for row in &options.rows {
        println!("\n── {} ──", row.name);
        let pairs = options.pairs.unwrap_or(row.load.pairs());
        match run::row(row, &programs, pairs, options.quick) {
            Ok(measured) => {
                let lines = report::lines(row, &measured, &programs.commit);
                print!("{}", report::terminal(&lines));
                if options.quick == 1 {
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

fn options(args: &[String]) -> Result<Options, String> {
    let mut options = Options { rows: Vec::new(), pairs: None, quick: 1, peer: true };
    let mut words = args.iter();
    while let Some(word) = words.next() {
        match word.as_str() {
            "--pairs" => {
                let count = words.next().and_then(|count| count.parse().ok()).filter(|count| *count > 0);
                options.pairs = Some(count.ok_or("--pairs requires a positive number")?);
            }
            "--quick" => (options.quick, options.pairs) = (10, Some(1)),
            "--no-peer" => options.peer = false,
            name => {
                let row = ROWS.iter().find(|row| row.name == name);
                options.rows.push(row.ok_or_else(|| usage(name))?);
            }
        }
    }
    if options.rows.is_empty() {
        options.rows = ROWS.iter().collect();
    }
    Ok(options)
}

fn usage(wrong: &str) -> String {
    let rows: Vec<&str> = ROWS.iter().map(|row| row.name).collect();
    format!(
        "unknown row {wrong:?}\n\nusage: cargo xtask bench [ROW…] [--pairs N] [--no-peer] \
         [--quick]\n       cargo xtask bench sync-many | inline-write\n\nrows: {}\n--quick: a tenth of \
         the load, one pair, nothing written to docs/benchmarks.md",
        rows.join(" ")
    )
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
    let kafka = if options.peer { Kafka::find(&cargo::target_dir().join("peer")) } else { None };
    if options.peer && kafka.is_none() {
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

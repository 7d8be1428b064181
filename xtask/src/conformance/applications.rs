//! `cargo xtask conformance applications`: runs programs with stock clients under `tidemark-sim app`.
//!
//! `examples/testing/README.md` describes the mistakes and the fixtures, and `tests/applications/README.md`
//! the workloads.

mod cases;
mod checks;
mod programs;

pub(super) use programs::JAVA_SOURCES;
pub(crate) use programs::PYTHON_MODULES;

use crate::{Outcome, arguments, cargo, simulate};
use checks::Simulator;
use clap::Parser;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Mutex;

/// Checks that the simulator finds each mistake of examples/testing, and passes the correct applications.
/// Needs kcat, Python 3, Go, npm, a JDK and Maven.
#[derive(Parser)]
#[command(bin_name = "cargo xtask conformance applications")]
struct Options {
    /// Run the cases whose name contains one of these, such as mistake/, fixed/, fixture/ or workload/
    #[arg(value_name = "NAME")]
    filters: Vec<String>,
    /// Use this tidemark-sim, and build none
    #[arg(long, value_name = "PATH")]
    simulator: Option<PathBuf>,
    /// The seeds that a correct application must pass. The search for a mistake starts at FIRST
    #[arg(long, value_name = "FIRST-LAST", default_value = "0-29", value_parser = parse_seeds)]
    seeds: RangeInclusive<u64>,
    /// The number of cases that run at the same time
    #[arg(long, default_value_t = 2 * cargo::cores())]
    jobs: usize,
}

fn parse_seeds(text: &str) -> Result<RangeInclusive<u64>, String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    match (first.parse(), last.parse()) {
        (Ok(first), Ok(last)) if first <= last => Ok(first..=last),
        _ => Err("expected a seed, or a range such as 0-29".to_string()),
    }
}

pub(super) fn run(args: &[String]) -> Outcome {
    let options: Options = arguments::parse(args)?;
    let cases = cases::select(&options.filters)?;
    let state = cargo::target_dir().join("conformance/applications");
    let binary = options.simulator.map_or_else(|| simulate::build(simulate::OPTIMIZED), Ok)?;
    let simulator = Simulator::install(&binary, &state)?;
    let commands = programs::build(&cases, &state)?;

    let (queue, failed) = (Mutex::new(cases.iter().zip(&commands)), Mutex::new(Vec::new()));
    let next = || queue.lock().expect("no thread panics").next();
    println!("{:<45} {:<7} details", "case", "result");
    std::thread::scope(|scope| {
        for _ in 0..options.jobs.max(1) {
            scope.spawn(|| {
                while let Some((case, command)) = next() {
                    match simulator.check(case, command, options.seeds.clone()) {
                        Ok(details) => println!("{:<45} ok      {details}", case.name),
                        Err(details) => {
                            println!("{:<45} FAILED  {details}", case.name);
                            failed.lock().expect("no thread panics").push(case.name.as_str());
                        }
                    }
                }
            });
        }
    });
    println!("logs and reports: {}", state.display());
    let failed = failed.into_inner().expect("no thread panics");
    if failed.is_empty() { Ok(()) } else { Err(format!("failed: {}", failed.join(", "))) }
}

#[cfg(test)]
#[path = "applications_test.rs"]
mod tests;

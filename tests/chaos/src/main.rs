//! Chaos test with real processes. Each broker runs on its own host, stock clients run on another, and a seed
//! determines the faults. The simulator's checkers validate the clients' history.
//!
//! A host is a network namespace. The network is a switch in this program (`switch`, `fabric`, `link`), and
//! each direction of a link can be cut, slowed or made lossy. Each disk is a separate file system (`disk`).
//! `run` describes the phases. `cargo xtask chaos` builds the prerequisites and runs this program.
//!
//! With the first argument `compare`, this program instead compares Tidemark with Apache Kafka (`compare`).

// This program needs real processes, devices, files and the wall clock.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod arguments;
mod clients;
mod cluster;
mod compare;
mod disk;
mod event_log;
mod fabric;
mod fault;
mod fault_locks;
mod gaps;
mod history;
mod host;
mod interrupt;
mod link;
mod machine;
mod nemesis;
mod node;
mod plan;
mod random;
mod replicas;
mod report;
mod resources;
mod rotation;
mod run;
mod security;
mod switch;
mod tools;
mod topics;
mod transaction_checker;
mod transactions;

use arguments::Arguments;
use clap::Parser;
use interrupt::Interrupt;
use report::Report;
use resources::RunResources;
use run::Run;
use std::process::ExitCode;

fn main() -> ExitCode {
    let words = || std::env::args_os().skip(1);
    let outcome = if words().next().is_some_and(|word| word == "compare") {
        compare::execute(&compare::Arguments::parse_from(words())).map(|()| ExitCode::SUCCESS)
    } else {
        execute(&Arguments::parse()).map(|report| {
            println!("\n{report}");
            if report.failure.is_none() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        })
    };
    outcome.unwrap_or_else(|why| {
        eprintln!("tidemark-chaos: {why}");
        ExitCode::FAILURE
    })
}

fn execute(arguments: &Arguments) -> Result<Report, String> {
    machine::check()?;
    let interrupt = Interrupt::install()?;
    let resources = RunResources::begin(&arguments.keep)?;
    let files = arguments.keep.join(arguments.seed.to_string());
    let files = std::path::absolute(&files).map_err(|why| tools::path_error(&files, why))?;
    Run::new(arguments, interrupt, files)?.execute(&resources)
}

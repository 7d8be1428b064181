//! Runs the clients' own test suites, and counts how many of the tests that Apache Kafka passes three times
//! out of three also pass on Tidemark.
//!
//! `cargo xtask conformance suites` runs this binary. Each suite is fetched from its registry, built under
//! `target`, and run on fresh clusters, Apache Kafka first. Per-test results are stored in
//! `tests/conformance/suites`, and the summary in `tests/conformance/SUITES.md`.

// Runs other programs.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod cluster;
mod crates;
mod franz_go;
mod java_tools;
mod kafka_python;
mod librdkafka;
mod libtest;
mod options;
mod process;
mod results;
mod rskafka;
mod rust_rdkafka;
mod suite;
mod table;

use cluster::{Implementation, kafka_version};
use options::Options;
use results::Results;
use std::path::PathBuf;
use std::process::ExitCode;
use suite::Suite;
use tidemark_tests::root;

/// All suites, in table order.
const SUITES: &[Suite] = &[
    librdkafka::SUITE,
    franz_go::SUITE,
    rust_rdkafka::SUITE,
    rskafka::SUITE,
    kafka_python::SUITE,
    java_tools::SUITE,
];

fn main() -> ExitCode {
    match Options::read().and_then(|options| run(&options)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("{why}");
            ExitCode::FAILURE
        }
    }
}

fn run(options: &Options) -> Result<(), String> {
    let mut failed = Vec::new();
    for suite in options.suites() {
        println!("\n── {} ──", suite.name);
        if let Err(why) = measure(suite, options) {
            println!("{why}");
            failed.push(suite.name);
        }
    }
    if !failed.is_empty() {
        return Err(format!("not measured: {}", failed.join(" ")));
    }
    if options.only.is_some() {
        return Ok(());
    }
    let mut all = Vec::new();
    for suite in SUITES {
        if let Some(results) = Results::read(&file(suite))? {
            all.push((suite.name, results));
        }
    }
    match table::rewrite(&root().join("tests/conformance/SUITES.md"), &all)? {
        0 => Ok(()),
        unexplained => Err(format!("{unexplained} differences are not explained in SUITES.md")),
    }
}

/// The results file of a suite.
fn file(suite: &Suite) -> PathBuf {
    root().join("tests/conformance/suites").join(suite.name).with_extension("tsv")
}

/// Runs a suite on Apache Kafka until it has the requested number of rounds, then once on Tidemark.
fn measure(suite: &Suite, options: &Options) -> Result<(), String> {
    let cache_dir = root().join("target/suites").join(suite.name);
    std::fs::create_dir_all(&cache_dir).map_err(|why| format!("{}: {why}", cache_dir.display()))?;
    let parts = (suite.prepare)(&cache_dir)?;
    if let Some(only) = &options.only {
        for side in [Implementation::Kafka, Implementation::Tidemark] {
            suite::round(&parts, side, &[only], &cache_dir)?;
        }
        return Ok(());
    }
    let file = file(suite);
    let kafka = kafka_version();
    let known = Results::read(&file)?
        .filter(|known| !options.discard_saved && known.matches_versions(suite.version, &kafka));
    if !options.update.is_empty() {
        let mut results = known.ok_or("--update needs the saved results of a complete run")?;
        let texts: Vec<&str> = options.update.iter().map(String::as_str).collect();
        results.update(&options.commit, &suite::round(&parts, Implementation::Tidemark, &texts, &cache_dir)?);
        return results.write(&file);
    }
    let mut results = known.unwrap_or_else(|| Results::new(suite.version, &kafka));
    while results.rounds < options.rounds {
        println!("round {} of {}", results.rounds + 1, options.rounds);
        results.add_round(&suite::round(&parts, Implementation::Kafka, &[""], &cache_dir)?);
        results.write(&file)?;
    }
    results.set(&options.commit, &suite::round(&parts, Implementation::Tidemark, &[""], &cache_dir)?);
    results.write(&file)
}

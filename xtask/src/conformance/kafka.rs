//! `cargo xtask conformance kafka`: runs Apache Kafka's `@ClusterTest` suites on Tidemark processes.
//!
//! The Java classes in `tests/conformance/kafka` start the clusters and run the tests. This module selects
//! the tests, distributes them to JVMs, stores the results and writes the page of results.
//!
//! The clusters have the test's settings and its number of log directories (`disksPerBroker`), with these
//! exceptions:
//!
//! - A broker has only stable API versions and feature levels.
//! - A test that stops only the broker of a combined node runs again with dedicated controllers.
//! - A node starts as after a reboot.
//! - Tiered storage uses a `file://` directory that all nodes share, in place of the test's Java plugin.
//! - The command's timeout replaces JUnit's. The timeouts inside the tests still apply.

mod causes;
pub(super) mod java;
mod page;
mod results;
mod worker;

pub(crate) use java::{SOURCES, lint};

use crate::{Outcome, arguments, cargo};
use causes::Causes;
use clap::Parser;
use java::{Java, Test};
use page::Row;
use results::{Status, Store, TestResult};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use worker::{Broker, Worker};

const PAGE: &str = "tests/conformance/KAFKA.md";
const CAUSES: &str = "tests/conformance/kafka/causes.toml";

/// Runs Apache Kafka's own tests on Tidemark. By default it runs those that have no stored result.
/// TIDEMARK_BIN selects a binary in place of a new release build.
#[derive(Parser)]
#[command(bin_name = "cargo xtask conformance kafka")]
struct Options {
    /// Select the tests whose JAR/SUITE.METHOD contains one of these texts [default: all]
    #[arg(value_name = "TEXT")]
    texts: Vec<String>,
    /// Select only the tests that have failed on Tidemark, and run them again
    #[arg(long)]
    failed: bool,
    /// Like --failed, without the failures that have a known cause
    #[arg(long, conflicts_with = "failed")]
    unexplained: bool,
    /// Discard the stored results of the selected tests first
    #[arg(long, conflicts_with_all = ["failed", "unexplained"])]
    fresh: bool,
    /// Run the tests on Apache Kafka
    #[arg(long)]
    on_kafka: bool,
    /// Print the selected tests with their stored results, and run none
    #[arg(long)]
    list: bool,
    /// The number of JVMs [default: two per core]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
    /// The time that a test may take with each of its clusters
    #[arg(long, value_name = "SECONDS", default_value_t = 300)]
    timeout: u64,
    /// The directory for jars, results and logs [default: target/conformance/kafka]
    #[arg(long, value_name = "DIRECTORY")]
    state: Option<PathBuf>,
    /// The commit of TIDEMARK_BIN [default: HEAD]
    #[arg(long)]
    commit: Option<String>,
}

impl Options {
    fn selects(&self, row: &Row) -> bool {
        let name = row.test.to_string();
        (self.texts.is_empty() || self.texts.iter().any(|text| name.contains(text)))
            && (!self.failed || row.status() == Some(Status::Failed))
            && (!self.unexplained || row.is_unexplained())
    }

    fn broker(&self) -> Result<Broker, String> {
        if self.on_kafka {
            return Ok(Broker::Kafka);
        }
        let binary =
            std::env::var_os("TIDEMARK_BIN").map_or_else(super::build_release, |it| Ok(it.into()))?;
        Ok(Broker::Tidemark(binary.canonicalize().map_err(file_error(&binary))?))
    }
}

pub(super) fn run(args: &[String]) -> Outcome {
    let options: Options = arguments::parse(args)?;
    let state = options.state.clone().unwrap_or_else(default_state);
    let state = std::path::absolute(&state).map_err(file_error(&state))?;
    let causes = Causes::read(&cargo::root().join(CAUSES))?;
    let java = Java::prepare(&state)?;
    let tests = java.tests()?;
    let directory = state.join(&java.kafka_version);
    let (tidemark, kafka) = (Store::open(directory.join("tidemark"))?, Store::open(directory.join("kafka"))?);
    let row = |test| Row::new(test, tidemark.get(test), kafka.get(test), &causes);
    let store = if options.on_kafka { &kafka } else { &tidemark };

    let selected: Vec<&Test> = tests.iter().filter(|test| options.selects(&row(test))).collect();
    let repeats = options.failed || options.unexplained;
    if selected.is_empty() && !repeats {
        return Err("no test matches; --list without a text prints all tests".to_string());
    }
    if options.list {
        for test in selected {
            println!("{test}: {}", store.get(test).map_or("not run".to_string(), |it| it.to_string()));
        }
        return Ok(());
    }
    if options.fresh {
        selected.iter().try_for_each(|test| store.remove(test))?;
    }
    let pending =
        Vec::from_iter(selected.iter().copied().filter(|test| repeats || store.get(test).is_none()));
    println!("Running {} of {} selected tests. Logs: {}", pending.len(), selected.len(), directory.display());
    if !pending.is_empty() {
        run_tests(&pending, &java, store, &options)?;
    }

    let rows: Vec<Row> = tests.iter().map(row).collect();
    if rows.iter().all(|row| row.status().is_some()) {
        let path = cargo::root().join(PAGE);
        std::fs::write(&path, page::render(&java.kafka_version, &rows)).map_err(file_error(&path))?;
    }
    let unexplained = Vec::from_iter(selected.into_iter().filter(|test| row(test).is_unexplained()));
    unexplained.iter().for_each(|test| println!("unexplained: {test}"));
    match unexplained.len() {
        0 => Ok(()),
        count => Err(format!("{CAUSES} has no cause for {count} of the failures on Tidemark")),
    }
}

/// Runs the tests on several JVMs, and stores each result at once.
fn run_tests(tests: &[&Test], java: &Java, store: &Store, options: &Options) -> Outcome {
    let broker = options.broker()?;
    let commit = options.commit.clone().unwrap_or_else(cargo::commit);
    let (next, finished) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let work = || -> Outcome {
        let mut idle = None;
        while let Some(test) = tests.get(next.fetch_add(1, Ordering::Relaxed)) {
            let mut worker = idle.take().map_or_else(|| Worker::start(java, &broker), Ok)?;
            let cases = worker.run(test, &store.log(test), Duration::from_secs(options.timeout));
            let result = TestResult { commit: commit.clone(), cases };
            store.put(test, &result)?;
            println!("[{}/{}] {test}: {result}", finished.fetch_add(1, Ordering::Relaxed) + 1, tests.len());
            idle = worker.is_reusable().then_some(worker);
        }
        Ok(())
    };
    std::thread::scope(|scope| {
        let jobs = options.jobs.map_or(2 * cargo::cores(), usize::from);
        let threads: Vec<_> = (0..jobs).map(|_| scope.spawn(work)).collect();
        threads.into_iter().try_for_each(|thread| thread.join().expect("a job does not panic"))
    })
}

fn default_state() -> PathBuf {
    cargo::target_dir().join("conformance/kafka")
}

pub(super) fn file_error(path: &Path) -> impl Fn(std::io::Error) -> String {
    move |why| format!("{}: {why}", path.display())
}

#[cfg(test)]
#[path = "kafka_test.rs"]
mod tests;

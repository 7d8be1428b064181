//! `cargo xtask conformance [CLIENT…]`: tests the release binary with stock clients in many languages, and
//! compares the output of Kafka's tools against Apache Kafka. Both write a results table.
//!
//! The clients are downloaded, so npm, PyPI, the Go module proxy and Maven Central must be reachable. kcat
//! must be installed. `TIDEMARK_PEER=127.0.0.1:PORT` runs the same checks against a running broker, such as
//! Apache Kafka, and writes no table.

pub(crate) mod applications;
mod avro;
mod integrations;
pub(crate) mod kafka;
mod suites;
mod tiered;

use crate::{Outcome, cargo, python};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::Stdio;

/// The path of the results table.
const TABLE: &str = "tests/conformance/RESULTS.md";

const USAGE: &str = "\
usage: cargo xtask conformance [NAME]

Without a name, runs all stock clients and Kafka's tools. A part of a test's name selects some of them:

  exactly_once  Kafka Streams, Kafka Connect and Flink in their exactly-once modes
  security      the tests with TLS, SASL and ACLs
  migration     moves Kafka clusters to Tidemark and back

These run only by name:

  suites        the clients' own test suites
  kafka         Apache Kafka's own tests
  integrations  the examples
  avro          compares our Avro schemas with Apache Avro's Java library
  tiered        tiered storage of ten times the size of the disks
  upgrade       upgrades a cluster of the last release under load
  applications  applications and stock clients under the simulator's faults";

/// The result of one client on one cluster size.
#[derive(Debug, PartialEq, Eq)]
struct Run {
    client: String,
    nodes: String,
    /// For example `3 passed, 0 failed`. Empty if the client did not finish.
    tally: String,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    match args.split_first() {
        Some((name, rest)) if name == "suites" => return suites::run(rest),
        Some((name, rest)) if name == "integrations" => return integrations::run(rest),
        Some((name, rest)) if name == "kafka" => return kafka::run(rest),
        Some((name, rest)) if name == "tiered" => return tiered::run(rest),
        Some((name, rest)) if name == "avro" => return avro::run(rest),
        Some((name, rest)) if name == "upgrade" => return crate::released::upgrade::run(rest, build_release),
        Some((name, rest)) if name == "applications" => return applications::run(rest),
        _ if args.iter().any(|arg| arg == "--help" || arg == "-h") => {
            println!("{USAGE}");
            return Ok(());
        }
        _ => {}
    }
    let program = build_release()?;
    let mut command = cargo::command(&["test", "--locked", "--quiet", "--package", "tidemark-tests"]);
    command.args(["--test", "clients", "--"]);
    // The ignored tests of tiered storage belong to the subcommand `tiered`, and to the stage `buckets`.
    command.args(["--ignored", "--skip", "tiered_storage::", "--test-threads=1", "--nocapture"]).args(args);
    // `CI=true` makes a missing client fail. If it were skipped, it would silently disappear from the table.
    command.env("TIDEMARK_BIN", program).env("TIDEMARK_PYTHON", python::with_clients()?).env("CI", "true");
    let mut child = command.stdout(Stdio::piped()).spawn().map_err(|why| format!("cargo test: {why}"))?;
    let mut lines = Vec::new();
    for line in BufReader::new(child.stdout.take().expect("piped above")).lines() {
        let line = line.map_err(|why| why.to_string())?;
        println!("{line}");
        lines.push(line);
    }
    let passed = child.wait().is_ok_and(|status| status.success());
    // `release-check` has a separate stage for the migration tests, which add no row.
    let ran_all_clients = args.is_empty() || args == ["--skip", "migration"];
    if ran_all_clients && std::env::var_os("TIDEMARK_PEER").is_none() {
        write_table(&cargo::root().join(TABLE), &read(&lines))?;
    }
    if passed { Ok(()) } else { Err("some clients failed their checks".to_string()) }
}

/// Builds the release binary and returns its path.
fn build_release() -> Result<PathBuf, String> {
    let status =
        cargo::command(&["build", "--locked", "--quiet", "--release", "--package", "tidemark"]).status();
    if !status.is_ok_and(|status| status.success()) {
        return Err("cargo build --release failed".to_string());
    }
    Ok(cargo::target_dir().join("release").join("tidemark"))
}

/// Parses the runs from the test output.
fn read(lines: &[String]) -> Vec<Run> {
    let mut runs: Vec<Run> = Vec::new();
    for line in lines {
        // The test runner prints a dot without a newline after each test.
        let line = line.trim_start_matches('.');
        if let Some((client, nodes)) = line.rsplit_once(" on ")
            && nodes.parse::<u32>().is_ok()
            && !line.starts_with(' ')
        {
            runs.push(Run { client: client.to_string(), nodes: nodes.to_string(), tally: String::new() });
        } else if line.starts_with("  ")
            && line.contains(" passed, ")
            && let Some(run) = runs.last_mut()
        {
            run.tally = line.trim().to_string();
        }
    }
    runs
}

fn write_table(path: &Path, runs: &[Run]) -> Outcome {
    let commit = cargo::commit();
    let mut text = String::from(
        "# Conformance\n\n`cargo xtask conformance` runs the checks in `checks.mjs` with each stock client and writes this page.\n\n\
         | client | nodes | checks | commit |\n|-|-|-|-|\n",
    );
    for Run { client, nodes, tally } in runs {
        let tally = if tally.is_empty() { "did not end" } else { tally };
        text.push_str(&format!("| {client} | {nodes} | {tally} | {commit} |\n"));
    }
    std::fs::write(path, text).map_err(|why| format!("{}: {why}", path.display()))
}

#[cfg(test)]
#[path = "conformance_test.rs"]
mod tests;

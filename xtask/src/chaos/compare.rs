//! `cargo xtask chaos compare`: builds the release binary and the chaos driver, installs six stock clients,
//! and runs the driver's comparison with Apache Kafka.

use super::{build, client_sources, go_program};
use crate::cargo::{self, run_command};
use crate::{Outcome, arguments, npm, python, report};
use clap::{Parser, ValueEnum};
use std::path::PathBuf;
use std::process::Command;

/// The page of results.
const PAGE: &str = "docs/results/faults.md";

/// The file that pins the version of KafkaJS.
const PACKAGE_JSON: &str = "tests/conformance/package.json";

/// The faults of `tests/chaos/src/compare/faults.rs`.
const FAULTS: [&str; 10] = [
    "short-pause",
    "long-pause",
    "silent-follower",
    "frozen-followers",
    "kill",
    "rolling-restart",
    "reassignment",
    "recreate",
    "recreate-idle",
    "no-quorum",
];

/// The programs that must be installed, and what needs them.
const TOOLS: [(&str, &str); 5] = [
    ("java", "Apache Kafka and the Java client"),
    ("python3", "librdkafka and kafka-python"),
    ("go", "franz-go and Sarama"),
    ("node", "KafkaJS"),
    ("npm", "KafkaJS"),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Broker {
    Tidemark,
    Kafka,
}

/// Injects the same faults into Tidemark and Apache Kafka, under a light load from six stock clients.
///
/// It prints lost and repeated records, fatal errors and stalls for each client and fault. It fails if a
/// client loses or repeats more on Tidemark, or has more fatal errors. A whole run rewrites the tables in
/// docs/results/faults.md. It needs a JDK, Maven, Python, Go and Node.js, but not root.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask chaos compare")]
struct Options {
    /// Inject only these faults, separated by commas
    #[arg(long, value_delimiter = ',', value_parser = FAULTS)]
    fault: Vec<String>,
    /// Run only this broker
    #[arg(long, value_name = "BROKER")]
    only: Option<Broker>,
    /// Also rewrite the tables of the faults that --fault selects
    #[arg(long, conflicts_with = "only")]
    record: bool,
    /// The Tidemark binary [default: the release binary, which is built]
    #[arg(long, value_name = "PATH")]
    binary: Option<PathBuf>,
    /// A prebuilt tidemark-chaos, of any profile
    #[arg(long, value_name = "PATH")]
    driver: Option<PathBuf>,
    /// Directory for the files of the nodes and the clients [default: target/chaos-compare]
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
}

impl Options {
    fn writes_page(&self) -> bool {
        self.record || (self.fault.is_empty() && self.only.is_none())
    }
}

pub(super) fn run(args: &[String]) -> Outcome {
    let options: Options = arguments::parse(args)?;
    if let Some((program, users)) = TOOLS.iter().find(|(program, _)| report::find(program).is_none()) {
        return Err(format!("{program} is not installed; it is needed for {users}"));
    }
    let prebuilt = |path: &Option<PathBuf>, package| match path {
        Some(path) => path.canonicalize().map_err(|why| format!("{}: {why}", path.display())),
        None => build(package),
    };
    let mut command = Command::new(prebuilt(&options.driver, "tidemark-chaos")?);
    command.arg("compare").arg("--sources").arg(client_sources().join("compare"));
    command.arg("--python").arg(python::with_clients()?);
    command.arg("--go-program").arg(go_program("compare")?);
    command.arg("--node-modules").arg(npm::install("chaos-kafkajs", &[&kafkajs()?])?.join("node_modules"));
    // The benchmarks use the same jars.
    command.arg("--kafka-home").arg(cargo::target_dir().join("peer"));
    if options.only != Some(Broker::Kafka) {
        command.arg("--binary").arg(prebuilt(&options.binary, "tidemark")?);
    }
    command.args((options.only != Some(Broker::Tidemark)).then_some("--kafka"));
    command.args(options.fault.iter().flat_map(|fault| ["--fault", fault]));
    if options.writes_page() {
        command.arg("--page").arg(cargo::root().join(PAGE));
    }
    command.arg("--keep").arg(options.keep.unwrap_or_else(|| cargo::target_dir().join("chaos-compare")));
    run_command(&mut command)
}

/// The npm package of KafkaJS, at the version of the conformance tests.
fn kafkajs() -> Result<String, String> {
    let text =
        std::fs::read(cargo::root().join(PACKAGE_JSON)).map_err(|why| format!("{PACKAGE_JSON}: {why}"))?;
    let package: serde_json::Value =
        serde_json::from_slice(&text).map_err(|why| format!("{PACKAGE_JSON}: {why}"))?;
    let version = package["dependencies"]["kafkajs"].as_str();
    Ok(format!("kafkajs@{}", version.ok_or_else(|| format!("{PACKAGE_JSON} does not name kafkajs"))?))
}

#[cfg(test)]
#[path = "compare_test.rs"]
mod tests;

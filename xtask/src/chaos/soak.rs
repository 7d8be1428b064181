//! `cargo xtask chaos soak`: builds the release binary, sets up the clients, and runs `tests/soak/soak.py`.

use super::{build, jars, seed};
use crate::{Outcome, arguments, cargo, python};
use clap::Parser;
use std::path::PathBuf;
use std::process::Command;

pub(crate) const SOURCES: &str = "tests/soak";

/// Runs transactions, all kinds of group, schemas, compaction and retention on three secured nodes, and
/// kills a node about once a minute.
///
/// It fails if a record is lost, duplicated or reordered, if a workload stalls, or if memory, descriptors,
/// threads or disk use do not level off. It needs Linux with user namespaces, iproute2, Python, a JDK and
/// Maven.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask chaos soak")]
struct Options {
    /// Duration of the load: at least 4, and at least 30 to check that resources level off
    #[arg(long, value_name = "M", default_value = "60")]
    minutes: String,
    /// The Tidemark binary [default: the release binary, which is built]
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
    /// Seed for the kills [default: the current time]
    #[arg(long, value_name = "S")]
    seed: Option<u64>,
    /// Directory for the histories, samples, logs and data of each run [default: target/soak]
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
}

pub(super) fn run(args: &[String]) -> Outcome {
    let options: Options = arguments::parse(args)?;
    let mut command = Command::new(python::with_clients()?);
    command.arg("-B").arg(cargo::root().join(SOURCES).join("soak.py"));
    command.arg("--jars").arg(jars().map_err(|_| "the soak needs a JDK, and Kafka's jars from Maven")?);
    command.arg("--binary").arg(options.binary.map_or_else(|| build("tidemark"), Ok)?);
    command.arg("--keep").arg(options.keep.unwrap_or_else(|| cargo::target_dir().join("soak")));
    command.args(["--minutes", &options.minutes, "--seed", &options.seed.unwrap_or_else(seed).to_string()]);
    cargo::run_command(&mut command)
}

/// Runs the unit tests of the verdict, which need no broker and no client.
pub(crate) fn test_rules() -> Outcome {
    let mut command = Command::new("python3");
    cargo::run_command(command.args(["-B", "-m", "unittest"]).current_dir(cargo::root().join(SOURCES)))
}

//! The command line: a file of settings, settings that override it, and what there is to do besides being a broker.

use crate::commands::consume::Consume;
use crate::commands::produce::Produce;
use crate::commands::status::Status;
use crate::commands::topics::Topics;
use clap::error::{ContextKind, ContextValue};
use clap::{Args, Parser, Subcommand};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// The most nodes that a cluster on one machine can have.
pub const NODES_MAX: u16 = 9;

/// What a newcomer may want to do.
const EXAMPLES: &str = "\
Examples:
  tidemark                                              run a broker
  tidemark --set listeners=PLAINTEXT://127.0.0.1:9093   run one on another port
  tidemark --config server.properties                   run one with a file of settings
  tidemark --settings-from-env                          run one with the KAFKA_* variables of a container
  tidemark local                                        run a cluster of three on this machine
  echo hello | tidemark produce greetings               write a record into a topic
  tidemark consume greetings --from-beginning           read it";

/// A Kafka-compatible broker. With no arguments: listens on 127.0.0.1:9092, stores in ./tidemark-data.
///
/// Settings have Kafka's names, and their values may refer to Kafka's config providers. Logging is set by the environment variable TIDEMARK_LOG (`debug`, `warn`,
/// `tidemark_server=trace`).
#[derive(Debug, Parser)]
#[command(name = "tidemark", version, after_help = EXAMPLES)]
pub struct Arguments {
    /// What to do; without it: run a node.
    #[command(subcommand)]
    pub command: Option<Command>,

    /// A node's settings: a file in the format of Kafka's server.properties.
    #[arg(short, long, value_name = "FILE", global = true)]
    pub config: Option<PathBuf>,

    /// Read a node's settings from the KAFKA_* and CLUSTER_ID environment variables, as Kafka's container images do;
    /// they override the file.
    #[arg(long, global = true)]
    pub settings_from_env: bool,

    /// One setting of a node, or of a topic that is created; may be given several times, and overrides the file and
    /// the environment.
    #[arg(long, visible_alias = "override", value_name = "KEY=VALUE", value_parser = pair, global = true)]
    pub set: Vec<(String, String)>,

    /// Stop, as on SIGTERM, when standard input ends or says so; say on standard output when clients are served.
    #[arg(long, hide = true)]
    pub supervised: bool,
}

/// What to do besides running a node.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Format a node's data directory, as kafka-storage does.
    Format(Format),
    /// Run a cluster on this machine, for trying things out: a process per node, on loopback.
    ///
    /// The nodes are brokers and controllers alike, and store in ./tidemark-cluster/node-N. Ctrl-C stops them. Settings that
    /// are given hold for all of them.
    Local(Local),
    /// Write lines of standard input into a topic, a record each.
    Produce(Produce),
    /// Write a topic's records to standard output, a line each.
    Consume(Consume),
    /// List topics, or create, describe or delete one.
    Topics(Topics),
    /// Tell on one screen how a cluster is: its brokers, what its partitions lack, how far its groups have read.
    ///
    /// For scripts: the exit code is 0 when nothing is lacking, 1 when controllers, brokers or replicas are, and 8 when no broker answers.
    Status(Status),
    /// Print an id for a new cluster.
    RandomUuid,
}

/// How a data directory is formatted.
#[derive(Debug, Args)]
pub struct Format {
    /// The cluster's id, the same for all of its nodes; drawn where the node is a cluster by itself.
    #[arg(short = 't', long, value_name = "ID")]
    pub cluster_id: Option<String>,

    /// Leave a directory as it is that is formatted already, for this node of this cluster.
    #[arg(short = 'g', long)]
    pub ignore_formatted: bool,

    /// The cluster is not new: this node was a part of it and has lost its disk. A controller then takes no part in
    /// elections before it has what was committed.
    #[arg(long)]
    pub replacement: bool,
}

/// A cluster on this machine.
#[derive(Debug, Args)]
pub struct Local {
    /// How many nodes.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=i64::from(NODES_MAX)))]
    pub nodes: u16,

    /// Clients connect to this port and those that follow, nodes to the ports above; 0: to any free ports.
    #[arg(long, default_value_t = 9092)]
    pub port: u16,

    /// The directory that the nodes' directories are in.
    #[arg(long, value_name = "DIR", default_value = "tidemark-cluster")]
    pub data: PathBuf,
}

impl Arguments {
    /// Reads the command line. Where there is nothing to do, why is said, or what was asked for; then it is the code to exit with.
    pub fn read() -> Result<Arguments, ExitCode> {
        Arguments::try_parse().map_err(|mut error| {
            let here = in_kafkas_place(&error);
            if here.is_some() {
                // The advice to take the option for a value.
                error.remove(ContextKind::Suggested);
            }
            // Whoever would read it may be gone.
            let _ = error.print();
            if let Some(file) = file_as_command(&error) {
                eprintln!("\n{file} is a file: settings are read by --config {file}");
            }
            if let Some(here) = here {
                eprintln!("\n{here}");
            }
            ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(2))
        })
    }
}

/// What there is in the place of an option that Kafka's own tools have.
fn in_kafkas_place(error: &clap::Error) -> Option<&'static str> {
    let Some(ContextValue::String(option)) = error.get(ContextKind::InvalidArg) else { return None };
    match option.as_str() {
        "--topic" => Some("a topic's name stands by itself, as in: tidemark consume tide"),
        "--list" | "--create" | "--describe" | "--delete" => {
            Some("what to do is a word, as in: tidemark topics create tide")
        }
        "--property" | "--formatter-property" | "--reader-property" => {
            Some("keys are read and written by --key-separator and --print-key")
        }
        "--standalone" | "--no-initial-controllers" | "--initial-controllers" => {
            Some("controller.quorum.voters names the controllers; a node without it is a cluster by itself")
        }
        _ => None,
    }
}

/// A file where a command was expected: Kafka's own script wants its settings there.
fn file_as_command(error: &clap::Error) -> Option<&str> {
    match error.get(ContextKind::InvalidSubcommand) {
        Some(ContextValue::String(name)) if Path::new(name).is_file() => Some(name),
        _ => None,
    }
}

fn pair(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.trim().is_empty() => Ok((key.trim().to_owned(), value.trim().to_owned())),
        _ => Err("expected KEY=VALUE".to_owned()),
    }
}

#[cfg(test)]
#[path = "arguments_test.rs"]
mod tests;

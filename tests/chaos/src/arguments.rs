//! The command line, which `cargo xtask chaos` fills in.

use crate::clients::Library;
use clap::Parser;
use std::path::PathBuf;

/// Runs release binaries in separate network namespaces with stock clients and seeded faults.
#[derive(Debug, Parser)]
#[command(name = "tidemark-chaos")]
pub struct Arguments {
    /// The binary under test.
    #[arg(long)]
    pub binary: PathBuf,

    /// The simulator binary, which checks the history.
    #[arg(long)]
    pub checker: PathBuf,

    /// Duration of fault injection, in minutes.
    #[arg(long, default_value_t = 5.0)]
    pub minutes: f64,

    /// Number of nodes.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(3..=5))]
    pub nodes: u8,

    /// Partitions of each of the two topics [default: one per node].
    #[arg(long, value_parser = clap::value_parser!(u32).range(5..=5000))]
    pub partitions: Option<u32>,

    /// Seed for the fault schedule.
    #[arg(long)]
    pub seed: u64,

    /// Client libraries to run.
    #[arg(long, value_delimiter = ',', default_value = "librdkafka,java,franz-go")]
    pub clients: Vec<Library>,

    /// Records per second for each producer.
    #[arg(long, default_value_t = 100)]
    pub rate: u32,

    /// Whether to inject full-disk faults.
    #[arg(long, default_value = "yes", value_parser = ["yes", "no"])]
    pub full_disks: String,

    /// Whether librdkafka and the Java client also run a transactional workload.
    #[arg(long, default_value = "yes", value_parser = ["yes", "no"])]
    pub transactions: String,

    /// Use SASL_SSL and ACLs on all listeners, and rotate the certificates halfway through the faults.
    #[arg(long)]
    pub secure: bool,

    /// Directory for the output, with one subdirectory per seed.
    #[arg(long)]
    pub keep: PathBuf,

    /// Directory of the client sources.
    #[arg(long)]
    pub sources: PathBuf,

    /// Python with confluent-kafka, for the librdkafka client.
    #[arg(long)]
    pub python: Option<PathBuf>,

    /// Directory of Apache Kafka's jars, for the java client.
    #[arg(long)]
    pub jars: Option<PathBuf>,

    /// The compiled franz-go client.
    #[arg(long)]
    pub franz_go: Option<PathBuf>,
}

impl Arguments {
    /// The partitions of each topic. There is at least one per node, so each node initially leads one.
    pub fn partitions(&self) -> u32 {
        self.partitions.unwrap_or(self.nodes.into())
    }
}

//! `cargo xtask chaos disks`: builds the release binary, and runs `tests/file-systems/chaos.py` on it.

use super::{build, give_to_user, seed};
use crate::{Outcome, arguments, cargo};
use clap::Parser;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Injects seeded disk faults into real brokers under load, on loop devices in private mounts.
///
/// It fails if an acknowledged record or offset commit is lost, changed or reordered, if a node reports the
/// wrong cause, or if the cluster does not recover by itself. Each round has a new cluster, and the rounds
/// cover all combinations of file system, shards and nodes. It needs Linux, root, Python, e2fsprogs and
/// xfsprogs.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask chaos disks")]
struct Options {
    /// Duration of the run
    #[arg(long, value_name = "M", default_value = "5")]
    minutes: String,
    /// Seed for the faults [default: the current time]
    #[arg(long, value_name = "S")]
    seed: Option<u64>,
    /// Inject these faults in this order, or `all`, once in each combination
    #[arg(long, value_name = "A,B", conflicts_with = "minutes")]
    fault: Option<String>,
    /// ext4, xfs or both [default: those that this machine can mount]
    #[arg(long, value_name = "A,B")]
    file_system: Option<String>,
    /// Shards of each node
    #[arg(long, value_name = "N,N", default_value = "2,64")]
    shards: String,
    /// Nodes of the cluster: 1, 3 or both
    #[arg(long, value_name = "N,N", default_value = "1,3")]
    nodes: String,
    /// The rate of records, in KiB per second
    #[arg(long, value_name = "R", default_value = "512")]
    rate: String,
    /// The Tidemark binary [default: the release binary, which is built]
    #[arg(long, value_name = "PATH")]
    binary: Option<PathBuf>,
    /// Directory for the evidence of failures [default: target/chaos-disks]
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
    /// Build as the current user, and run only the test through sudo
    #[arg(long)]
    sudo: bool,
}

impl Options {
    fn command(&self, binary: &Path, keep: &Path) -> Command {
        let mut command = Command::new(if self.sudo { "sudo" } else { "python3" });
        command.args(self.sudo.then_some("python3"));
        command.arg("-B").arg(cargo::root().join("tests/file-systems/chaos.py"));
        command.arg("--binary").arg(binary).arg("--keep").arg(keep);
        command.args(["--seed", &self.seed.unwrap_or_else(seed).to_string(), "--minutes", &self.minutes]);
        command.args(["--shards", &self.shards, "--nodes", &self.nodes, "--rate", &self.rate]);
        command.args(self.fault.iter().flat_map(|faults| ["--fault", faults]));
        command.args(self.file_system.iter().flat_map(|kinds| ["--file-system", kinds]));
        command
    }
}

pub(super) fn run(args: &[String]) -> Outcome {
    let options: Options = arguments::parse(args)?;
    let binary = options.binary.clone().map_or_else(|| build("tidemark"), Ok)?;
    let keep = options.keep.clone().unwrap_or_else(|| cargo::target_dir().join("chaos-disks"));
    let status = options.command(&binary, &keep).status().map_err(|why| format!("python3: {why}"))?;
    if options.sudo {
        give_to_user(&keep)?;
    }
    if status.success() { Ok(()) } else { Err(format!("the chaos run exited with {status}")) }
}

#[cfg(test)]
#[path = "disks_test.rs"]
mod tests;

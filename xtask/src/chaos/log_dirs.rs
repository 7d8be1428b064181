//! `cargo xtask chaos log-dirs`: builds the release binary, and runs `tests/file-systems/log_directories.py`
//! on it.

use super::{build, seed};
use crate::{Outcome, arguments, cargo, python};
use clap::Parser;
use std::path::PathBuf;
use std::process::Command;

/// Fails, fills, freezes and replaces one of a node's two disks, and cuts the power during moves.
///
/// Three nodes run on six loop devices under the load of confluent-kafka. It needs Linux, root, Python,
/// e2fsprogs and xfsprogs.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask chaos log-dirs")]
struct Options {
    /// replace-and-move, full-and-frozen or metadata-disk [default: all]
    #[arg(value_name = "CASE")]
    cases: Vec<String>,
    /// Power cuts during moves without a throttle, in replace-and-move
    #[arg(long, value_name = "N", default_value_t = 20)]
    cuts: u32,
    /// Seed for those cuts [default: the current time]
    #[arg(long, value_name = "S")]
    seed: Option<u64>,
    /// ext4 or xfs [default: those that this machine can mount]
    #[arg(long, value_name = "NAME")]
    file_system: Option<String>,
    /// The Tidemark binary [default: the release binary, which is built]
    #[arg(long, value_name = "PATH")]
    binary: Option<PathBuf>,
    /// Build as the current user, and run only the test through sudo
    #[arg(long)]
    sudo: bool,
}

pub(super) fn run(args: &[String]) -> Outcome {
    let options: Options = arguments::parse(args)?;
    let binary = options.binary.map_or_else(|| build("tidemark"), Ok)?;
    let mut command = Command::new(if options.sudo { "sudo" } else { "env" });
    command.arg(python::with_clients()?).arg("-B");
    command.arg(cargo::root().join("tests/file-systems/log_directories.py")).args(&options.cases);
    command.arg("--binary").arg(binary).args(["--cuts", &options.cuts.to_string()]);
    command.args(["--seed", &options.seed.unwrap_or_else(seed).to_string()]);
    command.args(options.file_system.iter().flat_map(|kind| ["--file-system", kind]));
    cargo::run_command(&mut command)
}

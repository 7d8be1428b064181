//! `tidemark log`: prints, verifies and salvages the files of a stopped node. `log::offline` reads and
//! changes the files.

mod decode;
mod dump;
mod salvage;
mod selection;
mod stream;
mod target;
mod verify;

use super::admin::report::Output;
use crate::arguments::Arguments;
use crate::exit::Exit;
use clap::{Args, Subcommand};

/// Options of `tidemark log`.
#[derive(Debug, Args)]
pub struct Log {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    output: Output,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Print the batches and records of segments, or an index, a snapshot or the journal.
    ///
    /// Goes on after corrupt bytes, and then exits with 1.
    Dump(dump::Dump),
    /// Verify every checksum, offset and index entry. Changes nothing.
    ///
    /// Exits with 0 if the data is intact or the next start repairs it, 1 if it is corrupt, and 4 if the node
    /// is running or a file cannot be opened.
    Verify(verify::Verify),
    /// Preview the recovery of the intact records of a corrupt log, or recover them with --execute.
    ///
    /// Use it for the last copy of a partition. If another replica is intact, start the node instead: it
    /// fetches the lost records. The original files are kept as *.corrupt.
    Salvage(salvage::Salvage),
}

/// Runs a subcommand.
pub fn run(arguments: &Arguments, options: &Log) -> Result<(), Exit> {
    match &options.command {
        Command::Dump(dump) => dump.run(arguments, options.output),
        Command::Verify(verify) => verify.run(arguments, options.output),
        Command::Salvage(salvage) => salvage.run(arguments, options.output),
    }
}

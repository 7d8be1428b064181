//! Parses the command line. The doc comments of `Options` are the text of `--help`.

use crate::SUITES;
use crate::suite::Suite;
use clap::Parser;
use clap::builder::PossibleValuesParser;

/// Runs the clients' own test suites on Apache Kafka and on Tidemark, and compares the results.
#[derive(Parser)]
#[command(bin_name = "cargo xtask conformance suites", args_override_self = true)]
pub(crate) struct Options {
    /// The suites to run [default: all]
    #[arg(value_name = "SUITE", value_parser = PossibleValuesParser::new(SUITES.iter().map(|suite| suite.name)))]
    names: Vec<String>,
    /// Run the cases whose name contains TEXT once on each broker, without saving results
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    pub(crate) only: Option<String>,
    /// Run the cases whose name contains TEXT on Tidemark, and save the results of only their tests. Can be
    /// repeated
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["only", "discard_saved"])]
    pub(crate) update: Vec<String>,
    /// Number of runs on Apache Kafka
    #[arg(long, value_name = "N", default_value_t = 3)]
    pub(crate) rounds: u32,
    /// Discard the saved Apache Kafka results
    #[arg(long)]
    pub(crate) discard_saved: bool,
    /// The commit of the binary under test, which is saved with the results
    #[arg(long, default_value = "?", hide_default_value = true)]
    pub(crate) commit: String,
}

impl Options {
    /// Parses the process's arguments. For `--help`, prints the help and exits with code 0.
    pub(crate) fn read() -> Result<Options, String> {
        Options::try_parse().map_err(|error| {
            if !error.use_stderr() {
                error.exit();
            }
            error.to_string().trim_end().to_string()
        })
    }

    /// The named suites in the given order, or all of them if none is named.
    pub(crate) fn suites(&self) -> Vec<&'static Suite> {
        if self.names.is_empty() {
            return SUITES.iter().collect();
        }
        self.names.iter().filter_map(|name| SUITES.iter().find(|suite| suite.name == name)).collect()
    }
}

#[cfg(test)]
#[path = "options_test.rs"]
mod tests;

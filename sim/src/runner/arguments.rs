//! The simulator's commands and options. The doc comments are the text of `--help`.

use clap::{Args, Parser};

/// Tidemark's deterministic simulator.
#[derive(Debug, Parser)]
#[command(name = "tidemark-sim", args_override_self = true)]
pub(super) enum Command {
    /// Run many seeds of a scenario, or run one seed or JSON file and print its timeline
    Run(Arguments),
    /// Print the concrete scenario of NAME and --seed as JSON
    Print(Arguments),
    /// Minimize a failing seed or JSON file, and save the result in scenarios/regressions
    Shrink(Arguments),
    /// Run one scenario and write an HTML report of the events that led to its violation
    Report(super::report::Output),
    /// Run one scenario and save all its events as JSON lines, for `diff` or `report`
    Trace(super::report::Output),
    /// Name the first event at which two runs differ
    Diff(super::report::Comparison),
    /// Check a client history of JSON lines, written by any program
    CheckHistory {
        /// The history
        file: String,
    },
    /// Read scenarios from stdin and write results to stdout (used by `run`)
    Worker,
    /// Read one scenario from stdin and write its trace to stdout (used by `run`, `report` and `diff`)
    #[command(hide = true)]
    TraceWorker,
}

const MANY: &str = "Running many seeds";
const SHRINK: &str = "Shrinking";

// `run`, `print` and `shrink` accept the same options, and each ignores those that it does not use.
#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// A scenario in scenarios/, or a concrete scenario FILE.json. `run` also accepts `regressions`, and
    /// `all` for the regressions and every scenario that is not marked heavy
    pub name: String,
    /// Use only this seed
    #[arg(long, value_name = "S")]
    pub seed: Option<u64>,
    /// Print every event of one run as it happens, and not only those that led to the violation
    #[arg(long)]
    pub whole: bool,
    /// Time limit in minutes. For `run`, this is processor time
    #[arg(long, value_name = "M")]
    pub minutes: Option<f64>,
    /// The invariant or checker that must fail. Can be repeated with --until-failure
    #[arg(long = "invariant", value_name = "ID")]
    pub invariants: Vec<String>,
    /// The seeds from A up to but not including B [default: ten seeds, or as many as --minutes allows]
    #[arg(long, value_name = "A..B", value_parser = range, help_heading = MANY)]
    pub seeds: Option<(u64, u64)>,
    /// The first seed, if --seeds is not given
    #[arg(long, value_name = "A", default_value_t = 0, help_heading = MANY)]
    pub from: u64,
    /// Number of worker processes [default: the number of cores]
    #[arg(long, value_name = "N", help_heading = MANY)]
    pub jobs: Option<usize>,
    /// Run each seed twice, and fail if the hashes differ
    #[arg(long, help_heading = MANY)]
    pub twice: bool,
    /// Print the hash of each seed
    #[arg(long, help_heading = MANY)]
    pub hashes: bool,
    /// Record the totals in scenarios/COVERAGE.md
    #[arg(long, help_heading = MANY)]
    pub ledger: bool,
    /// Stop at the first failure
    #[arg(long, help_heading = MANY)]
    pub until_failure: bool,
    /// Directory for the scenarios of failed seeds
    #[arg(long, value_name = "DIR", default_value = "target/simulate", help_heading = MANY)]
    pub keep: String,
    /// Maximum number of candidates to run
    #[arg(long, value_name = "N", help_heading = SHRINK)]
    pub attempts: Option<u32>,
    /// Name of the saved file, without .json
    #[arg(long = "name", value_name = "NAME", help_heading = SHRINK)]
    pub file_name: Option<String>,
    /// Description of the failure, stored in the saved file
    #[arg(long = "story", value_name = "TEXT", allow_hyphen_values = true, help_heading = SHRINK)]
    pub description: Option<String>,
}

fn range(text: &str) -> Result<(u64, u64), &'static str> {
    let bounds = text.split_once("..").and_then(|(from, to)| Some((from.parse().ok()?, to.parse().ok()?)));
    bounds.ok_or("expected a range of numbers, such as 0..100")
}

#[cfg(test)]
#[path = "arguments_test.rs"]
mod tests;

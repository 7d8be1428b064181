//! The simulator's commands and options. The doc comments are the text of `--help`.

use super::app::arguments::{AppArguments, ReplayArguments, ServeArguments};
use clap::{Args, Parser};
use std::num::NonZeroUsize;
use std::path::PathBuf;

/// Tidemark's deterministic simulator.
#[derive(Debug, Parser)]
#[command(
    name = "tidemark-sim",
    version,
    args_override_self = true,
    after_help = "In a checkout:\n\
                  `cargo xtask simulate corpus` rebuilds the corpus that divides a hunt's time.\n\
                  `cargo xtask simulate coverage` lists the code that a hunt does not execute.\n\
                  `cargo xtask simulate effects FILE…` lists what a named scenario reaches with every seed."
)]
pub(super) enum Command {
    /// Run a test of your Kafka application against a simulated cluster with faults
    App(Box<AppArguments>),
    /// Keep a simulated cluster running on loopback ports. It has faults only if you ask for them
    Serve(ServeArguments),
    /// Replay the cluster's side of a run of `app` or `serve` from its input log, and write its report
    Replay(ReplayArguments),
    /// Search the swarm, the cores and the scenarios for a failure, then shrink it and write a report
    Hunt(HuntArguments),
    /// Sum up the results of several hunts, and list their failures and what they never reached
    Merge {
        /// Files that `hunt --results` or `run --results` wrote
        #[arg(required = true)]
        files: Vec<PathBuf>,
        /// Also fail if an API, a kind of client, a fault or a checker never took effect
        #[arg(long)]
        require_effects: bool,
    },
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
    /// Run one cluster behind real ports (used by `app`, `serve` and `replay`)
    #[command(hide = true)]
    AppWorker,
}

const MANY: &str = "Running many seeds";
const SHRINK: &str = "Shrinking";

// `run`, `print` and `shrink` accept the same options, and each ignores those that it does not use.
#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// A scenario in scenarios/ or in FILE.toml, `swarm`, a variation such as `swarm+v17`, or a concrete
    /// scenario FILE.json. `run` also accepts `regressions`, `known`, `core.NAME`, `cores`, and `all` for the
    /// regressions and every scenario that is not marked heavy
    pub name: String,
    /// Use only this seed
    #[arg(long, value_name = "S")]
    pub seed: Option<u64>,
    /// Print every event of one run as it happens, and not only those that led to the violation
    #[arg(long)]
    pub whole: bool,
    /// Time limit in minutes. For `run`, this is processor time
    #[arg(long, value_name = "M", value_parser = positive)]
    pub minutes: Option<f64>,
    /// The invariant or checker that must fail. Can be repeated with --until-failure
    #[arg(long = "invariant", value_name = "ID", value_parser = checker)]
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
    /// With --twice: run the seeds of all other scenarios only once
    #[arg(long, value_name = "NAME,…", value_delimiter = ',', requires = "twice", help_heading = MANY)]
    pub twice_only: Vec<String>,
    /// Print the hash of each seed
    #[arg(long, help_heading = MANY)]
    pub hashes: bool,
    /// Record the totals in scenarios/COVERAGE.md
    #[arg(long, help_heading = MANY)]
    pub ledger: bool,
    /// Write one JSON line per seed to this file, for `merge`
    #[arg(long, value_name = "FILE", help_heading = MANY)]
    pub results: Option<PathBuf>,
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

#[derive(Debug, Args)]
#[group(skip)]
pub(super) struct HuntArguments {
    /// Stop after this many minutes [default: 5]
    #[arg(long, value_name = "M", value_parser = positive, group = "limit")]
    pub minutes: Option<f64>,
    /// Stop after this many hours
    #[arg(long, value_name = "H", value_parser = positive, group = "limit")]
    pub hours: Option<f64>,
    /// Stop when the runs have used this much processor time
    #[arg(long, value_name = "S", value_parser = positive, group = "limit")]
    pub cpu_seconds: Option<f64>,
    /// Number of worker processes [default: the number of cores]
    #[arg(long, value_name = "N")]
    pub jobs: Option<NonZeroUsize>,
    /// Run only share K of N, counted from 0. Shares with the same --from have no seed in common
    #[arg(long, value_name = "K/N", value_parser = shard)]
    pub shard: Option<(u64, u64)>,
    /// The first seed of every scenario [default: 0 with --shard, otherwise taken from the clock]
    #[arg(long, value_name = "SEED")]
    pub from: Option<u64>,
    /// The file for one JSON line per run [default: results.jsonl in the --keep directory]
    #[arg(long, value_name = "FILE")]
    pub results: Option<PathBuf>,
    /// Directory for failed scenarios, their reports, and details.txt with what the hunt never reached
    #[arg(long, value_name = "DIR", default_value = "target/simulate")]
    pub keep: PathBuf,
    /// Give each run a directory in DIR, with its input.json and result.json. Its worker runs there
    #[arg(long, value_name = "DIR")]
    pub save_runs: Option<PathBuf>,
    /// Do not shrink the failure or write a report
    #[arg(long)]
    pub no_shrink: bool,
    /// Continue after a failure, and group the failures by cause. Only the first is shrunk, at the end
    #[arg(long)]
    pub keep_going: bool,
    /// Leave a feature out of the swarm. Can be repeated
    #[arg(long, value_name = "FEATURE")]
    pub without: Vec<String>,
    /// Select a feature in every swarm seed that has its needs and no conflict. Can be repeated
    #[arg(long, value_name = "FEATURE")]
    pub with: Vec<String>,
    /// Run only these named scenarios, and not the swarm or the cores
    #[arg(long, value_name = "NAME,…", value_delimiter = ',', conflicts_with_all = ["with", "without"])]
    pub only: Vec<String>,
}

fn positive(text: &str) -> Result<f64, &'static str> {
    text.parse()
        .ok()
        .filter(|number: &f64| number.is_finite() && *number > 0.0)
        .ok_or("expected a positive number")
}

fn shard(text: &str) -> Result<(u64, u64), &'static str> {
    let parts =
        text.split_once('/').and_then(|(index, count)| Some((index.parse().ok()?, count.parse().ok()?)));
    parts.filter(|(index, count)| index < count).ok_or("expected K/N with K below N, such as 0/8")
}

fn range(text: &str) -> Result<(u64, u64), &'static str> {
    let bounds = text.split_once("..").and_then(|(from, to)| Some((from.parse().ok()?, to.parse().ok()?)));
    bounds
        .filter(|(from, to)| from < to)
        .ok_or("expected a range of numbers that is not empty, such as 0..100")
}

fn checker(name: &str) -> Result<String, &'static str> {
    let is_known = ["panic", super::cores::CHECKER].contains(&name) || sim_harness::counts::is_checker(name);
    is_known
        .then(|| name.to_owned())
        .ok_or("no checker or invariant has this name; see docs/simulator/invariants.md")
}

#[cfg(test)]
#[path = "arguments_test.rs"]
mod tests;

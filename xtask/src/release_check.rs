//! `cargo xtask release-check`: the checks that are too long for CI.
//!
//! Each stage prints and runs other commands of xtask or cargo, so that a failure can be repeated alone.

use crate::cargo::{command_line, run_command};
use crate::ci::{REJECT_ALL, Summary};
use crate::{Outcome, arguments, cargo};
use clap::Parser;
use clap::builder::PossibleValuesParser;

struct Stage {
    name: &'static str,
    /// The arguments of each cargo command, separated by spaces.
    commands: &'static [&'static str],
}

const STAGES: &[Stage] = &[
    Stage { name: "macos", commands: &["check-macos"] },
    Stage { name: "disks", commands: &["xtask ci disks"] },
    Stage { name: "upgrade", commands: &["xtask conformance upgrade"] },
    Stage {
        name: "conformance",
        commands: &[
            "xtask conformance --skip migration",
            "xtask conformance avro",
            "xtask conformance tiered",
        ],
    },
    Stage { name: "migration", commands: &["xtask conformance migration"] },
    Stage { name: "suites", commands: &["xtask conformance suites"] },
    Stage { name: "kafka", commands: &["xtask conformance kafka --fresh"] },
    Stage { name: "examples", commands: &["xtask conformance integrations"] },
    Stage { name: "applications", commands: &["xtask conformance applications"] },
    Stage {
        name: "chaos",
        commands: &[
            "xtask chaos --minutes 10",
            "xtask chaos --minutes 10 --partitions 1000",
            "xtask chaos --minutes 10 --secure",
            "xtask chaos disks --fault all --shards 64 --nodes 1",
            "xtask chaos disks --minutes 20",
            "xtask chaos log-dirs",
        ],
    },
    Stage { name: "soak", commands: &["xtask chaos soak"] },
    Stage { name: "compare", commands: &["xtask chaos compare"] },
    Stage { name: "mutants", commands: &["xtask mutants"] },
    Stage { name: "hunt", commands: &["xtask simulate corpus"] },
    Stage {
        name: "effects",
        commands: &["xtask simulate merge --require-effects target/corpus/results.jsonl"],
    },
    Stage {
        name: "installs",
        commands: &[
            "xtask dist --test",
            "xtask test-install",
            // This also compiles each crate alone, with only the features that it asks for. Earlier stages
            // rewrite their tables of results.
            "package --locked --workspace --allow-dirty",
        ],
    },
];

/// Runs the checks that are too long for CI. All stages together take hours, and need root, helm, etcd
/// and Kubernetes' servers in addition to what .ci/run installs. A failed stage does not stop the later ones.
#[derive(Parser)]
#[command(bin_name = "cargo xtask release-check")]
struct Options {
    /// The stages to run [default: all]
    #[arg(value_name = "STAGE", value_parser = stage_names())]
    stages: Vec<String>,
    /// Run this stage and all later ones
    #[arg(long, value_name = "STAGE", value_parser = stage_names(), conflicts_with = "stages")]
    from: Option<String>,
    /// Print the commands of the stages, and run none
    #[arg(long)]
    list: bool,
}

fn stage_names() -> PossibleValuesParser {
    PossibleValuesParser::new(STAGES.iter().map(|stage| stage.name))
}

impl Options {
    fn selected(&self) -> impl Iterator<Item = &'static Stage> {
        let stages =
            STAGES.iter().skip_while(|stage| self.from.as_ref().is_some_and(|from| from != stage.name));
        stages.filter(|stage| self.stages.is_empty() || self.stages.iter().any(|name| name == stage.name))
    }
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let options: Options = arguments::parse(args)?;
    if options.list {
        for Stage { name, commands } in options.selected() {
            commands.iter().for_each(|line| println!("{name:<12} cargo {line}"));
        }
        return Ok(());
    }
    let mut summary = Summary::start();
    for Stage { name, commands } in options.selected() {
        summary.run(name, || run_all(commands));
    }
    summary.print()
}

/// Runs every command, also after a failure.
fn run_all(commands: &[&str]) -> Outcome {
    let mut outcome = Ok(());
    for line in commands {
        let mut command = cargo::command(&Vec::from_iter(line.split(' ')));
        println!("$ {}", command_line(&command));
        // With these variables, a missing tool or feature of the kernel is a failure and not a skip.
        outcome = outcome.and(run_command(command.env("CI", "true").env(REJECT_ALL, "1")));
    }
    outcome
}

#[cfg(test)]
#[path = "release_check_test.rs"]
mod tests;

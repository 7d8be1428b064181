//! The project's development commands, run through the cargo alias `cargo xtask`.
//!
//! There is a plain dispatch table and one module per command. To build quickly, this crate depends on no
//! broker crate and no C code. Commands that need the broker run it through cargo.

// A build tool needs real files, processes and the wall clock.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod arguments;
mod bench;
mod bucket_servers;
mod cargo;
mod chaos;
mod check;
mod ci;
mod conformance;
mod console;
mod coverage;
mod differential;
mod dist;
mod docs;
mod file_lock;
mod git;
mod last_passed;
mod licences;
mod lint;
mod mutants;
mod npm;
mod python;
mod release_check;
mod released;
mod report;
mod shrink;
mod simulate;
mod tidy;
mod workspace;

use std::process::ExitCode;

/// The result of a command. An error is printed on stderr, and the exit code is 1.
pub(crate) type Outcome = Result<(), String>;

/// One command of `cargo xtask`.
struct Command {
    name: &'static str,
    help: &'static str,
    /// Receives the arguments after the command name.
    run: fn(&[String]) -> Outcome,
}

const COMMANDS: &[Command] = &[
    Command { name: "check", help: "runs the quick checks for the crates that changed", run: check::run },
    Command { name: "docs", help: "rewrites the generated pages in docs/", run: docs::run },
    Command { name: "ci", help: "runs the checks of every commit; --all adds more", run: ci::run },
    Command {
        name: "release-check",
        help: "runs the checks that are too long for CI; STAGE… selects stages",
        run: release_check::run,
    },
    Command {
        name: "tidy",
        help: "checks the source rules: crate layers, headers, file sizes, banned calls",
        run: tidy::run,
    },
    Command { name: "dist", help: "writes a tarball, a .deb and a wheel to target/dist", run: dist::run },
    Command {
        name: "licences",
        help: "checks the licences of the libraries in the programs",
        run: licences::run,
    },
    Command {
        name: "test-install",
        help: "installs the last commit with `cargo install --git`, and tests it",
        run: dist::git_install::run,
    },
    Command { name: "simulate", help: "runs scenarios in the deterministic simulator", run: simulate::run },
    Command { name: "shrink", help: "minimises a failing scenario and saves it", run: shrink::run },
    Command {
        name: "mutants",
        help: "injects known bugs and measures how soon the simulator finds each",
        run: mutants::run,
    },
    Command {
        name: "chaos",
        help: "runs real processes and stock clients under seeded faults",
        run: chaos::run,
    },
    Command {
        name: "conformance",
        help: "runs the same checks with stock clients in many languages",
        run: conformance::run,
    },
    Command {
        name: "differential",
        help: "sends the same requests to Apache Kafka and to Tidemark and compares the responses",
        run: differential::run,
    },
    Command {
        name: "bench",
        help: "measures the throughput and latency of the release binary",
        run: bench::run,
    },
];

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let (name, rest) = match args.split_first() {
        Some((name, rest)) if name != "help" && name != "--help" && name != "-h" => (name.as_str(), rest),
        _ => {
            print!("{}", usage());
            return ExitCode::SUCCESS;
        }
    };
    let Some(command) = COMMANDS.iter().find(|command| command.name == name) else {
        eprintln!("xtask: unknown command {name:?}\n\n{}", usage());
        return ExitCode::from(2);
    };
    match (command.run)(rest) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("xtask {name}: {why}");
            ExitCode::FAILURE
        }
    }
}

fn usage() -> String {
    let mut text = String::from("usage: cargo xtask COMMAND [ARGUMENT…]\n\n");
    for Command { name, help, .. } in COMMANDS {
        text.push_str(&format!("  {name:<13} {help}\n"));
    }
    text
}

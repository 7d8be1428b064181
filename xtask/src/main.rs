//! The project's development commands, run through the cargo alias `cargo xtask`.
//!
//! There is a plain dispatch table and one module per command. To build in seconds, this crate depends on no
//! broker crate and no C code. Commands that need the broker run it through cargo.

// A build tool needs real files, processes and the wall clock.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod bench;
mod cargo;
mod chaos;
mod ci;
mod conformance;
mod differential;
mod mutants;
mod python;
mod shrink;
mod simulate;
mod tidy;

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
    Command { name: "ci", help: "every check, the quick ones first; STAGE… runs only those", run: ci::run },
    Command { name: "tidy", help: "the house rules: layers, headers, sizes, banned calls", run: tidy::run },
    Command {
        name: "simulate",
        help: "the deterministic simulator: scenarios and seeds",
        run: simulate::run,
    },
    Command { name: "shrink", help: "makes a failing scenario small and keeps it", run: shrink::run },
    Command {
        name: "mutants",
        help: "plants known bugs and counts seeds to their discovery",
        run: mutants::run,
    },
    Command {
        name: "chaos",
        help: "real processes, stock clients, faults drawn from a seed",
        run: chaos::run,
    },
    Command {
        name: "conformance",
        help: "stock clients in many languages, held to the same claims",
        run: conformance::run,
    },
    Command {
        name: "differential",
        help: "sends the same requests to Apache Kafka and to Tidemark and compares the responses",
        run: differential::run,
    },
    Command { name: "bench", help: "throughput and latency of the release binary", run: bench::run },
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
        eprintln!("xtask: there is no command {name:?}\n\n{}", usage());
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
        text.push_str(&format!("  {name:<12} {help}\n"));
    }
    text
}

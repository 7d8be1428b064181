//! `cargo xtask shrink`: builds the simulator and uses it to minimise a failing scenario.
//!
//! `sim/runner/src/runner/shrink.rs` describes the algorithm. The result is a concrete scenario in
//! `scenarios/regressions`, which may be committed only with a mutant of the same name.

use crate::{Outcome, simulate};
use std::process::Command;

const USAGE: &str = "usage: cargo xtask shrink SCENARIO --seed S | --file SCENARIO.json
       [--invariant ID] [--attempts N] [--minutes M] [--name NAME] [--story TEXT]";

pub(crate) fn run(args: &[String]) -> Outcome {
    let args = arguments(args)?;
    let binary = simulate::build(simulate::OPTIMIZED)?;
    let status = Command::new(&binary)
        .arg("shrink")
        .args(&args)
        .status()
        .map_err(|error| format!("{}: {error}", binary.display()))?;
    if status.success() { Ok(()) } else { Err(format!("the simulator exited with {status}")) }
}

/// Converts the arguments for the simulator, which takes a scenario name or a file name.
fn arguments(args: &[String]) -> Result<Vec<String>, String> {
    let mut args = args.to_vec();
    if let Some(at) = args.iter().position(|arg| arg == "--file") {
        args.remove(at);
        if at >= args.len() {
            return Err(USAGE.to_string());
        }
    }
    let by_name = args.iter().any(|arg| arg == "--seed");
    let by_file = args.iter().any(|arg| arg.ends_with(".json"));
    if by_name == by_file { Err(USAGE.to_string()) } else { Ok(args) }
}

#[cfg(test)]
#[path = "shrink_test.rs"]
mod tests;

//! Runs scenarios outside of any simulation: one seed, or many in child processes.

use crate::scenario::Scenario;
use std::process::ExitCode;

/// The entry point of the binary.
pub fn main() -> ExitCode {
    sim_runner::main(crate::system::run_broker, |scenario| Scenario::from(scenario.clone()).to_json())
}

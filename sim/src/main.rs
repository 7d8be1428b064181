//! The simulator's binary: `sim_runner` with the production broker.

// The simulator itself runs outside the simulation, so it uses real threads, files and time.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use sim_harness::memory::Counting;
use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

/// The exit code that a shell reports for SIGPIPE.
const CLOSED_OUTPUT: i32 = 141;

fn main() -> ExitCode {
    abort_on_panic();
    sim_runner::main(tidemark_sim::system::run_broker)
}

/// Aborts the process when a broker panics, as in production. The parent process knows which scenario this
/// worker was running. A closed stdout is no bug, and ends the process as SIGPIPE would.
fn abort_on_panic() {
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        let message = panic.payload_as_str().unwrap_or_default();
        if message.starts_with("failed printing to stdout: Broken pipe") {
            std::process::exit(CLOSED_OUTPUT);
        }
        report(panic);
        std::process::abort();
    }));
}

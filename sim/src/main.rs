//! The simulator's binary: see `runner`.

// The simulator itself runs outside the simulation, so it uses real threads, files and time.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use std::process::ExitCode;
use tidemark_sim::memory::Counting;
use tidemark_sim::runner;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

fn main() -> ExitCode {
    abort_on_panic();
    runner::main()
}

/// Aborts the process when a broker panics, as in production. The parent process knows which scenario this
/// worker was running.
fn abort_on_panic() {
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        report(panic);
        std::process::abort();
    }));
}

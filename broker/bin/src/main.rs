//! The `tidemark` binary. Only this file depends on the commit, so a new commit recompiles nothing else.

use std::process::ExitCode;

/// With thousands of partitions, glibc's allocator takes an eighth of a busy broker's time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    cli::main(node::run, env!("TIDEMARK_VERSION"))
}

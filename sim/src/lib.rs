//! The deterministic simulator: a `Runtime` on madsim with simulated disks, network and clocks, plus the
//! harness, checkers and reports.

// The simulator itself runs outside the simulation, so it uses real threads, files and time.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

#[cfg(not(madsim))]
compile_error!(
    "the simulator needs `--cfg madsim`: .cargo/config.toml sets it, and an environment RUSTFLAGS (even an empty \
     one) replaces that. Unset RUSTFLAGS, or build through `cargo xtask`, which appends the flag."
);

pub mod checkers;
pub mod clock;
mod deprecated;
pub mod disk;
pub mod harness;
pub mod history;
pub mod memory;
pub mod net;
mod oracle;
mod ports;
pub mod random;
mod recorder;
mod report;
pub mod runner;
pub mod runtime;
pub mod scenario;
pub mod shrink;
pub mod system;
pub mod timeline;
pub mod trace;
pub mod workload;

#[doc(hidden)]
pub use deprecated::*;

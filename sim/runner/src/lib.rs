//! The simulator's commands: runs in worker processes, hunts, shrinking and reports.
//!
//! Programs use this crate through `tidemark-sim`.

// The simulator itself runs outside the simulation, so it uses real threads, files and time.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod report;
mod runner;

pub use runner::{SeedResult, main, printable, read_scenario, render_report, run_extended};

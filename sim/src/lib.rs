//! The deterministic simulator: a `Runtime` on madsim with simulated disks, network and clocks, plus the
//! harness, checkers and reports.
//!
//! This crate connects the broker to the simulator, and is the facade of the crates in the folders beside
//! `src`. None of those depends on the server, so a change there rebuilds only this crate.

// `Simulation` writes its reports outside the simulation, and gives the user's state a mutex.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod deprecated;
pub mod runner;
pub mod simulation;
pub mod system;

#[doc(hidden)]
#[deprecated = "renamed to `timeline`"]
pub use deprecated::timeline as story;
pub use deprecated::{checkers, disk, harness, net, runtime, scenario, shrink, timeline, trace, workload};
#[doc(inline)]
pub use sim_checkers::history;
#[doc(inline)]
pub use sim_harness::memory;
#[doc(inline)]
pub use sim_runtime::{clock, random};
pub use simulation::Simulation;

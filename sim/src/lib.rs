//! The deterministic simulator: a `Runtime` on madsim with simulated disks, network and clocks, plus the
//! harness, checkers and reports.
//!
//! This crate connects the broker to the simulator, and re-exports the crates in the folders beside `src`.
//! None of those depends on the server, so a change there rebuilds only this crate.

mod deprecated;
pub mod runner;
pub mod system;

#[doc(hidden)]
pub use deprecated::*;
#[doc(inline)]
pub use sim_checkers::{checkers, history};
#[doc(inline)]
pub use sim_harness::{harness, memory, timeline, workload};
#[doc(inline)]
pub use sim_runtime::{clock, disk, net, random, runtime, trace};
#[doc(inline)]
pub use sim_scenario::{scenario, shrink};

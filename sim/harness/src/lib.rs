//! Runs one scenario in the simulator: the workload, the faults and the final checks. The caller passes the
//! broker as a function, so a change in the server does not rebuild this crate.
//!
//! Programs use this crate through `tidemark-sim`.

// The simulator itself runs outside the simulation, so it uses real threads, files and time.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod counts;
pub mod harness;
pub mod memory;
mod recorder;
pub mod timeline;
mod wire;
pub mod workload;

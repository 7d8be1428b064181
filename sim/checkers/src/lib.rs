//! The simulator's data and rules: scenarios and their shrinking, histories, and the invariant checkers.
//!
//! Programs use this crate through `tidemark-sim`.

// The simulator itself runs outside the simulation, so it uses real threads, files and time.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod checkers;
mod deprecated;
pub mod history;
pub mod oracle;
pub mod ports;
pub mod scenario;
pub mod shrink;

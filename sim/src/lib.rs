//! The deterministic simulator: [`Simulation`] runs your clients against simulated brokers.
//!
//! This crate connects the broker to the crates in the folders beside `src`. None of those depends on the
//! server, so a change there rebuilds only this crate.

// `Simulation` writes its reports outside the simulation, and gives the user's state a mutex.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod simulation;
pub mod system;

pub use simulation::Simulation;

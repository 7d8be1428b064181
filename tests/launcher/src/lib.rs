//! Runs nodes of Tidemark and of Apache Kafka as child processes, for the tests and the benchmarks.
//!
//! A caller takes ports from [`free_port`], builds the node's [`settings`], formats its directory with
//! [`storage`], and starts it as a [`Process`]. The caller supplies the command, so the node may run in a JVM
//! or in another network namespace.

// The launcher uses real processes, files, sockets and the wall clock.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod error;
pub mod hardware;
mod kafka;
mod ports;
mod probe;
mod process;
pub mod settings;
pub mod storage;

pub use error::Error;
pub use kafka::Kafka;
pub use ports::free_port;
pub use probe::{listens, serves};
pub use process::{Process, read_log};
pub use rustix::process::Signal;

//! Runs nodes of Tidemark and of Apache Kafka as child processes, for the tests and the benchmarks.
//!
//! A caller takes ports from [`free_port`], builds the [`settings`] of a [`Node`], and formats and starts it.
//! A program that is not one node, such as `tidemark local`, runs as a [`Process`].

// The launcher uses real processes, files, sockets and the wall clock.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod error;
pub mod hardware;
mod kafka;
mod node;
mod ports;
mod probe;
mod process;
pub mod settings;

pub use error::Error;
pub use kafka::Kafka;
pub use node::{CLUSTER_ID, Node, Program, bootstrap, words};
pub use ports::free_port;
pub use probe::listens;
pub use process::{Process, read_log};
pub use rustix::process::Signal;

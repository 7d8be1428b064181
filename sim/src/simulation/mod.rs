//! Runs your own clients and checks against a simulated cluster, under seeded faults.
//!
//! A run is deterministic if your code takes its time, tasks, sockets and random values from
//! [`Process::runtime`], and shares data only through [`Process::state`]. `examples/own_client.rs` is a whole
//! program.

mod error;
mod process;
mod search;

pub use ::client;
pub use ::runtime::Runtime;
pub use error::{Error, Failure};
pub use process::{Outcome, Process};
pub use sim_checkers::checkers::Violation;
pub use sim_runtime::runtime::SimRuntime;

use process::Main;
use std::ops::Range;
use std::path::PathBuf;

/// A test of your clients. Each run has a new `S`, which its clients and checks share.
#[must_use]
pub struct Simulation<S> {
    name: String,
    scenario: String,
    topics: Vec<(String, i32)>,
    clients: Vec<(String, Main<S>)>,
    checks: Vec<(String, Main<S>)>,
    seeds: Range<u64>,
    shrink_attempts: u32,
    output_dir: PathBuf,
}

impl<S: Default + Send + 'static> Simulation<S> {
    /// Three brokers with kills, power losses, pauses and network faults. `name` starts the names of the
    /// files of a failure.
    pub fn new(name: &str) -> Simulation<S> {
        Simulation {
            name: name.to_owned(),
            scenario: include_str!("default.toml").to_owned(),
            topics: Vec::new(),
            clients: Vec::new(),
            checks: Vec::new(),
            seeds: 0..20,
            shrink_attempts: 100,
            output_dir: "target/simulate".into(),
        }
    }

    /// Takes the cluster, the faults and any built-in clients from the text of a scenario file.
    pub fn scenario(self, toml: &str) -> Simulation<S> {
        Simulation { scenario: toml.to_owned(), ..self }
    }

    /// Creates a durable topic with up to three replicas. Your clients may write only to such topics.
    pub fn topic(mut self, name: &str, partitions: i32) -> Simulation<S> {
        self.topics.push((name.to_owned(), partitions));
        self
    }

    /// Adds a client, which starts with the faults on a machine of its own. The run fails if it returns an
    /// error, panics, or has not returned five simulated minutes after the faults.
    pub fn client<F>(
        mut self,
        name: &str,
        main: impl Fn(Process<S>) -> F + Send + Sync + 'static,
    ) -> Simulation<S>
    where
        F: Future<Output = Outcome> + Send + 'static,
    {
        self.clients.push((name.to_owned(), process::boxed(main)));
        self
    }

    /// Adds a check. The checks run in order, once the clients have returned and the cluster has recovered
    /// from a final power loss. A check fails like a client.
    pub fn check<F>(
        mut self,
        name: &str,
        main: impl Fn(Process<S>) -> F + Send + Sync + 'static,
    ) -> Simulation<S>
    where
        F: Future<Output = Outcome> + Send + 'static,
    {
        self.checks.push((name.to_owned(), process::boxed(main)));
        self
    }

    /// The seeds to run; by default `0..20`.
    pub fn seeds(self, seeds: Range<u64>) -> Simulation<S> {
        Simulation { seeds, ..self }
    }

    /// The most runs that shrinking may use; by default 100.
    pub fn shrink_attempts(self, shrink_attempts: u32) -> Simulation<S> {
        Simulation { shrink_attempts, ..self }
    }

    /// The directory for a failure's scenario and report; by default `target/simulate`.
    pub fn output_dir(self, dir: impl Into<PathBuf>) -> Simulation<S> {
        Simulation { output_dir: dir.into(), ..self }
    }
}

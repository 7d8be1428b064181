//! Runs the transactional read-process-write workloads: one process for each client library, on its own input
//! and output topic. `tests/chaos/clients/transactions.py` describes what a process does.

use crate::arguments::Arguments;
use crate::clients::{Client, Library, Programs};
use crate::cluster::{Cluster, NewTopic};
use crate::interrupt::Interrupt;
use crate::tools::path_error;
use crate::transaction_checker;
use std::path::Path;
use std::time::Duration;

/// The transactional workloads of a run.
pub struct Workloads {
    libraries: Vec<Library>,
    /// The partitions of each topic: one per node.
    partitions: u32,
    clients: Vec<Client>,
    /// Whether every client has finished its final read.
    finished: bool,
}

impl Workloads {
    /// Selects the libraries that have a transactional workload.
    pub fn new(arguments: &Arguments) -> Workloads {
        let runs = |library: &Library| arguments.transactions == "yes" && *library != Library::FranzGo;
        let libraries = arguments.clients.iter().copied().filter(runs).collect();
        Workloads { libraries, partitions: arguments.nodes.into(), clients: Vec::new(), finished: false }
    }

    /// The number of partitions of all topics together.
    pub fn partitions(&self) -> usize {
        self.libraries.iter().flat_map(topics).count() * self.partitions as usize
    }

    /// Creates the topics. They are not in the history for the simulator's checkers.
    pub fn create_topics(
        &self,
        cluster: &Cluster,
        timeout: Duration,
        interrupt: &Interrupt,
    ) -> Result<(), String> {
        let mut topics = self.libraries.iter().flat_map(topics);
        topics.try_for_each(|name| {
            let topic = NewTopic { name: &name, partitions: self.partitions, durable: true };
            cluster.create_unrecorded(topic, timeout, interrupt)
        })
    }

    /// Starts the clients.
    pub fn start(&mut self, programs: &Programs, cluster: &Cluster, files: &Path) -> Result<(), String> {
        for library in &self.libraries {
            self.clients.push(programs.start_transactions(
                cluster,
                *library,
                &topics(library),
                self.partitions,
                files,
            )?);
        }
        Ok(())
    }

    /// The running clients.
    pub fn clients(&mut self) -> impl Iterator<Item = &mut Client> {
        self.clients.iter_mut()
    }

    /// Lets the clients process the remaining input and read both topics. Call it once the faults are healed.
    pub fn finish(&mut self, interrupt: &Interrupt) -> Result<(), String> {
        if !self.clients.is_empty() {
            println!("finishing the transactions");
        }
        self.clients.iter_mut().for_each(Client::request_stop);
        self.clients.iter_mut().try_for_each(|client| client.finish_transactions(interrupt))?;
        self.finished = true;
        Ok(())
    }

    /// Ends the clients and checks their histories. Returns a summary or the violations for each.
    pub fn check(&mut self) -> Vec<Result<String, String>> {
        let finished = self.finished;
        let check = |client: Client| {
            let (name, path) = (client.name.clone(), client.history.clone());
            drop(client);
            let history = std::fs::read_to_string(&path).map_err(|why| path_error(&path, why))?;
            let named = |text| format!("{name}: {text}");
            transaction_checker::check(&history, finished).map(named).map_err(named)
        };
        self.clients.drain(..).map(check).collect()
    }
}

/// The input and the output topic of a library's workload.
fn topics(library: &Library) -> [String; 2] {
    ["input", "output"].map(|role| format!("{role}-{library}"))
}

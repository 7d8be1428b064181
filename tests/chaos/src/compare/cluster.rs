//! Three brokers of Tidemark or of Apache Kafka on loopback. Both get the same `server.properties`.

use crate::tools::path_error;
use launcher::{Kafka, Process, Signal, free_port, listens, serves, settings, storage};
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// A `node.id`.
pub type NodeId = usize;

/// Timeout for a node to start or to shut down. On a busy machine, Kafka needs over a minute to start.
const START_STOP_TIMEOUT: Duration = Duration::from_secs(180);

/// The settings that differ from the brokers' defaults.
const SETTINGS: [&str; 2] = [
    // A client would otherwise create a deleted topic with other replicas.
    "auto.create.topics.enable=false",
    // Only a fault may move a leader.
    "auto.leader.rebalance.enable=false",
];

/// The broker under test.
#[derive(Clone, Copy)]
pub enum Software<'a> {
    /// This Tidemark binary.
    Tidemark(&'a Path),
    /// Apache Kafka.
    Kafka(&'a Kafka),
}

impl Software<'_> {
    fn format(self, config: &Path) -> Result<(), String> {
        match self {
            Software::Tidemark(binary) => Ok(storage::format(&mut Command::new(binary), config, &[])?),
            Software::Kafka(kafka) => Ok(kafka.format(config)?),
        }
    }

    fn server(self, config: &Path) -> Command {
        match self {
            Software::Tidemark(binary) => {
                let mut command = Command::new(binary);
                command.arg("--config").arg(config);
                command
            }
            Software::Kafka(kafka) => {
                let words = kafka.server(config);
                let mut command = Command::new(&words[0]);
                // The optimizing compilers of three new JVMs would take the CPU from Kafka's requests.
                command.arg("-XX:TieredStopAtLevel=1").args(&words[1..]);
                command
            }
        }
    }
}

impl fmt::Display for Software<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Software::Tidemark(_) => "Tidemark",
            Software::Kafka(_) => "Kafka",
        })
    }
}

/// Where the controllers run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// Each of the three brokers is also a controller.
    Combined,
    /// A fourth process is the only controller, so the quorum can fail while all brokers run.
    SeparateController,
}

struct Node {
    /// None while the node is down.
    process: Option<Process>,
    /// The client port of a broker, or the controller port of a node that is only a controller.
    port: u16,
    is_broker: bool,
    config: PathBuf,
}

/// A running cluster. Dropping it kills the nodes.
pub struct Cluster<'a> {
    /// Where its controllers run.
    pub layout: Layout,
    software: Software<'a>,
    nodes: BTreeMap<NodeId, Node>,
}

impl<'a> Cluster<'a> {
    /// Formats the nodes in `files`, starts them, and waits until they serve requests.
    pub fn start(software: Software<'a>, layout: Layout, files: &Path) -> Result<Cluster<'a>, String> {
        std::fs::create_dir_all(files).map_err(|why| path_error(files, why))?;
        let (voters, brokers) = match layout {
            Layout::Combined => (3, 1..=3),
            Layout::SeparateController => (1, 2..=4),
        };
        let controllers: Vec<u16> = (0..voters).map(|_| free_port()).collect();
        let mut cluster = Cluster { layout, software, nodes: BTreeMap::new() };
        for id in 1..=*brokers.end() {
            let is_broker = brokers.contains(&id);
            let port = if is_broker { free_port() } else { controllers[id - 1] };
            let mut all = match is_broker {
                true => settings::loopback_member(id, port, &controllers),
                false => controller_settings(id, port, &controllers),
            };
            all.push(format!("log.dirs={}", files.join(format!("node-{id}")).display()));
            all.extend(SETTINGS.map(str::to_string));
            let config = files.join(format!("node-{id}.properties"));
            settings::write(&config, &all)?;
            software.format(&config)?;
            cluster.nodes.insert(id, Node { process: None, port, is_broker, config });
        }
        (1..=*brokers.end()).try_for_each(|id| cluster.spawn(id))?;
        (1..=*brokers.end()).try_for_each(|id| cluster.wait_until_serving(id))?;
        Ok(cluster)
    }

    /// The IDs of the three brokers.
    pub fn brokers(&self) -> Vec<NodeId> {
        self.nodes.iter().filter(|(_, node)| node.is_broker).map(|(id, _)| *id).collect()
    }

    /// The addresses of these brokers, in this order.
    pub fn addresses(&self, brokers: &[NodeId]) -> String {
        Vec::from_iter(brokers.iter().map(|id| format!("127.0.0.1:{}", self.nodes[id].port))).join(",")
    }

    /// Returns an error if a node has exited unexpectedly.
    pub fn check(&mut self) -> Result<(), String> {
        Ok(self.nodes.values_mut().filter_map(|node| node.process.as_mut()).try_for_each(Process::check)?)
    }

    /// Sends a signal that does not end the node.
    pub fn signal(&mut self, id: NodeId, signal: Signal) -> Result<(), String> {
        let process = self.node(id).process.as_mut().expect("the node is running");
        process.check()?;
        Ok(process.signal(signal)?)
    }

    /// Sends SIGKILL and waits for the exit.
    pub fn kill(&mut self, id: NodeId) -> Result<(), String> {
        Ok(self.node(id).process.take().expect("the node is running").kill()?)
    }

    /// Sends SIGTERM and waits for the exit.
    pub fn stop(&mut self, id: NodeId) -> Result<(), String> {
        self.node(id).process.take().expect("the node is running").terminate(START_STOP_TIMEOUT)?;
        Ok(())
    }

    /// Starts a node that is down, and waits until it serves requests.
    pub fn restart(&mut self, id: NodeId) -> Result<(), String> {
        self.spawn(id)?;
        self.wait_until_serving(id)
    }

    fn spawn(&mut self, id: NodeId) -> Result<(), String> {
        let (software, node) = (self.software, self.node(id));
        let (name, log) = (format!("node {id}"), node.config.with_extension("log"));
        node.process = Some(Process::spawn(&name, &mut software.server(&node.config), &log)?);
        Ok(())
    }

    fn wait_until_serving(&mut self, id: NodeId) -> Result<(), String> {
        let Node { process, port, is_broker, .. } = self.node(id);
        let is_ready = || if *is_broker { serves(*port) } else { listens(*port) };
        Ok(process.as_mut().expect("the node is running").wait_until_ready(START_STOP_TIMEOUT, is_ready)?)
    }

    fn node(&mut self, id: NodeId) -> &mut Node {
        self.nodes.get_mut(&id).expect("a node of this cluster")
    }
}

/// The settings of a node that is only a controller.
fn controller_settings(id: NodeId, port: u16, controllers: &[u16]) -> Vec<String> {
    let mut all = settings::member(id, &settings::loopback_voters(controllers));
    all.extend(["process.roles=controller".to_string(), format!("listeners=CONTROLLER://127.0.0.1:{port}")]);
    all
}

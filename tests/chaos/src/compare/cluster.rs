//! Three brokers of Tidemark or of Apache Kafka on loopback. Both get the same `server.properties`.

use crate::tools::path_error;
use launcher::{Node, Program, Signal, bootstrap, free_port, settings};
use std::ops::RangeInclusive;
use std::path::Path;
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

/// Where the controllers run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// Each of the three brokers is also a controller.
    Combined,
    /// A fourth process is the only controller, so the quorum can fail while all brokers run.
    SeparateController,
}

impl Layout {
    fn brokers(self) -> RangeInclusive<NodeId> {
        if self == Layout::Combined { 1..=3 } else { 2..=4 }
    }
}

/// A running cluster. Dropping it kills the nodes.
pub struct Cluster {
    /// Where its controllers run.
    pub layout: Layout,
    /// In the order of their IDs, from 1.
    nodes: Vec<Node>,
}

impl Cluster {
    /// Formats the nodes in `files`, starts them, and waits until they serve requests.
    pub fn start(program: &Program, layout: Layout, files: &Path) -> Result<Cluster, String> {
        std::fs::create_dir_all(files).map_err(|why| path_error(files, why))?;
        let voters = if layout == Layout::Combined { 3 } else { 1 };
        let controllers: Vec<u16> = (0..voters).map(|_| free_port()).collect();
        let mut cluster = Cluster { layout, nodes: Vec::new() };
        for id in 1..=*layout.brokers().end() {
            let is_broker = layout.brokers().contains(&id);
            let port = if is_broker { free_port() } else { controllers[id - 1] };
            let mut all = match is_broker {
                true => settings::loopback_member(id, port, &controllers),
                false => {
                    [settings::only_controller(id, port), settings::KAFKA_DEFAULTS.map(String::from).into()]
                        .concat()
                }
            };
            all.extend(SETTINGS.map(str::to_string));
            let mut node = Node::new(program.clone(), files.join(format!("node-{id}")), port, all);
            node.timeout = START_STOP_TIMEOUT;
            node.format(&[])?;
            cluster.nodes.push(node);
        }
        cluster.nodes.iter_mut().try_for_each(Node::start)?;
        (1..=cluster.nodes.len()).try_for_each(|id| cluster.wait_until_ready(id))?;
        Ok(cluster)
    }

    /// The IDs of the three brokers.
    pub fn brokers(&self) -> Vec<NodeId> {
        self.layout.brokers().collect()
    }

    /// The addresses of these brokers, in this order.
    pub fn addresses(&self, brokers: &[NodeId]) -> String {
        bootstrap(brokers.iter().map(|id| &self.nodes[id - 1]))
    }

    /// Returns an error if a node has exited unexpectedly.
    pub fn check(&mut self) -> Result<(), String> {
        Ok(self.nodes.iter_mut().try_for_each(Node::check)?)
    }

    /// Sends a signal that does not end the node.
    pub fn signal(&mut self, id: NodeId, signal: Signal) -> Result<(), String> {
        self.node(id).check()?;
        Ok(self.node(id).signal(signal)?)
    }

    /// Starts a node that is down, and waits until it serves requests.
    pub fn restart(&mut self, id: NodeId) -> Result<(), String> {
        self.node(id).start()?;
        self.wait_until_ready(id)
    }

    /// The node with this ID.
    pub fn node(&mut self, id: NodeId) -> &mut Node {
        &mut self.nodes[id - 1]
    }

    fn wait_until_ready(&mut self, id: NodeId) -> Result<(), String> {
        let is_broker = self.layout.brokers().contains(&id);
        Ok(if is_broker { self.node(id).wait_until_serving() } else { self.node(id).wait_until_listening() }?)
    }
}

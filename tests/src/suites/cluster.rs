//! The cluster under test: Apache Kafka or Tidemark, with the same node count and settings.

use std::fmt;
use tidemark_tests::{Broker, Peers, root};

/// The broker implementation under test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Implementation {
    Kafka,
    Tidemark,
}

impl fmt::Display for Implementation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Implementation::Kafka => "Apache Kafka",
            Implementation::Tidemark => "Tidemark",
        })
    }
}

/// A running cluster. Dropping it kills the nodes and removes their directories.
pub(crate) enum Cluster {
    Kafka(Peers),
    Tidemark(Vec<Broker>),
}

/// Settings for a single Tidemark node, matching those that [`Peers`] gives a single Kafka node.
const SINGLE_NODE_SETTINGS: [&str; 2] = ["node.id=0", "advertised.listeners=PLAINTEXT://127.0.0.1:{port}"];

impl Cluster {
    /// Starts the cluster. `{id}` in a setting is replaced by the node ID.
    pub(crate) fn start(side: Implementation, nodes: usize, settings: &[&str]) -> Result<Cluster, String> {
        let started = match (side, nodes) {
            (Implementation::Kafka, _) => Peers::start(nodes, settings).map(Cluster::Kafka),
            (Implementation::Tidemark, 1) => {
                let settings: Vec<&str> = SINGLE_NODE_SETTINGS.iter().chain(settings).copied().collect();
                Some(Cluster::Tidemark(vec![Broker::start(&settings)]))
            }
            (Implementation::Tidemark, _) => Broker::start_cluster(nodes, settings).map(Cluster::Tidemark),
        };
        started.ok_or_else(|| format!("cannot start {side}"))
    }

    /// `bootstrap.servers`.
    pub(crate) fn bootstrap(&self) -> String {
        let addresses = match self {
            Cluster::Kafka(peers) => peers.addresses(),
            Cluster::Tidemark(brokers) => brokers.iter().map(Broker::address).collect(),
        };
        addresses.join(",")
    }

    /// `bootstrap.servers` for SASL clients. Tidemark has no SASL, so it returns its plaintext listeners.
    pub(crate) fn secured(&self) -> String {
        match self {
            Cluster::Kafka(peers) => peers.secured_addresses().join(","),
            Cluster::Tidemark(_) => self.bootstrap(),
        }
    }
}

/// The version of Apache Kafka and its tools.
pub(crate) fn kafka_version() -> String {
    let pom = std::fs::read_to_string(root().join("tests/kafka-tools/pom.xml")).expect("reading pom.xml");
    // The first version is the project's own.
    let last = pom.rsplit("<version>").next().and_then(|rest| rest.split('<').next());
    last.expect("the dependencies have versions").to_string()
}

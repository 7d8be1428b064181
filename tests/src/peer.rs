//! Runs one Apache Kafka node from its jars, as the reference for Tidemark's responses.

use crate::broker::{Broker, directory};
use crate::tools::kafka_tools;
use launcher::{CLUSTER_ID, Node, Program, free_port, settings, words};
use tempfile::TempDir;

/// One combined broker and controller node of Apache Kafka. Dropping it kills the process.
pub struct Peer {
    node: Node,
    /// The controller listener port.
    quorum: u16,
    directory: TempDir,
}

impl Peer {
    /// Starts Kafka with its default settings. Returns None if the JDK or Maven is missing.
    pub fn start() -> Option<Peer> {
        Peer::start_with(&[])
    }

    /// Like [`Peer::start`], with feature levels (`name=level`) overridden.
    pub fn start_with(features: &[&str]) -> Option<Peer> {
        Peer::start_configured(features, &[])
    }

    /// Like [`Peer::start_with`], with additional broker settings (`key=value`).
    pub fn start_configured(features: &[&str], settings: &[&str]) -> Option<Peer> {
        let (port, quorum, directory) = (free_port(), free_port(), directory());
        let mut all = node_settings(port, quorum);
        all.push("group.initial.rebalance.delay.ms=0".to_owned());
        all.extend(settings.iter().map(|setting| setting.to_string()));
        let node =
            Node::new(Program::Kafka(words(&kafka_tools()?)), directory.path().join("data"), port, all);
        let options: Vec<&str> = features.iter().flat_map(|feature| ["--feature", feature]).collect();
        node.format(&options).expect("formatting");
        Some(Peer::run(node, quorum, directory))
    }

    /// Stops a broker from [`Peer::replace_with_tidemark`], and starts Kafka on its address and directory.
    pub fn replace_tidemark(mut broker: Broker) -> Option<Peer> {
        broker.stop();
        let Broker { mut node, directory } = broker;
        let properties = std::fs::read_to_string(node.data().with_extension("properties"));
        let properties = properties.expect("the settings of the Kafka node that the broker replaced");
        let voters = properties.lines().find(|line| line.starts_with("controller.quorum.voters="));
        let quorum = voters.and_then(|line| line.rsplit(':').next()?.parse().ok()).expect("the voter's port");
        node.settings = properties.lines().map(str::to_owned).collect();
        node.program = Program::Kafka(words(&kafka_tools()?));
        Some(Peer::run(node, quorum, directory))
    }

    fn run(mut node: Node, quorum: u16, directory: TempDir) -> Peer {
        node.start().and_then(|()| node.wait_until_serving()).expect("starting");
        Peer { node, quorum, directory }
    }

    /// `127.0.0.1:PORT`.
    pub fn address(&self) -> String {
        self.node.addr().to_string()
    }

    /// Stops Kafka, with a clean shutdown or SIGKILL, and starts Tidemark on the same address and directory.
    pub fn replace_with_tidemark(self, clean_shutdown: bool) -> Broker {
        self.replace_configured(clean_shutdown, &[])
    }

    /// Like [`Peer::replace_with_tidemark`], with additional settings (`key=value`).
    pub fn replace_configured(mut self, clean_shutdown: bool, more: &[&str]) -> Broker {
        if clean_shutdown {
            self.node.terminate().expect("stopping");
        } else {
            self.node.kill().expect("killing");
        }
        // The broker's output must not begin with Kafka's.
        std::fs::remove_file(self.node.log()).expect("removing Kafka's log");
        let port = self.node.addr().port();
        let mut settings = node_settings(port, self.quorum);
        settings.extend(more.iter().map(|setting| setting.to_string()));
        Broker::start_on(self.directory, port, settings)
    }

    /// Starts a Tidemark broker, node 2, whose controller is this node.
    pub fn add_tidemark_broker(&self) -> Broker {
        let port = free_port();
        let mut settings = settings::loopback_member(2, port, &[self.quorum]);
        settings.push(format!("tidemark.cluster.id={CLUSTER_ID}"));
        Broker::start_on(directory(), port, settings)
    }

    /// The data directory.
    pub fn data(&self) -> std::path::PathBuf {
        self.node.data()
    }
}

/// The settings that Kafka shares with a Tidemark node that replaces it.
fn node_settings(port: u16, quorum: u16) -> Vec<String> {
    let mut settings = settings::loopback_member(1, port, &[quorum]);
    settings.push("offsets.topic.replication.factor=1".to_owned());
    settings
}

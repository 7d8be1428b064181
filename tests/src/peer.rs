//! Runs one Apache Kafka node from its jars, as the reference for Tidemark's responses.

use crate::broker::{Broker, DEADLINE, directory, wait_until_serving};
use crate::tools::kafka_tools;
use launcher::storage::{self, CLUSTER_ID};
use launcher::{Process, free_port, settings};
use tempfile::TempDir;

/// One combined broker and controller node of Apache Kafka. Dropping it kills the process.
pub struct Peer {
    process: Process,
    port: u16,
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
        let (data, file) = (directory.path().join("data"), directory.path().join("server.properties"));
        let mut all = node_settings(port, quorum);
        all.extend([format!("log.dirs={}", data.display()), "group.initial.rebalance.delay.ms=0".to_owned()]);
        all.extend(settings.iter().map(|setting| setting.to_string()));
        settings::write(&file, &all).expect("writing server.properties");
        let options: Vec<&str> = features.iter().flat_map(|feature| ["--feature", feature]).collect();
        storage::format(kafka_tools()?.arg("kafka.tools.StorageTool"), &file, &options).expect("formatting");
        Peer::start_on(directory, port, quorum)
    }

    /// Stops a broker from [`Peer::replace_with_tidemark`], and starts Kafka on its address and directory.
    pub fn replace_tidemark(broker: Broker) -> Option<Peer> {
        let (port, directory) = (broker.port(), broker.into_directory());
        let properties = std::fs::read_to_string(directory.path().join("server.properties"));
        let properties = properties.expect("the settings of the Kafka node that the broker replaced");
        let voters = properties.lines().find(|line| line.starts_with("controller.quorum.voters="));
        let quorum = voters.and_then(|line| line.rsplit(':').next()?.parse().ok()).expect("the voter's port");
        Peer::start_on(directory, port, quorum)
    }

    /// Starts Kafka on a formatted directory that holds its `server.properties`.
    fn start_on(directory: TempDir, port: u16, quorum: u16) -> Option<Peer> {
        let file = directory.path().join("server.properties");
        let mut kafka = kafka_tools()?;
        kafka.arg("kafka.Kafka").arg(&file);
        let log = directory.path().join("kafka.log");
        let mut process = Process::spawn("Apache Kafka", &mut kafka, &log).expect("starting");
        wait_until_serving(&mut process, port);
        Some(Peer { process, port, quorum, directory })
    }

    /// `127.0.0.1:PORT`.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Stops Kafka, with a clean shutdown or SIGKILL, and starts Tidemark on the same address and directory.
    pub fn replace_with_tidemark(self, clean_shutdown: bool) -> Broker {
        self.replace_configured(clean_shutdown, &[])
    }

    /// Like [`Peer::replace_with_tidemark`], with additional settings (`key=value`).
    pub fn replace_configured(mut self, clean_shutdown: bool, more: &[&str]) -> Broker {
        if clean_shutdown {
            self.process.terminate(DEADLINE).expect("stopping");
        } else {
            self.process.kill().expect("killing");
        }
        let mut settings = node_settings(self.port, self.quorum);
        settings.extend(more.iter().map(|setting| setting.to_string()));
        Broker::start_on(self.directory, self.port, settings)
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
        self.directory.path().join("data")
    }
}

/// The settings that Kafka shares with a Tidemark node that replaces it.
fn node_settings(port: u16, quorum: u16) -> Vec<String> {
    let mut settings = settings::loopback_member(1, port, &[quorum]);
    settings.push("offsets.topic.replication.factor=1".to_owned());
    settings
}

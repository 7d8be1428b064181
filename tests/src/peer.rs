//! Runs one Apache Kafka node from its jars, as the reference for Tidemark's responses.

use crate::broker::{Broker, directory, wait, wait_until_served};
use crate::ports::free_port;
use crate::tools::{kafka_tools, run};
use std::process::{Child, Command, Stdio};
use tempfile::TempDir;

/// One combined broker and controller node of Apache Kafka. Dropping it kills the process.
pub struct Peer {
    child: Child,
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
        let properties = format!(
            "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:{quorum}\n\
             listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{quorum}\n\
             controller.listener.names=CONTROLLER\nlog.dirs={}\n\
             offsets.topic.replication.factor=1\ngroup.initial.rebalance.delay.ms=0\n{}\n",
            data.display(),
            settings.join("\n")
        );
        std::fs::write(&file, properties).expect("writing server.properties");
        let mut format = kafka_tools()?;
        format.args(["kafka.tools.StorageTool", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qk", "-c"]).arg(&file);
        for feature in features {
            format.args(["--feature", feature]);
        }
        run(&mut format, b"").expect("formatting Apache Kafka's directory");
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
        kafka.arg("kafka.Kafka").arg(&file).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let child = kafka.spawn().expect("starting java");
        wait_until_served(port);
        Some(Peer { child, port, quorum, directory })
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
            let sent = Command::new("kill").args(["-TERM", &self.child.id().to_string()]).status();
            assert!(sent.is_ok_and(|status| status.success()), "cannot send SIGTERM to Apache Kafka");
            wait(&mut self.child, "Apache Kafka after SIGTERM");
        } else {
            self.child.kill().expect("killing the child process");
            self.child.wait().expect("waiting for the child process");
        }
        let settings = [
            "node.id=1".to_owned(),
            format!("controller.quorum.voters=1@127.0.0.1:{}", self.quorum),
            "controller.listener.names=CONTROLLER".to_owned(),
            format!("listeners=PLAINTEXT://{},CONTROLLER://127.0.0.1:{}", self.address(), self.quorum),
            "offsets.topic.replication.factor=1".to_owned(),
        ];
        let settings = settings.into_iter().chain(more.iter().map(|setting| setting.to_string())).collect();
        Broker::start_on(std::mem::replace(&mut self.directory, directory()), self.port, settings)
    }

    /// Starts a Tidemark broker, node 2, whose controller is this node.
    pub fn add_tidemark_broker(&self) -> Broker {
        let settings = [
            "node.id=2".to_owned(),
            "process.roles=broker".to_owned(),
            format!("controller.quorum.voters=1@127.0.0.1:{}", self.quorum),
            "controller.listener.names=CONTROLLER".to_owned(),
            "tidemark.cluster.id=MkU3OEVBNTcwNTJENDM2Qk".to_owned(),
        ];
        Broker::start_on(directory(), free_port(), settings.to_vec())
    }

    /// The data directory.
    pub fn data(&self) -> std::path::PathBuf {
        self.directory.path().join("data")
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

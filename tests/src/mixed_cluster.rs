//! A cluster whose nodes each run Apache Kafka or Tidemark, from the same `server.properties` and directory.

use crate::broker::{DEADLINE, binary, directory, wait_until_serving};
use crate::cluster::QUORUM;
use crate::tools::{Output, kafka_release, kafka_tools, run};
use launcher::{Process, free_port, read_log, settings, storage};
use std::path::PathBuf;
use std::process::Command;
use tempfile::TempDir;

/// The program that formats or runs a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Software {
    /// The binary under test.
    Tidemark,
    /// This release of Apache Kafka.
    Kafka(&'static str),
}

/// Combined broker and controller nodes, with IDs from 1. Dropping this kills the processes.
pub struct MixedCluster {
    nodes: Vec<Node>,
    settings: Vec<String>,
    directory: TempDir,
}

struct Node {
    process: Option<Process>,
    port: u16,
    controller_port: u16,
}

impl MixedCluster {
    /// Writes the settings of `count` nodes that list each other in `controller.quorum.bootstrap.servers`.
    /// `{voters}` in a setting is replaced by a value for `controller.quorum.voters`. Returns None if Java is
    /// missing.
    pub fn new(count: usize, settings: &[&str]) -> Option<MixedCluster> {
        kafka_tools()?;
        let nodes =
            (0..count).map(|_| Node { process: None, port: free_port(), controller_port: free_port() });
        let mut cluster =
            MixedCluster { nodes: nodes.collect(), settings: Vec::new(), directory: directory() };
        cluster.configure(settings);
        Some(cluster)
    }

    /// Rewrites the settings of all nodes, for their next start.
    pub fn configure(&mut self, settings: &[&str]) {
        self.settings = settings.iter().map(|setting| setting.to_string()).collect();
        self.write_settings();
    }

    /// Gives a node another controller port, from its next start on.
    pub fn move_controller(&mut self, id: usize) {
        self.nodes[id - 1].controller_port = free_port();
        self.write_settings();
    }

    fn write_settings(&self) {
        let servers: Vec<String> = self.ids().map(|id| self.controller_address(id)).collect();
        let voters = settings::voters(&servers);
        for id in self.ids() {
            let listeners = format!("CLIENT://{},CONTROLLER://{}", self.address(id), servers[id - 1]);
            let text = format!(
                "process.roles=broker,controller\nnode.id={id}\nlog.dirs={}\n\
                 controller.quorum.bootstrap.servers={}\ncontroller.listener.names=CONTROLLER\n\
                 listeners={listeners}\nadvertised.listeners={listeners}\ninter.broker.listener.name=CLIENT\n\
                 listener.security.protocol.map=CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
                 default.replication.factor=1\nmin.insync.replicas=1\n{}\n",
                self.data(id).display(),
                servers.join(","),
                self.settings.join("\n").replace("{voters}", &voters),
            );
            std::fs::write(self.settings_file(id), text).expect("writing server.properties");
        }
    }

    /// Formats a node's directory with these options of `kafka-storage format`.
    pub fn format(&self, id: usize, software: Software, options: &[&str]) {
        let mut tool = command(software, "kafka.tools.StorageTool");
        storage::format(&mut tool, &self.settings_file(id), options).expect("formatting");
    }

    /// A value for `--initial-controllers` that has all nodes.
    pub fn initial_controllers(&self) -> String {
        let voter = |id| format!("{id}@{}:directory{id}AAAAAAAAAAAA", self.controller_address(id));
        self.ids().map(voter).collect::<Vec<_>>().join(",")
    }

    /// Starts nodes, and waits until they serve clients.
    pub fn start(&mut self, ids: &[usize], software: Software) {
        for &id in ids {
            let (name, mut node) = (format!("node {id} with {software:?}"), command(software, "kafka.Kafka"));
            let process = Process::spawn(&name, node.arg(self.settings_file(id)), &self.path(id, "log"));
            assert!(self.nodes[id - 1].process.replace(process.expect("starting")).is_none());
        }
        for &id in ids {
            let Node { process, port, .. } = &mut self.nodes[id - 1];
            wait_until_serving(process.as_mut().expect("started above"), *port);
        }
    }

    /// Sends SIGTERM, and waits for the process to exit.
    pub fn stop(&mut self, id: usize) {
        self.take_process(id).terminate(DEADLINE).expect("stopping");
    }

    /// Sends SIGKILL.
    pub fn kill(&mut self, id: usize) {
        self.take_process(id).kill().expect("killing");
    }

    fn take_process(&mut self, id: usize) -> Process {
        self.nodes[id - 1].process.take().expect("the node was started")
    }

    /// Runs a class of Kafka's tools against the running nodes.
    pub fn tool(&self, class: &str, arguments: &[&str]) -> Output {
        let mut java = kafka_tools().expect("checked at the start");
        run(java.args([class, "--bootstrap-server", &self.bootstrap()]).args(arguments), b"")
    }

    /// Runs a command of Tidemark against the running nodes.
    pub fn client(&self, arguments: &[&str], input: &str) -> Output {
        run(Command::new(binary()).args(arguments).args(["-b", &self.bootstrap()]), input.as_bytes())
    }

    /// The value of a line of `kafka-metadata-quorum describe --status`.
    pub fn quorum_status(&self, name: &str) -> String {
        let status = self.tool(QUORUM, &["describe", "--status"]).expect("describing the quorum").text();
        let value = status.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
        value.unwrap_or_else(|| panic!("no {name} in {status}")).trim().to_owned()
    }

    /// The directory ID in a node's `meta.properties`.
    pub fn directory_id(&self, id: usize) -> String {
        let meta = std::fs::read_to_string(self.data(id).join("meta.properties")).expect("meta.properties");
        meta.lines().find_map(|line| line.strip_prefix("directory.id=")).expect("a directory ID").to_owned()
    }

    /// The client addresses of the running nodes, separated by commas.
    pub fn bootstrap(&self) -> String {
        let running = self.ids().filter(|id| self.nodes[id - 1].process.is_some());
        running.map(|id| self.address(id)).collect::<Vec<_>>().join(",")
    }

    /// The address of a node's controller listener.
    pub fn controller_address(&self, id: usize) -> String {
        format!("127.0.0.1:{}", self.nodes[id - 1].controller_port)
    }

    /// A node's `server.properties`.
    pub fn settings_file(&self, id: usize) -> PathBuf {
        self.path(id, "properties")
    }

    /// A node's data directory.
    pub fn data(&self, id: usize) -> PathBuf {
        self.path(id, "data")
    }

    fn address(&self, id: usize) -> String {
        format!("127.0.0.1:{}", self.nodes[id - 1].port)
    }

    fn path(&self, id: usize, extension: &str) -> PathBuf {
        self.directory.path().join(format!("node-{id}.{extension}"))
    }

    fn ids(&self) -> std::ops::RangeInclusive<usize> {
        1..=self.nodes.len()
    }
}

impl Drop for MixedCluster {
    fn drop(&mut self) {
        for id in self.ids() {
            self.nodes[id - 1].process = None;
            if std::thread::panicking() {
                let log = read_log(&self.path(id, "log"));
                let lines: Vec<&str> = log.lines().collect();
                eprintln!("── node {id} ──\n{}", lines[lines.len().saturating_sub(40)..].join("\n"));
            }
        }
    }
}

/// The binary, or Kafka's main `class`.
fn command(software: Software, class: &str) -> Command {
    let Software::Kafka(version) = software else { return Command::new(binary()) };
    let mut java = kafka_release(version);
    java.args(["-Xmx512m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", class]);
    java
}

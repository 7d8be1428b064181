//! A cluster whose nodes each run Apache Kafka or Tidemark, from the same `server.properties` and directory.

use crate::broker::{binary, directory};
use crate::cluster::QUORUM;
use crate::tools::{Output, kafka_release, kafka_tools, run};
use launcher::{Node, Program, bootstrap, free_port, settings, words};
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
    controller_ports: Vec<u16>,
    settings: Vec<String>,
    _directory: TempDir,
}

impl MixedCluster {
    /// Creates `count` nodes that list each other in `controller.quorum.bootstrap.servers`.
    /// `{voters}` in a setting is replaced by a value for `controller.quorum.voters`. Returns None if Java is
    /// missing.
    pub fn new(count: usize, settings: &[&str]) -> Option<MixedCluster> {
        kafka_tools()?;
        let directory = directory();
        let data = |id| directory.path().join(format!("node-{id}.data"));
        let node = |id| Node::new(Software::Tidemark.program(), data(id), free_port(), Vec::new());
        let mut cluster = MixedCluster {
            nodes: (1..=count).map(node).collect(),
            controller_ports: (0..count).map(|_| free_port()).collect(),
            settings: Vec::new(),
            _directory: directory,
        };
        cluster.configure(settings);
        Some(cluster)
    }

    /// Replaces the settings of all nodes, for their next start.
    pub fn configure(&mut self, settings: &[&str]) {
        self.settings = settings.iter().map(|setting| setting.to_string()).collect();
        self.update_settings();
    }

    /// Gives a node another controller port, from its next start on.
    pub fn move_controller(&mut self, id: usize) {
        self.controller_ports[id - 1] = free_port();
        self.update_settings();
    }

    fn update_settings(&mut self) {
        let servers: Vec<String> = self.ids().map(|id| self.controller_address(id)).collect();
        let voters = settings::voters(&servers);
        for id in self.ids() {
            let listeners =
                format!("CLIENT://{},CONTROLLER://{}", self.nodes[id - 1].addr(), servers[id - 1]);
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
            self.nodes[id - 1].settings = text.lines().map(str::to_owned).collect();
        }
    }

    /// Formats a node's directory with these options of `kafka-storage format`.
    pub fn format(&mut self, id: usize, software: Software, options: &[&str]) {
        self.nodes[id - 1].program = software.program();
        self.nodes[id - 1].format(options).expect("formatting");
    }

    /// A value for `--initial-controllers` that has all nodes.
    pub fn initial_controllers(&self) -> String {
        let voter = |id| format!("{id}@{}:directory{id}AAAAAAAAAAAA", self.controller_address(id));
        self.ids().map(voter).collect::<Vec<_>>().join(",")
    }

    /// Starts nodes, and waits until they serve clients.
    pub fn start(&mut self, ids: &[usize], software: Software) {
        for &id in ids {
            self.nodes[id - 1].program = software.program();
            self.nodes[id - 1].start().expect("starting");
        }
        ids.iter().try_for_each(|id| self.nodes[id - 1].wait_until_serving()).expect("starting");
    }

    /// Sends SIGTERM, and waits for the process to exit.
    pub fn stop(&mut self, id: usize) {
        self.nodes[id - 1].terminate().expect("stopping");
    }

    /// Sends SIGKILL.
    pub fn kill(&mut self, id: usize) {
        self.nodes[id - 1].kill().expect("killing");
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
        bootstrap(self.nodes.iter().filter(|node| node.is_up()))
    }

    /// The address of a node's controller listener.
    pub fn controller_address(&self, id: usize) -> String {
        format!("127.0.0.1:{}", self.controller_ports[id - 1])
    }

    /// A node's `server.properties`.
    pub fn settings_file(&self, id: usize) -> PathBuf {
        self.nodes[id - 1].settings_file().expect("writing the settings")
    }

    /// A node's data directory.
    pub fn data(&self, id: usize) -> PathBuf {
        self.nodes[id - 1].data()
    }

    fn ids(&self) -> std::ops::RangeInclusive<usize> {
        1..=self.nodes.len()
    }
}

impl Software {
    fn program(self) -> Program {
        let Software::Kafka(version) = self else { return Program::TidemarkWithFile(binary().to_owned()) };
        let options = ["-Xmx512m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"];
        Program::Kafka(words(kafka_release(version).args(options)))
    }
}

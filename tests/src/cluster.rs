//! A three-node cluster under test, with helpers that run Apache Kafka's admin tools against the live nodes.

use crate::broker::{Broker, DEADLINE};
use crate::tools::{Output, kafka_tools, run};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// kafka-topics.
pub const TOPICS: &str = "org.apache.kafka.tools.TopicCommand";
/// kafka-metadata-quorum.
pub const QUORUM: &str = "org.apache.kafka.tools.MetadataQuorumCommand";
/// kafka-leader-election.
pub const ELECTION: &str = "org.apache.kafka.tools.LeaderElectionCommand";
/// kafka-reassign-partitions.
pub const REASSIGN: &str = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand";
const CLUSTER: &str = "org.apache.kafka.tools.ClusterTool";

/// Three combined broker and controller nodes with IDs 1, 2 and 3. Some may be down.
pub struct ThreeNodeCluster {
    nodes: Vec<Broker>,
}

impl ThreeNodeCluster {
    /// Starts the nodes. Returns None if `TIDEMARK_PEER` is set or Java is missing.
    pub fn start(settings: &[&str]) -> Option<ThreeNodeCluster> {
        kafka_tools()?;
        Some(ThreeNodeCluster { nodes: Broker::start_cluster(3, settings)? })
    }

    /// The node with this id.
    pub fn node(&self, id: usize) -> &Broker {
        &self.nodes[id - 1]
    }

    /// The IDs of the nodes that are up.
    pub fn up(&self) -> impl Iterator<Item = usize> {
        (1..=self.nodes.len()).filter(|id| self.node(*id).is_own())
    }

    /// Sends SIGKILL to one node.
    pub fn kill(&mut self, id: usize) {
        self.nodes[id - 1].kill();
    }

    /// Sends SIGTERM to one node.
    pub fn stop(&mut self, id: usize) {
        self.nodes[id - 1].stop();
    }

    /// Sends SIGTERM to each node in order.
    pub fn stop_all(&mut self) {
        self.nodes.iter_mut().for_each(Broker::stop);
    }

    /// Restarts the nodes that are down, one at a time.
    pub fn restart_down_nodes(&mut self) {
        let down: Vec<usize> = (1..=self.nodes.len()).filter(|id| !self.node(*id).is_own()).collect();
        assert!(!down.is_empty(), "all nodes are already up");
        down.into_iter().for_each(|id| self.restart_node(id));
    }

    /// Restarts one node that is down.
    pub fn restart_node(&mut self, id: usize) {
        self.nodes[id - 1].restart();
    }

    /// Runs a Kafka tool against the nodes that are up.
    pub fn tool(&self, class: &str, arguments: &[&str]) -> Output {
        let addresses: Vec<String> = self.up().map(|id| self.node(id).address()).collect();
        let mut java = kafka_tools().expect("checked at startup");
        java.arg(class).args(["--bootstrap-server", &addresses.join(",")]).args(arguments);
        run(&mut java, b"")
    }

    /// Like [`ThreeNodeCluster::tool`], for kafka-cluster, which takes its subcommand as the first argument.
    pub fn cluster_tool(&self, command: &str, arguments: &[&str]) -> Output {
        let address = self.node(self.up().next().expect("at least one node is up")).address();
        let mut java = kafka_tools().expect("checked at startup");
        java.args([CLUSTER, command, "--bootstrap-server", &address]).args(arguments);
        run(&mut java, b"")
    }

    /// The current and preferred leader of each partition of a topic. 0 means no leader.
    pub fn leaders(&self, topic: &str) -> BTreeMap<i32, (i32, i32)> {
        let described = self.tool(TOPICS, &["--describe", "--topic", topic]).expect("describing").text();
        let lines = described.lines().filter(|line| line.contains("Partition: "));
        let field = |line: &str, name: &str| {
            let word = line.split(name).nth(1).and_then(|rest| rest.split_whitespace().next());
            word.and_then(|word| word.split(',').next()?.parse().ok()).unwrap_or(0)
        };
        let partition =
            |line: &str| (field(line, "Partition: "), (field(line, "Leader: "), field(line, "Replicas: ")));
        lines.map(partition).collect()
    }

    /// The id of the active controller.
    pub fn active_controller(&self) -> usize {
        let status = self.tool(QUORUM, &["describe", "--status"]).expect("describing the quorum").text();
        let leader = status.lines().find_map(|line| line.strip_prefix("LeaderId:"));
        leader.and_then(|id| id.trim().parse().ok()).unwrap_or_else(|| panic!("no leader:\n{status}"))
    }

    /// kafka-topics --create.
    pub fn create(&self, topic: &str, partitions: &str, replicas: &str) {
        let arguments = ["--partitions", partitions, "--replication-factor", replicas];
        let created = self.tool(TOPICS, &[&["--create", "--topic", topic], &arguments[..]].concat());
        assert!(created.expect("creating").text().contains(&format!("Created topic {topic}.")));
    }

    /// The sorted names of all topics.
    pub fn topics(&self) -> Vec<String> {
        let listed = self.tool(TOPICS, &["--list"]).expect("listing").text();
        listed.lines().filter(|line| !line.is_empty()).map(str::to_owned).collect()
    }

    /// The directory of a node's metadata log.
    pub fn metadata(&self, id: usize) -> PathBuf {
        self.node(id).data().join("__cluster_metadata-0")
    }

    /// The names of a topic's partition directories on a node, including those renamed for deletion.
    pub fn dirs(&self, id: usize, topic: &str) -> Vec<String> {
        let entries = std::fs::read_dir(self.node(id).data()).expect("the data directory");
        let names = entries.map(|entry| entry.expect("an entry").file_name().into_string().expect("UTF-8"));
        names.filter(|name| name.starts_with(&format!("{topic}-"))).collect()
    }
}

/// Polls until `done` returns true. Panics on timeout.
pub fn wait_until(what: &str, mut done: impl FnMut() -> bool) {
    let deadline = Instant::now() + DEADLINE;
    while !done() {
        assert!(Instant::now() < deadline, "{what}: timed out after {DEADLINE:?}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

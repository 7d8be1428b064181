//! Runs an Apache Kafka cluster for the clients' own test suites, with an authorizer and a SASL listener, or
//! Tidemark with the same settings. The brokers authenticate as a super user, because a test may set ACLs
//! that deny everything.

use crate::broker::{binary, directory};
use crate::tools::kafka_tools;
use launcher::{Node, Program, bootstrap, free_port, words};
use tempfile::TempDir;

/// Settings common to all nodes. The brokers, and clients that log in as `admin`, are super users.
const SETTINGS: &str = r#"process.roles=broker,controller
controller.listener.names=CONTROLLER
inter.broker.listener.name=SASL_PLAINTEXT
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
sasl.mechanism.inter.broker.protocol=PLAIN
sasl.mechanism.controller.protocol=PLAIN
listener.name.controller.sasl.enabled.mechanisms=PLAIN
listener.name.controller.plain.sasl.jaas.config=PLAIN_LOGIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=PLAIN_LOGIN
listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
allow.everyone.if.no.acl.found=true
super.users=User:admin
"#;

const PLAIN_LOGIN: &str = r#"org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin-secret" user_admin="admin-secret";"#;

/// The SCRAM-SHA-256 user, in the syntax of `kafka-storage format`.
const SCRAM_USER: &str = "SCRAM-SHA-256=[name=tester,password=tester-secret]";

/// Combined broker and controller nodes. IDs start at 1, but a single node has ID 0, which single-node suites
/// assume. Dropping this kills the processes.
pub struct Peers {
    nodes: Vec<Node>,
    ports: Vec<Ports>,
    _directory: TempDir,
}

/// The listener ports of a node.
struct Ports {
    /// The PLAINTEXT listener.
    open: u16,
    /// The SASL listener, also used between brokers.
    secured: u16,
    quorum: u16,
}

impl Peers {
    /// Starts the nodes with settings (`key=value`) that override Kafka's defaults. `{id}` is replaced by the
    /// node ID. Returns None if the JDK or Maven is missing.
    pub fn start(nodes: usize, settings: &[&str]) -> Option<Peers> {
        Some(Peers::launch(nodes, settings, &Program::Kafka(words(kafka_tools()?.arg("-Xmx1g")))))
    }

    /// Like [`Peers::start`], but starts Tidemark from the same `server.properties`.
    pub fn start_tidemark(nodes: usize, settings: &[&str]) -> Peers {
        Peers::launch(nodes, settings, &Program::TidemarkWithFile(binary().to_owned()))
    }

    fn launch(count: usize, settings: &[&str], program: &Program) -> Peers {
        let allocate = |_| Ports { open: free_port(), secured: free_port(), quorum: free_port() };
        let (ports, directory) = (Vec::from_iter((0..count).map(allocate)), directory());
        let start = |index: usize| {
            let data = directory.path().join(format!("node-{}", id(index, count)));
            let settings = properties(&ports, index, settings).lines().map(str::to_owned).collect();
            let mut node = Node::new(program.clone(), data, ports[index].open, settings);
            node.format(&["--add-scram", SCRAM_USER]).and_then(|()| node.start()).expect("starting");
            node
        };
        let mut nodes: Vec<Node> = (0..count).map(start).collect();
        nodes.iter_mut().try_for_each(Node::wait_until_serving).expect("starting");
        Peers { nodes, ports, _directory: directory }
    }

    /// `bootstrap.servers`.
    pub fn bootstrap(&self) -> String {
        bootstrap(&self.nodes)
    }

    /// `bootstrap.servers` for SASL clients. The credentials are `admin` and `admin-secret` for PLAIN, and
    /// `tester` and `tester-secret` for SCRAM-SHA-256.
    pub fn secured(&self) -> String {
        Vec::from_iter(self.ports.iter().map(|ports| format!("127.0.0.1:{}", ports.secured))).join(",")
    }
}

/// The ID of the node with this index in a cluster of `nodes` nodes.
fn id(index: usize, nodes: usize) -> usize {
    if nodes == 1 { 0 } else { index + 1 }
}

/// The `server.properties` of a node.
fn properties(ports: &[Ports], index: usize, settings: &[&str]) -> String {
    let voter =
        |(index, voter): (usize, &Ports)| format!("{}@127.0.0.1:{}", id(index, ports.len()), voter.quorum);
    let voters: Vec<String> = ports.iter().enumerate().map(voter).collect();
    let Ports { open, secured, quorum } = &ports[index];
    let id = id(index, ports.len());
    let replication_factor = ports.len().min(3);
    let min_isr = replication_factor.div_ceil(2);
    let mut text = SETTINGS.replace("PLAIN_LOGIN", PLAIN_LOGIN);
    text += &format!(
        "node.id={id}\ncontroller.quorum.voters={}\n\
         listeners=PLAINTEXT://127.0.0.1:{open},SASL_PLAINTEXT://127.0.0.1:{secured},CONTROLLER://127.0.0.1:{quorum}\n\
         advertised.listeners=PLAINTEXT://127.0.0.1:{open},SASL_PLAINTEXT://127.0.0.1:{secured}\n\
         offsets.topic.replication.factor={replication_factor}\n\
         transaction.state.log.replication.factor={replication_factor}\ntransaction.state.log.min.isr={min_isr}\n\
         share.coordinator.state.topic.replication.factor={replication_factor}\nshare.coordinator.state.topic.min.isr={min_isr}\n",
        voters.join(",")
    );
    if ports.len() > 1 {
        text += "default.replication.factor=1\nmin.insync.replicas=1\n";
    }
    for setting in settings {
        text += &setting.replace("{id}", &id.to_string());
        text.push('\n');
    }
    text
}

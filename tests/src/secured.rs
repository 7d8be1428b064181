//! Runs a cluster of Tidemark or Apache Kafka with TLS, SASL and ACLs, from the files in `tests/security`.
//!
//! `admin` is a super user. `alice` may use the topics and groups whose names start with `alice-`.

use crate::broker::{Broker, DEADLINE, binary, directory};
use crate::cluster::wait_until;
use crate::tools::{Output, kafka_tools, python, root, run};
use launcher::{Node, Process, Program, free_port, settings, words};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;
use tempfile::TempDir;

const LISTENERS: [&str; 4] = ["SASL_SSL", "SSL", "SASL_PLAINTEXT", "CONTROLLER"];

const SCRAM_USERS: [&str; 3] = [
    "SCRAM-SHA-512=[name=admin,password=admin-secret]",
    "SCRAM-SHA-256=[name=alice,password=alice-secret]",
    "SCRAM-SHA-512=[name=alice,password=alice-secret,iterations=8192]",
];

/// The directory with the output of `tests/security/stores.sh`, which runs once in each process.
pub fn stores() -> &'static Path {
    static STORES: OnceLock<(PathBuf, File)> = OnceLock::new();
    let (folder, _lock) = STORES.get_or_init(|| {
        let (folder, lock) = (0..100).find_map(lock_stores).expect("a directory that no other process uses");
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir(&folder).expect("a directory for the keystores");
        let script = root().join("tests/security/stores.sh");
        run(Command::new("bash").arg(script).current_dir(&folder), b"").expect("stores.sh");
        (folder, lock)
    });
    folder
}

/// Returns a numbered directory for keystores and its lock, unless another process holds the lock.
fn lock_stores(number: u32) -> Option<(PathBuf, File)> {
    let program = std::env::current_exe().expect("the path of the test binary");
    let folder = program.with_file_name(format!("stores-{number}"));
    let lock = File::create(folder.with_extension("lock")).expect("creating the lock file");
    lock.try_lock().is_ok().then_some((folder, lock))
}

/// Combined broker and controller nodes, with IDs from 1. Dropping the cluster kills them.
pub struct SecuredCluster {
    nodes: Vec<Node>,
    /// The ports of each node's [`LISTENERS`].
    ports: Vec<[u16; 4]>,
    homes: Vec<TempDir>,
    python: PathBuf,
}

impl SecuredCluster {
    /// Starts Tidemark. Returns None if a tool is missing or `TIDEMARK_PEER` is set.
    pub fn start(nodes: usize) -> Option<SecuredCluster> {
        SecuredCluster::format(nodes, false).map(SecuredCluster::with_acls)
    }

    /// Starts one node of Apache Kafka.
    pub fn start_kafka() -> Option<SecuredCluster> {
        SecuredCluster::format(1, true).map(SecuredCluster::with_acls)
    }

    /// Starts one Tidemark node with a setting that must prevent the start, and returns its output.
    pub fn start_error(setting: &str) -> Option<String> {
        let cluster = SecuredCluster::format(1, false)?;
        let mut command = cluster.nodes[0].command().expect("the command");
        let mut process = spawn(command.args(["--set", setting]), &cluster.nodes[0].log()).expect("starting");
        let status = process.wait(DEADLINE).expect("the start must fail");
        assert!(!status.success());
        Some(cluster.output(1))
    }

    fn format(count: usize, is_kafka: bool) -> Option<SecuredCluster> {
        if Broker::skips_own() {
            return None;
        }
        let mut java = kafka_tools()?;
        let jwks = stores().join("jwks.json");
        java.arg(format!("-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file://{}", jwks.display()));
        let program =
            if is_kafka { Program::Kafka(words(&java)) } else { Program::TidemarkWithFile(binary().into()) };
        let ports = (0..count).map(|_| LISTENERS.map(|_| free_port())).collect();
        let homes = (0..count).map(|_| directory()).collect();
        let mut cluster = SecuredCluster { nodes: Vec::new(), ports, homes, python: python()? };
        for id in cluster.ids() {
            fs::copy(stores().join("broker.jks"), cluster.keystore(id)).expect("copying the keystore");
            let (data, [_, _, sasl_plaintext, _]) = (cluster.home(id).join("data"), cluster.ports[id - 1]);
            let node = Node::new(program.clone(), data, sasl_plaintext, vec![cluster.properties(id)]);
            node.format(&SCRAM_USERS.map(|user| ["--add-scram", user]).concat()).expect("formatting");
            cluster.nodes.push(node);
        }
        Some(cluster)
    }

    fn with_acls(mut self) -> SecuredCluster {
        self.restart();
        self.check(&["create_acls"]);
        self
    }

    fn properties(&self, id: usize) -> String {
        let values = [
            ("id", id.to_string()),
            ("nodes", self.ports.len().to_string()),
            ("voters", settings::voters(self.ids().map(|id| self.address(id, "CONTROLLER")))),
            ("home", self.home(id).display().to_string()),
            ("stores", stores().display().to_string()),
        ];
        let values =
            values.into_iter().chain(LISTENERS.map(|listener| (listener, self.address(id, listener))));
        let template = include_str!("../security/server.properties").to_owned();
        values.fold(template, |text, (name, value)| text.replace(&format!("{{{name}}}"), &value))
    }

    /// Starts the nodes that are down, and waits until all nodes serve clients.
    pub fn restart(&mut self) {
        for node in self.nodes.iter_mut().filter(|node| !node.is_up()) {
            node.start_with(spawn).expect("starting");
        }
        self.nodes.iter_mut().try_for_each(Node::wait_until_serving).expect("starting");
    }

    /// Sends SIGKILL to a node that is up.
    pub fn kill(&mut self, id: usize) {
        self.nodes[id - 1].kill().expect("killing");
    }

    fn ids(&self) -> std::ops::RangeInclusive<usize> {
        1..=self.ports.len()
    }

    fn home(&self, id: usize) -> &Path {
        self.homes[id - 1].path()
    }

    /// The node's own copy of the broker's keystore.
    pub fn keystore(&self, id: usize) -> PathBuf {
        self.home(id).join("keystore.jks")
    }

    /// `127.0.0.1:PORT` of a node's listener: `SASL_SSL`, `SSL`, `SASL_PLAINTEXT` or `CONTROLLER`.
    pub fn address(&self, id: usize, listener: &str) -> String {
        let index = LISTENERS.iter().position(|name| *name == listener).expect("one of the listeners");
        format!("127.0.0.1:{}", self.ports[id - 1][index])
    }

    /// Runs a client in the directory of [`stores`]. An environment variable with the name of each listener
    /// has its addresses on the nodes that are up.
    pub fn run(&self, client: &mut Command) -> Output {
        for listener in LISTENERS {
            let up = self.ids().filter(|id| self.nodes[id - 1].is_up());
            client.env(listener, up.map(|id| self.address(id, listener)).collect::<Vec<_>>().join(","));
        }
        run(client.current_dir(stores()), b"")
    }

    /// Runs these checks of `tests/clients/security_checks.py`, which must pass.
    pub fn check(&self, names: &[&str]) {
        let mut python = Command::new(&self.python);
        python.arg("-B").arg(root().join("tests/clients/security_checks.py")).arg("-").args(names);
        let report = self.run(&mut python).expect("security_checks.py").text();
        assert!(report.contains(&format!("\n{} passed, 0 failed", names.len())), "{report}");
    }

    /// A node's log, across all restarts.
    pub fn output(&self, id: usize) -> String {
        self.nodes[id - 1].output()
    }

    /// Waits until one line of node 1's log contains all these texts.
    pub fn expect_logged(&self, texts: &[&str]) {
        wait_until(&format!("the log has a line with {texts:?}"), || {
            self.output(1).lines().any(|line| texts.iter().all(|text| line.contains(text)))
        });
    }

    /// Asserts that no node has logged a secret.
    pub fn assert_no_secret_logged(&self) {
        self.ids().for_each(|id| assert_no_secret(&self.output(id)));
    }
}

/// Asserts that a text has no password, bearer token or private key, neither as text nor as a list of bytes.
pub fn assert_no_secret(text: &str) {
    let bytes = format!("{:?}", b"-secret");
    // Every JWT's payload starts with `{"iss"`. The last two are Basic credentials of admin and alice.
    let patterns =
        ["-secret", bytes.trim_matches(['[', ']']), "eyJpc3Mi", "PRIVATE KEY", "YWRtaW46", "YWxpY2U6"];
    let leak = text.lines().find(|line| patterns.iter().any(|pattern| line.contains(pattern)));
    assert_eq!(leak, None, "a line contains a secret");
}

/// Logs at the level `trace`, because no level may contain a secret.
fn spawn(command: &mut Command, log: &Path) -> Result<Process, launcher::Error> {
    Process::spawn("the node", command.env("TIDEMARK_LOG", "trace"), log)
}

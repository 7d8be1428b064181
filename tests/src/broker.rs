//! Runs the broker under test as a child process, on a free loopback port and in its own directory.

use crate::tools::root;
use launcher::{CLUSTER_ID, Node, Process, Program, Signal, free_port, settings};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::sync::OnceLock;
use std::time::Duration;
use tempfile::TempDir;

/// Timeout for every wait. It is long because it should detect hangs, not slowness.
pub(crate) const DEADLINE: Duration = Duration::from_secs(60);

/// A broker process with its port and directory. Dropping it kills the process and removes the directory.
pub struct Broker {
    /// It stays down for an external Apache Kafka (`TIDEMARK_PEER`).
    pub(crate) node: Node,
    pub(crate) directory: TempDir,
}

impl Broker {
    /// Starts the binary with these settings (`key=value`) in addition to its address and directory. `{port}`
    /// is replaced by its listener port.
    pub fn start(settings: &[&str]) -> Broker {
        let settings = settings.iter().map(|setting| setting.to_string()).collect();
        let Some(peer) = peer() else { return Broker::start_on(directory(), free_port(), settings) };
        let port = peer.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
        let (port, directory) = (port.expect("TIDEMARK_PEER must be 127.0.0.1:PORT"), directory());
        let node = Node::new(Program::Kafka(Vec::new()), directory.path().join("data"), port, settings);
        Broker { node, directory }
    }

    /// A broker that has not started yet, and has no data directory.
    pub fn stopped(settings: Vec<String>) -> Broker {
        Broker::new(directory(), free_port(), settings)
    }

    fn new(directory: TempDir, port: u16, settings: Vec<String>) -> Broker {
        let (program, data) = (Program::Tidemark(binary().to_owned()), directory.path().join("data"));
        let mut broker = Broker { node: Node::new(program, data, port, settings::single(port)), directory };
        broker.add_settings(settings);
        broker
    }

    /// Runs `tidemark format` with the broker's settings and these options.
    pub fn format(&self, cluster_id: &str, options: &[&str]) {
        self.node.format_for(cluster_id, options).expect("formatting");
    }

    /// Starts the binary on an existing data directory.
    pub(crate) fn start_on(directory: TempDir, port: u16, settings: Vec<String>) -> Broker {
        let mut broker = Broker::new(directory, port, settings);
        broker.restart();
        broker
    }

    /// Like [`Broker::start`], for tests that control the process. Returns None if `TIDEMARK_PEER` is set.
    pub fn start_own(settings: &[&str]) -> Option<Broker> {
        (!Broker::skips_own()).then(|| Broker::start(settings))
    }

    /// Whether a test that controls the broker process cannot run. If so, reports the test as skipped.
    pub fn skips_own() -> bool {
        if peer().is_some() {
            crate::skip::report("this test controls the broker process, and TIDEMARK_PEER is set");
        }
        peer().is_some()
    }

    /// Starts a cluster of combined broker and controller nodes, with IDs from 1. `{id}` in a setting is
    /// replaced by the node ID. Returns None if `TIDEMARK_PEER` is set.
    pub fn start_cluster(nodes: usize, settings: &[&str]) -> Option<Vec<Broker>> {
        if Broker::skips_own() {
            return None;
        }
        let controllers: Vec<u16> = (0..nodes).map(|_| free_port()).collect();
        let node = |id: usize| {
            let port = free_port();
            let mut all = settings::loopback_member(id, port, &controllers);
            all.push(format!("tidemark.cluster.id={CLUSTER_ID}"));
            all.extend(settings.iter().map(|setting| setting.replace("{id}", &id.to_string())));
            Broker::new(directory(), port, all)
        };
        let mut nodes: Vec<Broker> = (1..=nodes).map(node).collect();
        Broker::restart_all(&mut nodes);
        Some(nodes)
    }

    /// Restarts the broker on the same port and directory, and waits until it serves requests.
    pub fn restart(&mut self) {
        Broker::restart_all(std::slice::from_mut(self));
    }

    /// Restarts the nodes of a cluster together, because none serves requests without a quorum.
    pub fn restart_all(nodes: &mut [Broker]) {
        for Broker { node, directory } in nodes.iter_mut() {
            node.start_with(|command, log| Process::spawn("the broker", command.current_dir(directory), log))
                .expect("starting");
        }
        nodes.iter_mut().try_for_each(|broker| broker.node.wait_until_serving()).expect("starting");
    }

    /// Adds settings from the next start on.
    pub fn add_settings(&mut self, settings: Vec<String>) {
        let port = self.port().to_string();
        self.node.settings.extend(settings.iter().map(|setting| setting.replace("{port}", &port)));
    }

    /// Leaves a setting out from the next start on.
    pub fn remove_setting(&mut self, key: &str) {
        self.node.settings.retain(|setting| setting.split('=').next() != Some(key));
    }

    /// Runs a second process with the same settings, overridden by `settings`, and waits for it to exit.
    pub fn run_second_process(&self, settings: &[&str]) -> (ExitStatus, String) {
        let mut command = self.node.command().expect("the command");
        command.args(settings.iter().flat_map(|setting| ["--set", setting])).current_dir(self.scratch());
        let mut second =
            Process::spawn("the second process", &mut command, &self.node.log()).expect("starting");
        (second.wait(DEADLINE).expect("the start must fail"), self.output())
    }

    /// Sends SIGKILL. Unsynced writes survive in the page cache.
    pub fn kill(&mut self) {
        self.node.kill().expect("killing");
    }

    /// Sends SIGSTOP. The process is suspended, but its connections stay open.
    pub fn pause(&self) {
        self.node.signal(Signal::STOP).expect("pausing");
    }

    /// Sends SIGCONT.
    pub fn resume(&self) {
        self.node.signal(Signal::CONT).expect("resuming");
    }

    /// Sends SIGTERM and waits for a clean shutdown.
    pub fn stop(&mut self) {
        self.node.stop().expect("stopping");
    }

    /// Whether the broker is a running child process, which the test may stop.
    pub fn is_own(&self) -> bool {
        self.node.is_up()
    }

    /// `127.0.0.1:PORT`.
    pub fn address(&self) -> String {
        self.node.addr().to_string()
    }

    /// The listener port.
    pub fn port(&self) -> u16 {
        self.node.addr().port()
    }

    /// The data directory.
    pub fn data(&self) -> PathBuf {
        self.node.data()
    }

    /// A directory for the test's own files.
    pub fn scratch(&self) -> &Path {
        self.directory.path()
    }

    /// The broker's stdout and stderr, across all restarts.
    pub fn output(&self) -> String {
        self.node.output()
    }
}

/// Starts `tidemark local` in `directory`, with a new log.
pub fn local(directory: &Path, arguments: &[&str]) -> Process {
    let (mut command, log) = (Command::new(binary()), directory.join("printed"));
    command.arg("local").args(arguments).current_dir(directory);
    // A restarted cluster has other addresses than those in the old log.
    std::fs::write(&log, "").expect("truncating the log");
    Process::spawn("tidemark local", &mut command, &log).expect("starting")
}

/// Creates a directory for a broker, which is removed on drop. It is on the build's file system because the
/// system's temporary directory may be in memory, where fsync does nothing.
pub fn directory() -> TempDir {
    let test = std::env::current_exe().expect("the path of the test binary");
    tempfile::tempdir_in(test.parent().expect("the directory of the test binary"))
        .expect("a directory for the broker")
}

/// The binary under test: `TIDEMARK_BIN` if set, otherwise the debug build, which is built first.
pub fn binary() -> &'static Path {
    static BINARY: OnceLock<PathBuf> = OnceLock::new();
    BINARY.get_or_init(|| {
        if let Some(path) = std::env::var_os("TIDEMARK_BIN") {
            return PathBuf::from(path);
        }
        let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
        let built = Command::new(cargo)
            .args(["build", "--quiet", "--package", "tidemark"])
            .current_dir(root())
            .status();
        assert!(built.is_ok_and(|status| status.success()), "cargo build --package tidemark");
        let target = std::env::var_os("CARGO_TARGET_DIR")
            .map_or_else(|| root().join("target"), |dir| root().join(dir));
        target.join("debug").join("tidemark")
    })
}

fn peer() -> Option<String> {
    std::env::var("TIDEMARK_PEER").ok()
}

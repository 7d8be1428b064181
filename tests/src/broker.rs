//! Runs the broker under test as a child process, on a free loopback port and in its own directory.

use crate::ports::free_port;
use crate::tools::root;
use std::fs::File;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::OnceLock;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// Timeout for every wait. It is long because it should detect hangs, not slowness.
const DEADLINE: Duration = Duration::from_secs(60);

/// A broker process with its port and directory. Dropping it kills the process and removes the directory.
pub struct Broker {
    /// The process. None for an external Apache Kafka (`TIDEMARK_PEER`) and while the broker is stopped.
    child: Option<Child>,
    port: u16,
    settings: Vec<String>,
    directory: TempDir,
}

impl Broker {
    /// Starts the binary with these settings (`key=value`) in addition to its address and directory. `{port}`
    /// is replaced by its listener port.
    pub fn start(settings: &[&str]) -> Broker {
        let directory = directory();
        let settings = settings.iter().map(|setting| setting.to_string()).collect();
        if let Some(peer) = peer() {
            let port = peer.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
            let port = port.expect("TIDEMARK_PEER must be 127.0.0.1:PORT");
            return Broker { child: None, port, settings, directory };
        }
        let mut broker = Broker { child: None, port: free_port(), settings, directory };
        broker.restart();
        broker
    }

    /// Starts the binary on an existing data directory.
    pub(crate) fn start_on(directory: TempDir, port: u16, settings: Vec<String>) -> Broker {
        let mut broker = Broker { child: None, port, settings, directory };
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
        if peer().is_some() {
            crate::skip::report("this test controls the broker process, and TIDEMARK_PEER is set");
            return None;
        }
        let ports: Vec<(u16, u16)> = (0..nodes).map(|_| (free_port(), free_port())).collect();
        let voter = |(id, (_, port)): (usize, &(u16, u16))| format!("{}@127.0.0.1:{port}", id + 1);
        let voters: Vec<String> = ports.iter().enumerate().map(voter).collect();
        let node = |(id, (port, quorum)): (usize, &(u16, u16))| {
            let listeners = format!("PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{quorum}");
            let own = [
                format!("node.id={}", id + 1),
                format!("listeners={listeners}"),
                "controller.listener.names=CONTROLLER".to_string(),
                format!("controller.quorum.voters={}", voters.join(",")),
                "tidemark.cluster.id=MkU3OEVBNTcwNTJENDM2Qk".to_string(),
            ];
            let for_node = |setting: &&str| setting.replace("{id}", &(id + 1).to_string());
            let settings = own.into_iter().chain(settings.iter().map(for_node));
            let directory = directory();
            let mut broker = Broker { child: None, port: *port, settings: settings.collect(), directory };
            broker.spawn();
            broker
        };
        let mut nodes: Vec<Broker> = ports.iter().enumerate().map(node).collect();
        nodes.iter_mut().for_each(Broker::wait_until_serving);
        Some(nodes)
    }

    /// Restarts the broker on the same port and directory, and waits until it serves requests.
    pub fn restart(&mut self) {
        self.spawn();
        self.wait_until_serving();
    }

    fn spawn(&mut self) {
        assert!(self.child.is_none(), "the broker is already running");
        self.child = Some(self.command(&[]).spawn().expect("starting the binary under test"));
    }

    fn wait_until_serving(&mut self) {
        let deadline = Instant::now() + DEADLINE;
        while !serves(self.port) {
            let ended =
                self.child.as_mut().and_then(|child| child.try_wait().expect("polling the child process"));
            assert!(ended.is_none(), "the broker exited with {ended:?}:\n{}", self.output());
            assert!(
                Instant::now() < deadline,
                "the broker is not serving after {DEADLINE:?}:\n{}",
                self.output()
            );
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Runs a second process with the same settings, overridden by `settings`, and waits for it to exit.
    pub fn run_second_process(&self, settings: &[&str]) -> (ExitStatus, String) {
        let mut child = self.command(settings).spawn().expect("starting the binary under test");
        let status = wait(&mut child, "a broker that should fail to start");
        (status, self.output())
    }

    /// Sends SIGKILL. Unsynced writes survive in the page cache.
    pub fn kill(&mut self) {
        let mut child = self.child.take().expect("the broker is running");
        let ended = child.try_wait().expect("polling the child process");
        assert!(ended.is_none(), "the broker had already exited with {ended:?}:\n{}", self.output());
        child.kill().expect("killing the child process");
        child.wait().expect("waiting for the child process");
    }

    /// Sends SIGSTOP. The process is suspended, but its connections stay open.
    pub fn pause(&self) {
        self.signal("-STOP");
    }

    /// Sends SIGCONT.
    pub fn resume(&self) {
        self.signal("-CONT");
    }

    fn signal(&self, signal: &str) {
        let child = self.child.as_ref().expect("the broker is running");
        let sent = Command::new("kill").args([signal, &child.id().to_string()]).status();
        assert!(sent.is_ok_and(|status| status.success()), "cannot send {signal} to the broker");
    }

    /// Sends SIGTERM and waits for a clean shutdown.
    pub fn stop(&mut self) {
        let mut child = self.child.take().expect("the broker is running");
        let sent = Command::new("kill").args(["-TERM", &child.id().to_string()]).status();
        assert!(sent.is_ok_and(|status| status.success()), "cannot send SIGTERM to the broker");
        let status = wait(&mut child, "a broker that received SIGTERM");
        assert!(status.success(), "the broker exited with {status} after SIGTERM:\n{}", self.output());
    }

    /// Stops the broker as [`Broker::stop`] does, and returns its directory.
    pub(crate) fn into_directory(mut self) -> TempDir {
        self.stop();
        std::mem::replace(&mut self.directory, directory())
    }

    /// Whether the broker is a running child process, which the test may stop.
    pub fn is_own(&self) -> bool {
        self.child.is_some()
    }

    /// `127.0.0.1:PORT`.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// The listener port.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The data directory.
    pub fn data(&self) -> PathBuf {
        self.directory.path().join("data")
    }

    /// A directory for the test's own files.
    pub fn scratch(&self) -> &Path {
        self.directory.path()
    }

    /// The broker's stdout and stderr, across all restarts.
    pub fn output(&self) -> String {
        std::fs::read_to_string(self.directory.path().join("printed")).unwrap_or_default()
    }

    fn command(&self, settings: &[&str]) -> Command {
        let printed = self.directory.path().join("printed");
        let printed =
            File::options().create(true).append(true).open(printed).expect("opening the output file");
        let mut command = Command::new(binary());
        command.args(["--set", &format!("listeners=PLAINTEXT://127.0.0.1:{}", self.port)]);
        command.args(["--set", &format!("log.dirs={}", self.data().display())]);
        for setting in self.settings.iter().map(String::as_str).chain(settings.iter().copied()) {
            command.args(["--set", &setting.replace("{port}", &self.port.to_string())]);
        }
        let errors = printed.try_clone().expect("cloning the output file handle");
        command.stdin(Stdio::null()).stdout(printed).stderr(errors).current_dir(self.directory.path());
        command
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        if let Some(mut child) = self.child.take() {
            let _ = child.kill();
            let _ = child.wait();
        }
        if std::thread::panicking() && peer().is_none() {
            let printed = self.output();
            let from = printed.char_indices().nth_back(4000).map_or(0, |(at, _)| at);
            eprintln!("── broker output ──\n{}", &printed[from..]);
        }
    }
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

/// Waits until a broker responds on this port.
pub(crate) fn wait_until_served(port: u16) {
    let deadline = Instant::now() + DEADLINE;
    while !serves(port) {
        assert!(Instant::now() < deadline, "no broker is serving on port {port} after {DEADLINE:?}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Whether a broker responds on this port. A broker binds the port early in startup and responds only once
/// startup is complete.
pub(crate) fn serves(port: u16) -> bool {
    // ApiVersions (18) version 0, correlation id 1, no client id.
    const REQUEST: [u8; 14] = [0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff];
    let probe = || -> io::Result<[u8; 4]> {
        let mut stream = TcpStream::connect(("127.0.0.1", port))?;
        stream.set_read_timeout(Some(Duration::from_secs(1)))?;
        stream.write_all(&REQUEST)?;
        let mut length = [0; 4];
        stream.read_exact(&mut length)?;
        Ok(length)
    };
    probe().is_ok()
}

/// Waits for the process to exit and returns its status. Panics on timeout.
pub(crate) fn wait(child: &mut Child, what: &str) -> ExitStatus {
    let deadline = Instant::now() + DEADLINE;
    loop {
        if let Some(status) = child.try_wait().expect("polling the child process") {
            return status;
        }
        if Instant::now() > deadline {
            let _ = child.kill();
            panic!("{what} did not exit within {DEADLINE:?}");
        }
        std::thread::sleep(Duration::from_millis(5));
    }
}

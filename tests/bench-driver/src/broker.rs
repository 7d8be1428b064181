//! Configures, starts and stops a broker under measurement.

use super::Programs;
use super::machine::free_port;
use super::rows::Mode;
use std::fs::{self, File};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// Timeout for a broker to start listening.
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for a clean shutdown, which closes every file.
const STOP_TIMEOUT: Duration = Duration::from_secs(300);

/// The ID of every cluster. Any 16 bytes in unpadded URL-safe base64 are valid.
pub(super) const CLUSTER_ID: &str = "dGlkZW1hcmstYmVuY2gtMQ";

/// The broker implementation under measurement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Implementation {
    Tidemark,
    Kafka,
    /// Another build of Tidemark.
    Baseline,
}

/// The command, address and data directory of a broker.
pub(super) struct LaunchSpec {
    pub(super) command: Vec<String>,
    pub(super) addr: SocketAddr,
    implementation: Implementation,
    dir: PathBuf,
}

/// A node's ID and ports. The first nodes are also controllers.
pub(super) struct NodeConfig {
    /// The node ID, from 1.
    pub(super) id: usize,
    /// The client listener port.
    pub(super) port: u16,
    /// The controller listener ports of all controllers, in ID order.
    pub(super) controllers: Vec<u16>,
}

impl NodeConfig {
    /// The controller listener port, unless the node is only a broker.
    pub(super) fn controller_port(&self) -> Option<u16> {
        self.controllers.get(self.id - 1).copied()
    }

    /// `controller.quorum.voters`.
    pub(super) fn voters(&self) -> String {
        let voters = self.controllers.iter().enumerate();
        let voters: Vec<String> = voters.map(|(at, port)| format!("{}@127.0.0.1:{port}", at + 1)).collect();
        voters.join(",")
    }
}

/// A broker process. Dropping it kills the process and removes its data.
pub(super) struct Broker {
    child: Child,
    spec: LaunchSpec,
}

impl LaunchSpec {
    /// Prepares the empty data directory of a single-node cluster.
    pub(super) fn new(
        implementation: Implementation,
        mode: Mode,
        programs: &Programs,
    ) -> Result<LaunchSpec, String> {
        let config = NodeConfig { id: 1, port: free_port()?, controllers: vec![free_port()?] };
        LaunchSpec::for_node(&config, implementation, mode, programs)
    }

    /// Prepares a node's empty data directory.
    pub(super) fn for_node(
        config: &NodeConfig,
        implementation: Implementation,
        mode: Mode,
        programs: &Programs,
    ) -> Result<LaunchSpec, String> {
        let port = config.port;
        let dir = programs.scratch.join(format!("{implementation:?}-{port}").to_lowercase());
        let _ = fs::remove_dir_all(&dir);
        fs::create_dir_all(&dir).map_err(|error| format!("{}: {error}", dir.display()))?;
        let command = match implementation {
            Implementation::Tidemark => tidemark(&programs.tidemark, &dir, config, mode),
            Implementation::Baseline => {
                tidemark(programs.baseline.as_ref().ok_or("there is no baseline")?, &dir, config, mode)
            }
            Implementation::Kafka => {
                let kafka = programs.kafka.as_ref().ok_or("Apache Kafka is not available")?;
                kafka.node(&dir, config, mode.flush_interval())?
            }
        };
        Ok(LaunchSpec { command, addr: SocketAddr::from((Ipv4Addr::LOCALHOST, port)), implementation, dir })
    }

    /// Adds a broker setting, given as `name=value`.
    pub(super) fn set(&mut self, setting: &str) {
        let option = if self.implementation == Implementation::Kafka { "--override" } else { "--set" };
        self.command.extend([option, setting].map(str::to_string));
    }

    /// By default Tidemark reserves half of its file descriptors for connections, which leaves too few for
    /// 10,000 partitions under a limit of 20,000.
    pub(super) fn limit_connections(&mut self) {
        if self.implementation != Implementation::Kafka {
            self.set("max.connections=1000");
        }
    }

    /// Sets the soft and the hard limit on open files. The shell replaces itself, so the process ID stays.
    pub(super) fn limit_open_files(&mut self, files: u64) {
        let script = format!("ulimit -n {files} && exec \"$@\"");
        self.command.splice(0..0, ["sh", "-c", &script, "sh"].map(str::to_string));
    }

    /// The file that receives the process's output.
    fn output_path(&self) -> PathBuf {
        self.dir.join("said")
    }
}

impl Drop for LaunchSpec {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.dir);
    }
}

impl Broker {
    /// Starts the broker and waits until it listens.
    pub(super) fn start(spec: LaunchSpec) -> Result<Broker, String> {
        let mut broker = Broker::spawn(spec)?;
        broker.wait()?;
        Ok(broker)
    }

    /// Starts the broker. Its output goes to a file, which is quoted if it fails.
    pub(super) fn spawn(spec: LaunchSpec) -> Result<Broker, String> {
        Ok(Broker { child: child(&spec)?, spec })
    }

    /// Restarts the broker on its existing data, killing it first if it is still running.
    pub(super) fn respawn(&mut self) -> Result<(), String> {
        self.kill();
        self.child = child(&self.spec)?;
        Ok(())
    }

    /// Waits until the broker listens.
    pub(super) fn wait(&mut self) -> Result<(), String> {
        let began = Instant::now();
        while TcpStream::connect_timeout(&self.spec.addr, Duration::from_millis(200)).is_err() {
            let ended = self.child.try_wait().ok().flatten();
            if ended.is_some() || began.elapsed() > START_TIMEOUT {
                return Err(self.failure("did not start"));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }

    /// Returns an error if the process has exited.
    pub(super) fn check(&mut self) -> Result<(), String> {
        match self.child.try_wait().map_err(|error| error.to_string())? {
            Some(status) => Err(self.failure(&format!("exited with {status}"))),
            None => Ok(()),
        }
    }

    /// An error message with the last lines of the broker's output.
    fn failure(&self, what: &str) -> String {
        let output = fs::read_to_string(self.spec.output_path()).unwrap_or_default();
        let tail: Vec<&str> = output.lines().rev().take(5).collect();
        format!("{:?} {what}: {}", self.spec.implementation, tail.join(" | "))
    }

    /// Whether the log directory has a partition of the topic, including one that is being deleted.
    pub(super) fn has_files_of(&self, topic: &str) -> bool {
        let prefix = format!("{topic}-");
        let mut entries = fs::read_dir(self.spec.dir.join("data")).into_iter().flatten().flatten();
        entries.any(|entry| entry.file_name().to_string_lossy().starts_with(&prefix))
    }

    /// Sends SIGKILL, unless the process has exited.
    pub(super) fn send_kill(&mut self) {
        let _ = self.child.kill();
    }

    /// Sends SIGKILL and waits for the process to exit.
    pub(super) fn kill(&mut self) {
        self.send_kill();
        let _ = self.child.wait();
    }

    /// Sends SIGTERM and waits for the process to exit.
    pub(super) fn stop(&mut self) -> Result<(), String> {
        let sent = Command::new("kill").args(["-TERM", &self.pid().to_string()]).status();
        sent.map_err(|error| format!("kill: {error}"))?;
        let began = Instant::now();
        while self.child.try_wait().map_err(|error| error.to_string())?.is_none() {
            if began.elapsed() > STOP_TIMEOUT {
                return Err(self.failure("did not stop"));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }

    pub(super) fn addr(&self) -> SocketAddr {
        self.spec.addr
    }

    pub(super) fn pid(&self) -> u32 {
        self.child.id()
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        self.kill();
    }
}

fn child(spec: &LaunchSpec) -> Result<Child, String> {
    let output_path = spec.output_path();
    let file = File::options().create(true).append(true).open(&output_path);
    let file = file.map_err(|error| format!("{}: {error}", output_path.display()))?;
    let errors = file.try_clone().map_err(|error| error.to_string())?;
    Command::new(&spec.command[0])
        .args(&spec.command[1..])
        .stdin(Stdio::null())
        .stdout(file)
        .stderr(errors)
        .spawn()
        .map_err(|error| format!("{}: {error}", spec.command[0]))
}

fn tidemark(program: &Path, dir: &Path, config: &NodeConfig, mode: Mode) -> Vec<String> {
    let mut command = vec![program.display().to_string()];
    let port = config.port;
    let mut settings = vec![
        format!("log.dirs={}", dir.join("data").display()),
        format!("log.flush.interval.messages={}", mode.flush_interval()),
    ];
    if config.controllers.len() == 1 {
        settings.push(format!("listeners=PLAINTEXT://127.0.0.1:{port}"));
    } else {
        let mut listeners = format!("listeners=PLAINTEXT://127.0.0.1:{port}");
        match config.controller_port() {
            Some(controller) => listeners += &format!(",CONTROLLER://127.0.0.1:{controller}"),
            None => settings.push("process.roles=broker".to_string()),
        }
        settings.extend([
            format!("node.id={}", config.id),
            listeners,
            "controller.listener.names=CONTROLLER".to_string(),
            format!("controller.quorum.voters={}", config.voters()),
            format!("tidemark.cluster.id={CLUSTER_ID}"),
        ]);
    }
    for setting in settings {
        command.extend(["--set".to_string(), setting]);
    }
    command
}

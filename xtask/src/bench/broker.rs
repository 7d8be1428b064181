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
}

/// The command, address and data directory of a broker.
pub(super) struct LaunchSpec {
    pub(super) command: Vec<String>,
    pub(super) addr: SocketAddr,
    dir: PathBuf,
}

/// A node's ID and ports. Every node is also a controller.
pub(super) struct NodeConfig {
    /// The node ID, from 1.
    pub(super) id: usize,
    /// The client listener port.
    pub(super) port: u16,
    /// The controller listener ports of all nodes, in ID order.
    pub(super) controllers: Vec<u16>,
}

impl NodeConfig {
    pub(super) fn controller_port(&self) -> u16 {
        self.controllers[self.id - 1]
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
            Implementation::Kafka => {
                let kafka = programs.kafka.as_ref().ok_or("Apache Kafka is not available")?;
                kafka.node(&dir, config, mode.flush_interval())?
            }
        };
        Ok(LaunchSpec { command, addr: SocketAddr::from((Ipv4Addr::LOCALHOST, port)), dir })
    }
}

impl LaunchSpec {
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
                let output = fs::read_to_string(self.spec.output_path()).unwrap_or_default();
                let tail: Vec<&str> = output.lines().rev().take(5).collect();
                return Err(format!("{} did not start: {}", self.spec.command[0], tail.join(" | ")));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }

    /// Sends SIGKILL, unless the process has exited.
    pub(super) fn kill(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// Sends SIGTERM and waits for the process to exit.
    pub(super) fn stop(&mut self) -> Result<(), String> {
        let sent = Command::new("kill").args(["-TERM", &self.pid().to_string()]).status();
        sent.map_err(|error| format!("kill: {error}"))?;
        let began = Instant::now();
        while self.child.try_wait().map_err(|error| error.to_string())?.is_none() {
            if began.elapsed() > STOP_TIMEOUT {
                return Err(format!("{} did not stop", self.spec.command[0]));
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
        let controller = config.controller_port();
        settings.extend([
            format!("node.id={}", config.id),
            format!("listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}"),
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

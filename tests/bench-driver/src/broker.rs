//! Configures, starts and stops a broker under measurement.

use super::Programs;
use super::rows::Mode;
use launcher::storage::CLUSTER_ID;
use launcher::{Process, Signal, free_port, listens, settings};
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// Timeout for a broker to start listening.
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for a clean shutdown, which closes every file.
const STOP_TIMEOUT: Duration = Duration::from_secs(300);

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
    controllers: Vec<u16>,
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
    /// The settings that Tidemark and Kafka have in common.
    pub(super) fn settings(&self) -> Vec<String> {
        settings::loopback_member(self.id, self.port, &self.controllers)
    }
}

/// A broker process. Dropping it kills the process and removes its data.
pub(super) struct Broker {
    process: Process,
    spec: LaunchSpec,
}

impl LaunchSpec {
    /// Prepares the empty data directory of a single-node cluster.
    pub(super) fn new(
        implementation: Implementation,
        mode: Mode,
        programs: &Programs,
    ) -> Result<LaunchSpec, String> {
        let config = NodeConfig { id: 1, port: free_port(), controllers: vec![free_port()] };
        LaunchSpec::for_node(&config, &programs.scratch, implementation, mode, programs)
    }

    /// Prepares a node's empty data directory below `parent`.
    pub(super) fn for_node(
        config: &NodeConfig,
        parent: &Path,
        implementation: Implementation,
        mode: Mode,
        programs: &Programs,
    ) -> Result<LaunchSpec, String> {
        let port = config.port;
        let dir = parent.join(format!("{implementation:?}-{port}").to_lowercase());
        let _ = fs::remove_dir_all(&dir);
        fs::create_dir_all(&dir).map_err(|error| format!("{}: {error}", dir.display()))?;
        let command = match implementation {
            Implementation::Tidemark => tidemark(&programs.tidemark, &dir, config, mode),
            Implementation::Baseline => {
                tidemark(programs.baseline.as_ref().ok_or("there is no baseline")?, &dir, config, mode)
            }
            Implementation::Kafka => {
                let kafka = programs.kafka.as_ref().ok_or("Apache Kafka is not available")?;
                super::kafka::node(kafka, &dir, config, mode.flush_interval())?
            }
        };
        let addr = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        Ok(LaunchSpec { command, addr, implementation, controllers: config.controllers.clone(), dir })
    }

    /// Adds a broker setting, given as `name=value`.
    pub(super) fn set(&mut self, setting: &str) {
        let option = if self.implementation == Implementation::Kafka { "--override" } else { "--set" };
        self.command.extend([option, setting].map(str::to_string));
    }

    /// Adds a listener with TLS 1.3 and one cipher suite to the node of a single-node cluster.
    pub(super) fn add_tls_listener(&mut self, port: u16, keystore: &Path) {
        let listeners = format!("SSL://127.0.0.1:{port},PLAINTEXT://{}", self.addr);
        for setting in [
            &format!("listeners={listeners},CONTROLLER://127.0.0.1:{}", self.controllers[0]),
            &format!("advertised.listeners={listeners}"),
            &format!("controller.quorum.voters={}", settings::loopback_voters(&self.controllers)),
            &format!("tidemark.cluster.id={CLUSTER_ID}"),
            "node.id=1",
            "controller.listener.names=CONTROLLER",
            "listener.security.protocol.map=SSL:SSL,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "ssl.keystore.type=PEM",
            &format!("ssl.keystore.location={}", keystore.display()),
            "ssl.enabled.protocols=TLSv1.3",
            "ssl.cipher.suites=TLS_AES_128_GCM_SHA256",
        ] {
            self.set(setting);
        }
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

    fn spawn(&self) -> Result<Process, String> {
        let mut command = Command::new(&self.command[0]);
        command.args(&self.command[1..]);
        Ok(Process::spawn(&format!("{:?}", self.implementation), &mut command, &self.dir.join("output"))?)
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
        Ok(Broker { process: spec.spawn()?, spec })
    }

    /// Restarts the broker on its existing data, killing it first if it is still running.
    pub(super) fn respawn(&mut self) -> Result<(), String> {
        self.kill();
        self.process = self.spec.spawn()?;
        Ok(())
    }

    /// Waits until the broker listens.
    pub(super) fn wait(&mut self) -> Result<(), String> {
        Ok(self.process.wait_until_ready(START_TIMEOUT, || listens(self.spec.addr.port()))?)
    }

    /// Returns an error if the process has exited.
    pub(super) fn check(&mut self) -> Result<(), String> {
        Ok(self.process.check()?)
    }

    /// Whether the log directory has a partition of the topic, including one that is being deleted.
    pub(super) fn has_files_of(&self, topic: &str) -> bool {
        let prefix = format!("{topic}-");
        let mut entries = fs::read_dir(self.log_dir()).into_iter().flatten().flatten();
        entries.any(|entry| entry.file_name().to_string_lossy().starts_with(&prefix))
    }

    pub(super) fn log_dir(&self) -> PathBuf {
        self.spec.dir.join("data")
    }

    pub(super) fn signal(&self, signal: Signal) -> Result<(), String> {
        Ok(self.process.signal(signal)?)
    }

    /// Sends SIGKILL, unless the process has exited.
    pub(super) fn send_kill(&mut self) {
        self.process.send_kill();
    }

    /// Sends SIGKILL and waits for the process to exit.
    pub(super) fn kill(&mut self) {
        self.process.ensure_killed();
    }

    /// Sends SIGTERM and waits for the process to exit.
    pub(super) fn stop(&mut self) -> Result<(), String> {
        self.process.terminate(STOP_TIMEOUT)?;
        Ok(())
    }

    pub(super) fn addr(&self) -> SocketAddr {
        self.spec.addr
    }

    pub(super) fn pid(&self) -> u32 {
        self.process.id()
    }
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
        settings.extend(config.settings());
        settings.push(format!("tidemark.cluster.id={CLUSTER_ID}"));
    }
    command.extend(settings::arguments(&settings).map(str::to_owned));
    command
}

//! A broker under test: a release binary with its own host and disk, which can be killed, stopped, paused and
//! restarted.
//!
//! ```text
//! down ──start──▶ starting ──prints "ready"──▶ up ──pause──▶ paused ──resume──▶ up
//!   ▲                └──────────┬──────────────┴───────────────┘
//!   └──── kill or stop ─────────┘                  an unexpected exit fails the run
//! ```

use crate::disk::Disk;
use crate::event_log::EventLog;
use crate::host::Host;
use crate::security::Security;
use launcher::{Process, Signal, read_log, settings, storage};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// The port of the client listener.
pub const CLIENT_PORT: u16 = 9092;

/// The port of the controller listener.
pub const CONTROLLER_PORT: u16 = 9093;

/// Timeout for a node to start or to shut down cleanly.
pub const START_STOP_TIMEOUT: Duration = Duration::from_secs(60);

/// The line that a supervised node prints once it serves clients.
const READY: &str = "ready";

/// A node.
pub struct Node {
    /// The first field, so that a drop kills the process before it releases the disk.
    process: Option<Process>,
    /// The node's host.
    pub host: Host,
    /// The node's disk.
    pub disk: Disk,
    binary: PathBuf,
    settings: Vec<String>,
    /// The file with the node's stderr, across all restarts.
    log: PathBuf,
    /// The file with the current process's stdout.
    stdout: PathBuf,
    paused: bool,
}

impl Node {
    /// Creates a combined broker and controller on `host`, with `hosts` as the voters, and formats its disk.
    pub fn new(
        host: &Host,
        hosts: &[Host],
        disk: Disk,
        binary: &Path,
        files: &Path,
        security: Option<&Security>,
    ) -> Result<Node, String> {
        let voters: Vec<String> =
            hosts.iter().map(|host| format!("{}@{}:{CONTROLLER_PORT}", host.id, host.address)).collect();
        let (address, data) = (host.address, disk.data());
        let mut settings = settings::member(host.id.into(), &voters.join(","));
        settings
            .extend(["process.roles=broker,controller".to_string(), format!("log.dirs={}", data.display())]);
        match security {
            Some(security) => {
                security.issue(host)?;
                settings.extend(security.settings(host));
            }
            None => settings.push(format!(
                "listeners=PLAINTEXT://{address}:{CLIENT_PORT},CONTROLLER://{address}:{CONTROLLER_PORT}"
            )),
        }
        let file = |end: &str| files.join(format!("node-{}.{end}", host.id));
        let (log, stdout) = (file("log"), file("out"));
        let node = Node {
            host: host.clone(),
            disk,
            binary: binary.to_owned(),
            settings,
            log,
            stdout,
            process: None,
            paused: false,
        };
        let users = security.into_iter().flat_map(Security::format_arguments);
        let options = settings::arguments(&node.settings).map(str::to_owned).chain(users);
        storage::format_with(&mut Command::new(binary), options)?;
        Ok(node)
    }

    /// Starts the process without waiting for it to serve.
    pub fn start(&mut self, events: &EventLog) -> Result<(), String> {
        assert!(self.process.is_none(), "node {} is already running", self.host.id);
        let (name, mut command) = (format!("node {}", self.host.id), self.host.command(&self.binary));
        command.args(settings::arguments(&self.settings));
        events.node("starting", self.host.id);
        self.process = Some(Process::spawn_supervised(&name, &mut command, &self.log, &self.stdout)?);
        Ok(())
    }

    /// Waits until the node serves clients.
    pub fn wait_until_serving(&mut self) -> Result<(), String> {
        let process = self.process.as_mut().expect("the node is running");
        Ok(process.wait_until_ready(START_STOP_TIMEOUT, || read_log(&self.stdout).trim_end() == READY)?)
    }

    /// Returns an error if the process has exited unexpectedly.
    pub fn check(&mut self) -> Result<(), String> {
        Ok(self.process.as_mut().map_or(Ok(()), Process::check)?)
    }

    /// Whether the node has a process.
    pub fn is_up(&self) -> bool {
        self.process.is_some()
    }

    /// The ID of the node's process, if it has one.
    pub fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(Process::id)
    }

    /// Sends SIGKILL. Unsynced writes survive in the page cache.
    pub fn kill(&mut self, events: &EventLog) -> Result<(), String> {
        self.check()?;
        self.process.take().expect("the node is running").kill()?;
        self.paused = false;
        events.node("killed", self.host.id);
        Ok(())
    }

    /// Sends SIGSTOP. The process is suspended, but its connections stay open.
    pub fn pause(&mut self) -> Result<(), String> {
        self.paused = true;
        self.signal(Signal::STOP)
    }

    /// Sends SIGCONT if the node is paused.
    pub fn resume(&mut self) -> Result<(), String> {
        match std::mem::take(&mut self.paused) {
            true => self.signal(Signal::CONT),
            false => Ok(()),
        }
    }

    /// Sends SIGTERM and waits for a clean shutdown.
    pub fn stop(&mut self, events: &EventLog) -> Result<(), String> {
        self.process.as_mut().expect("the node is running").stop(START_STOP_TIMEOUT)?;
        self.process = None;
        events.node("stopped", self.host.id);
        Ok(())
    }

    fn signal(&mut self, signal: Signal) -> Result<(), String> {
        self.check()?;
        Ok(self.process.as_ref().expect("the node is running").signal(signal)?)
    }
}

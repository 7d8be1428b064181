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
use launcher::{Process, Program, Signal, read_log, settings};
use std::path::Path;

/// The port of the client listener.
pub const CLIENT_PORT: u16 = 9092;

/// The port of the controller listener.
pub const CONTROLLER_PORT: u16 = 9093;

/// The line that a supervised node prints once it serves clients.
const READY: &str = "ready";

/// A node.
pub struct Node {
    /// The first field, so that a drop kills the process before it releases the disk.
    server: launcher::Node,
    /// The node's host.
    pub host: Host,
    /// The node's disk.
    pub disk: Disk,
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
        // Only the log is in `files`: the settings have overridden the data directory.
        let stem = files.join(format!("node-{}", host.id));
        let mut server = launcher::Node::new(Program::Tidemark(binary.into()), stem, CLIENT_PORT, settings);
        server.wrapper = host.wrapper().into();
        let users: Vec<String> = security.into_iter().flat_map(Security::format_arguments).collect();
        server.format(&Vec::from_iter(users.iter().map(String::as_str)))?;
        Ok(Node { server, host: host.clone(), disk, paused: false })
    }

    /// Starts the process without waiting for it to serve.
    pub fn start(&mut self, events: &EventLog) -> Result<(), String> {
        let (name, stdout) = (format!("node {}", self.host.id), self.server.log().with_extension("out"));
        events.node("starting", self.host.id);
        Ok(self.server.start_with(|command, log| Process::spawn_supervised(&name, command, log, &stdout))?)
    }

    /// Waits until the node serves clients.
    pub fn wait_until_serving(&mut self) -> Result<(), String> {
        let stdout = self.server.log().with_extension("out");
        Ok(self.server.wait_until(|| read_log(&stdout).trim_end() == READY)?)
    }

    /// Returns an error if the process has exited unexpectedly.
    pub fn check(&mut self) -> Result<(), String> {
        Ok(self.server.check()?)
    }

    /// The ID of the node's process, if it is up.
    pub fn pid(&self) -> Option<u32> {
        self.server.is_up().then(|| self.server.pid())
    }

    /// Sends SIGKILL. Unsynced writes survive in the page cache.
    pub fn kill(&mut self, events: &EventLog) -> Result<(), String> {
        self.server.kill()?;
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
        if std::mem::take(&mut self.paused) { self.signal(Signal::CONT) } else { Ok(()) }
    }

    /// Sends SIGTERM and waits for a clean shutdown.
    pub fn stop(&mut self, events: &EventLog) -> Result<(), String> {
        self.server.stop()?;
        events.node("stopped", self.host.id);
        Ok(())
    }

    fn signal(&mut self, signal: Signal) -> Result<(), String> {
        self.check()?;
        Ok(self.server.signal(signal)?)
    }
}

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
use crate::tools::{path_error, run};
use rustix::process::{Pid, Signal, kill_process};
use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// The ports of the broker listener and the controller listener.
pub const PORTS: (u16, u16) = (9092, 9093);

/// Timeout for a node to start or to shut down cleanly.
pub const START_STOP_TIMEOUT: Duration = Duration::from_secs(60);

/// The number of bytes shown from the end of a failed node's log.
const TAIL_BYTES: usize = 4000;

/// The line that a supervised node prints once it serves clients.
const READY: &str = "ready";

/// The polling interval while waiting for a node.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A node.
pub struct Node {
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
    child: Option<Child>,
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
            hosts.iter().map(|host| format!("{}@{}:{}", host.id, host.address, PORTS.1)).collect();
        let (address, data) = (host.address, disk.data());
        let mut settings = vec![
            "process.roles=broker,controller".to_string(),
            format!("node.id={}", host.id),
            format!("controller.quorum.voters={}", voters.join(",")),
            "controller.listener.names=CONTROLLER".to_string(),
            format!("log.dirs={}", data.display()),
        ];
        match security {
            Some(security) => {
                security.issue(host)?;
                settings.extend(security.settings(host));
            }
            None => settings.push(format!(
                "listeners=PLAINTEXT://{address}:{},CONTROLLER://{address}:{}",
                PORTS.0, PORTS.1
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
            child: None,
            paused: false,
        };
        let mut format = Command::new(binary);
        format.args(["format", "--cluster-id", "MkU3OEVBNTcwNTJENDM2Qk"]);
        node.settings.iter().for_each(|setting| _ = format.args(["--set", setting]));
        run(format.args(security.into_iter().flat_map(Security::format_arguments)))?;
        Ok(node)
    }

    /// Starts the process without waiting for it to serve.
    pub fn start(&mut self, events: &EventLog) -> Result<(), String> {
        assert!(self.child.is_none(), "node {} is already running", self.host.id);
        let log = File::options().create(true).append(true).open(&self.log);
        let log = log.map_err(|why| path_error(&self.log, why))?;
        let stdout = File::create(&self.stdout).map_err(|why| path_error(&self.stdout, why))?;
        let mut command = self.host.command(&self.binary);
        command.arg("--supervised");
        self.settings.iter().for_each(|setting| _ = command.args(["--set", setting]));
        // Its stdin closes when this program exits. A separate process group shields it from Ctrl-C.
        command.stdin(Stdio::piped()).stdout(stdout).stderr(log).process_group(0);
        events.node("starting", self.host.id);
        self.child = Some(command.spawn().map_err(|why| format!("node {}: {why}", self.host.id))?);
        Ok(())
    }

    /// Waits until the node serves clients.
    pub fn wait_until_serving(&mut self) -> Result<(), String> {
        let end = Instant::now() + START_STOP_TIMEOUT;
        while !std::fs::read_to_string(&self.stdout).is_ok_and(|stdout| stdout.trim_end() == READY) {
            self.check()?;
            if Instant::now() > end {
                return Err(self.failure("timed out during startup"));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    /// Returns an error if the process has exited unexpectedly.
    pub fn check(&mut self) -> Result<(), String> {
        let Some(child) = &mut self.child else { return Ok(()) };
        match child.try_wait() {
            Ok(None) => Ok(()),
            Ok(Some(status)) => Err(self.failure(&format!("exited unexpectedly: {status}"))),
            Err(why) => Err(self.failure(&why.to_string())),
        }
    }

    /// Whether the node has a process.
    pub fn is_up(&self) -> bool {
        self.child.is_some()
    }

    /// The ID of the node's process, if it has one.
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// Sends SIGKILL. Unsynced writes survive in the page cache.
    pub fn kill(&mut self, events: &EventLog) -> Result<(), String> {
        self.check()?;
        let mut child = self.child.take().expect("the node is running");
        child.kill().and_then(|()| child.wait()).map_err(|why| self.failure(&why.to_string()))?;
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
        self.signal(Signal::TERM)?;
        let end = Instant::now() + START_STOP_TIMEOUT;
        loop {
            let child = self.child.as_mut().expect("the node is running");
            match child.try_wait() {
                Ok(Some(status)) if status.success() => break,
                Ok(Some(status)) => return Err(self.failure(&format!("exited with {status} after SIGTERM"))),
                Ok(None) if Instant::now() > end => return Err(self.failure("timed out during shutdown")),
                Ok(None) => std::thread::sleep(POLL_INTERVAL),
                Err(why) => return Err(self.failure(&why.to_string())),
            }
        }
        self.child = None;
        events.node("stopped", self.host.id);
        Ok(())
    }

    fn signal(&mut self, signal: Signal) -> Result<(), String> {
        self.check()?;
        let child = self.child.as_ref().expect("the node is running");
        let pid = Pid::from_raw(child.id() as i32).expect("a valid process ID");
        kill_process(pid, signal).map_err(|why| self.failure(&why.to_string()))
    }

    fn failure(&self, what: &str) -> String {
        let log = std::fs::read_to_string(&self.log).unwrap_or_default();
        let from = log.char_indices().rev().nth(TAIL_BYTES).map_or(0, |(at, _)| at);
        format!("node {} {what}; the end of {}:\n{}", self.host.id, self.log.display(), &log[from..])
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if let Some(mut child) = self.child.take() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

//! One node of a local cluster: a child process of this binary that exits when the parent does.
//!
//! The parent stops a node by writing to its standard input. End of input has the same effect, so the nodes
//! shut down cleanly if the parent is killed. Each node has its own process group, so Ctrl-C reaches only the
//! parent, which forwards it.

use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStderr, ChildStdin, Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex};
use tokio::sync::mpsc;

/// The line that a node prints on standard output once it serves clients.
pub const READY: &str = "ready";

/// Maximum length of a forwarded log line, in bytes. Longer lines are split.
const LINE_BYTES_MAX: u64 = 64 * 1024;

/// An event in the life of a node.
pub enum NodeEvent {
    /// The node serves clients.
    Ready,
    /// The node's process has exited.
    Exited(ExitStatus),
}

/// A handle to a node's process.
pub struct Node {
    /// The node's standard input, or `None` once it has been closed.
    input: Option<ChildStdin>,
    /// The thread that forwards the log locks the process only to collect its exit status.
    child: Arc<Mutex<Child>>,
    pid: u32,
    /// A shutdown has been requested. A second request would interrupt it.
    is_stopping: bool,
    was_killed: bool,
}

impl Node {
    /// Starts node `id` with these arguments and environment variables. Its log is forwarded to standard
    /// error, and its events are sent to `changes`.
    pub fn start(
        program: &Path,
        id: u16,
        arguments: &[String],
        variables: &[(String, String)],
        changes: &mpsc::Sender<(u16, NodeEvent)>,
    ) -> std::io::Result<Node> {
        let mut command = Command::new(program);
        command.arg("--supervised").args(arguments).envs(variables.iter().cloned()).process_group(0);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn()?;
        let input = child.stdin.take();
        let stdout = child.stdout.take().expect("stdout is piped");
        let log = child.stderr.take().expect("stderr is piped");
        let (pid, child) = (child.id(), Arc::new(Mutex::new(child)));
        let ready_sender = changes.clone();
        let stdout_reader = std::thread::spawn(move || {
            for line in BufReader::new(stdout).lines().map_while(Result::ok) {
                if line == READY {
                    let _ = ready_sender.blocking_send((id, NodeEvent::Ready));
                }
            }
        });
        let (changes, waited) = (changes.clone(), Arc::clone(&child));
        std::thread::spawn(move || {
            forward_log(id, log);
            // The exit must be the last event of this process, because the node may be started again.
            let _ = stdout_reader.join();
            let ended = waited.lock().expect("a panic ends the process").wait();
            let _ =
                changes.blocking_send((id, NodeEvent::Exited(ended.expect("the node is a child process"))));
        });
        Ok(Node { input, child, pid, is_stopping: false, was_killed: false })
    }

    /// The process ID.
    pub fn pid(&self) -> u32 {
        self.pid
    }

    /// Requests a clean shutdown. Does nothing if the node is stopping or has already exited.
    pub fn stop(&mut self) {
        if let Some(input) = self.input.as_mut().filter(|_| !std::mem::replace(&mut self.is_stopping, true)) {
            let _ = input.write_all(b".");
        }
    }

    /// Sends SIGKILL. Does nothing if the node has already exited.
    pub fn kill(&mut self) {
        self.was_killed = true;
        let _ = self.child.lock().expect("a panic ends the process").kill();
    }

    /// Whether [`Node::kill`] was called.
    pub fn was_killed(&self) -> bool {
        self.was_killed
    }

    /// Closes the node's standard input. After `stop`, this acts as a second signal and ends the node at
    /// once.
    pub fn abort(&mut self) {
        self.input = None;
    }
}

/// Forwards a node's log until the node exits.
fn forward_log(id: u16, log: ChildStderr) {
    let mut log = BufReader::new(log);
    let mut line = Vec::new();
    while matches!((&mut log).take(LINE_BYTES_MAX).read_until(b'\n', &mut line), Ok(read) if read > 0) {
        let text = String::from_utf8_lossy(&line);
        eprintln!("node {id} | {}", text.trim_end());
        line.clear();
    }
}

//! The subcommands that control the nodes of a running `tidemark local`, and the socket that they use.
//!
//! The supervising process listens on a Unix socket in the cluster's directory, which only its user can open.
//! A connection carries one request and one response, each a line of JSON.

use crate::arguments::LOCAL_DATA;
use crate::commands::admin::report::{Table, optional};
use crate::commands::bootstrap;
use crate::commands::consume::output::Output;
use crate::exit::Exit;
use clap::Subcommand;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::fs::{File, Permissions};
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};

/// The socket's name in the cluster's directory.
const SOCKET: &str = "control.sock";
/// The longest request or response, in bytes.
const LINE_BYTES_MAX: u64 = 64 << 10;
/// The time that a client has to send its request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The time that a client waits for a node to start or stop.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
/// The time that a client command waits for the addresses of the nodes. The cluster may be suspended.
const ADDRESSES_TIMEOUT: Duration = Duration::from_secs(1);

/// The subcommands of `tidemark local`.
#[derive(Clone, Copy, Debug, Subcommand)]
pub enum Action {
    /// List the nodes of the running cluster with their addresses and process IDs.
    Status {
        /// The format of the list.
        #[arg(long, value_enum, value_name = "FORMAT", default_value = "text")]
        output: Output,
    },
    /// Add a node that is only a broker, and wait until it is ready. Later starts of the cluster include it.
    Add,
    /// Kill a node with SIGKILL, as a crash would.
    Kill {
        /// The node's ID.
        node: u16,
    },
    /// Shut a node down cleanly.
    Stop {
        /// The node's ID.
        node: u16,
    },
    /// Start a node that has exited, and wait until it is ready.
    Start {
        /// The node's ID.
        node: u16,
    },
    /// Shut a node down if it is running, and start it again.
    Restart {
        /// The node's ID.
        node: u16,
    },
}

/// A request to the supervising process. It responds when the node has reached the requested state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    Status,
    Kill(u16),
    Stop(u16),
    Start(u16),
    /// Adds a node with an ID above all others.
    Add,
}

/// The states of all nodes, or the reason why the request failed.
pub type Response = Result<Vec<NodeStatus>, String>;

/// A request, and where to send its response.
pub type Call = (Request, oneshot::Sender<Response>);

/// The state of a node. The names of the fields are those of `--output json`.
#[derive(Debug, Serialize, Deserialize)]
pub struct NodeStatus {
    pub node: u16,
    /// `starting`, `running`, `stopping` or `stopped`.
    pub state: String,
    pub pid: Option<u32>,
    pub address: String,
}

/// Performs a subcommand on the cluster in `data`.
pub fn run(data: &Path, action: Action) -> Result<(), Exit> {
    let start = |node: u16| {
        let pid =
            call(data, Request::Start(node))?.iter().find(|status| status.node == node).and_then(|s| s.pid);
        Ok(format!(
            "node {node} is running{}\n",
            pid.map(|pid| format!(" with pid {pid}")).unwrap_or_default()
        ))
    };
    bootstrap::print(&match action {
        Action::Status { output: Output::Text } => table(&call(data, Request::Status)?),
        Action::Status { output: Output::Json } => json_line(&call(data, Request::Status)?),
        Action::Add => {
            let added = call(data, Request::Add)?.pop().map(|it| (it.node, it.address));
            added
                .map(|(node, address)| format!("node {node} is running and listens on {address}\n"))
                .unwrap_or_default()
        }
        Action::Kill { node } => {
            call(data, Request::Kill(node)).map(|_| format!("node {node} is killed\n"))?
        }
        Action::Stop { node } => {
            call(data, Request::Stop(node)).map(|_| format!("node {node} is stopped\n"))?
        }
        Action::Start { node } => start(node)?,
        Action::Restart { node } => call(data, Request::Stop(node)).and_then(|_| start(node))?,
    })
}

/// The addresses of the nodes, if a cluster is running in the default directory.
pub fn addresses() -> Vec<String> {
    let response = exchange(Path::new(LOCAL_DATA), Request::Status, ADDRESSES_TIMEOUT);
    response.into_iter().flatten().flatten().map(|node| node.address).collect()
}

fn table(nodes: &[NodeStatus]) -> String {
    let mut table = Table::new(["NODE", "STATE", "PID", "ADDRESS"]);
    nodes.iter().for_each(|it| table.row([&it.node, &it.state, &optional(it.pid), &it.address]));
    table.render()
}

fn exchange(data: &Path, request: Request, timeout: Duration) -> io::Result<Response> {
    let mut stream = with_socket_path(data, |path| UnixStream::connect(path))?;
    // This precedes the request, because macOS rejects the option once the peer has closed the connection.
    stream.set_read_timeout(Some(timeout))?;
    stream.write_all(json_line(&request).as_bytes())?;
    read_line(&stream)
}

fn call(data: &Path, request: Request) -> Result<Vec<NodeStatus>, Exit> {
    let response = exchange(data, request, RESPONSE_TIMEOUT).unwrap_or_else(|error| {
        Err(match error.kind() {
            ErrorKind::NotFound | ErrorKind::ConnectionRefused => format!(
                "no local cluster is ready in {}: start one with `tidemark local`, or pass its directory with \
                 --data",
                data.display()
            ),
            ErrorKind::WouldBlock | ErrorKind::TimedOut => format!(
                "the node has not reached that state after {} s: see the output of `tidemark local`; a node \
                 starts only while a majority of the controllers is running",
                RESPONSE_TIMEOUT.as_secs()
            ),
            ErrorKind::UnexpectedEof => "`tidemark local` has exited".to_owned(),
            _ => format!("{}: {error}", data.join(SOCKET).display()),
        })
    });
    response.map_err(Exit::Client)
}

/// The listening socket. Dropping it removes its file.
pub struct Listener(PathBuf);

impl Listener {
    /// Replaces the socket of an earlier run, and forwards requests to `calls`. The caller's nodes must hold
    /// the locks of their directories, so that no other cluster is using `data`.
    pub fn start(data: &Path, calls: mpsc::Sender<Call>) -> io::Result<Listener> {
        let path = data.join(SOCKET);
        let _ = std::fs::remove_file(&path);
        let listener = with_socket_path(data, |path| UnixListener::bind(path))?;
        std::fs::set_permissions(&path, Permissions::from_mode(0o600))?;
        std::thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let calls = calls.clone();
                // If the system denies the thread, this closes the connection and the cluster keeps running.
                let _ = std::thread::Builder::new().spawn(move || serve(stream, &calls));
            }
        });
        Ok(Listener(path))
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

/// Handles one connection. A failure only closes it.
fn serve(mut stream: UnixStream, calls: &mpsc::Sender<Call>) -> Option<()> {
    stream.set_read_timeout(Some(REQUEST_TIMEOUT)).ok()?;
    let (respond, response) = oneshot::channel();
    calls.blocking_send((read_line(&stream).ok()?, respond)).ok()?;
    stream.write_all(json_line(&response.blocking_recv().ok()?).as_bytes()).ok()
}

/// Calls `open` with a path of the socket. A socket's path is limited to about 100 bytes, so on Linux this
/// one goes through a descriptor of the directory.
fn with_socket_path<T>(data: &Path, open: impl FnOnce(&Path) -> io::Result<T>) -> io::Result<T> {
    if !cfg!(target_os = "linux") {
        return open(&data.join(SOCKET));
    }
    let dir = File::open(data)?;
    open(Path::new(&format!("/proc/self/fd/{}/{SOCKET}", dir.as_raw_fd())))
}

fn json_line(message: &impl Serialize) -> String {
    serde_json::to_string(message).expect("the message has only strings and numbers") + "\n"
}

fn read_line<T: DeserializeOwned>(stream: &UnixStream) -> io::Result<T> {
    let mut line = String::new();
    BufReader::new(stream.take(LINE_BYTES_MAX)).read_line(&mut line)?;
    Ok(serde_json::from_str(&line)?)
}

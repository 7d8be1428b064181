//! The nodes of the measured cluster. They are local processes, so a benchmark can signal them.

use crate::arguments::Arguments;
use std::net::SocketAddr;
use std::process::Command;

/// A node of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Node {
    /// `node.id`.
    pub(crate) id: i32,
    /// The client listener address.
    pub(crate) addr: SocketAddr,
    pub(crate) pid: u32,
}

impl Node {
    /// Sends SIGKILL. `/proc` keeps the process's CPU time until its parent reaps it.
    pub(crate) fn kill(&self) -> Result<(), String> {
        self.signal("KILL")
    }

    /// Sends a signal, named without the `SIG` prefix.
    pub(crate) fn signal(&self, name: &str) -> Result<(), String> {
        let killed = Command::new("kill").args([&format!("-{name}"), &self.pid.to_string()]).status();
        match killed {
            Ok(status) if status.success() => Ok(()),
            Ok(status) => Err(format!("kill -{name} of node {}: {status}", self.id)),
            Err(error) => Err(format!("kill: {error}")),
        }
    }
}

/// `--nodes ID=ADDRESS=PID,…`
pub(crate) fn nodes(arguments: &Arguments) -> Result<Vec<Node>, String> {
    let text = arguments.text("nodes")?;
    let node = |word: &str| {
        let mut parts = word.split('=');
        let node = Node {
            id: parts.next()?.parse().ok()?,
            addr: parts.next()?.parse().ok()?,
            pid: parts.next()?.parse().ok()?,
        };
        parts.next().is_none().then_some(node)
    };
    text.split(',')
        .map(|word| node(word).ok_or_else(|| format!("invalid node {word:?}: expected ID=ADDRESS=PID")))
        .collect()
}

/// `--beside PID,…`: processes of the other interleaved subject, which do not count as background load.
pub(crate) fn beside(arguments: &Arguments) -> Result<Vec<u32>, String> {
    let text: String = arguments.or("beside", String::new())?;
    let words = text.split(',').filter(|word| !word.is_empty());
    words.map(|word| word.parse().map_err(|_| format!("invalid process ID {word:?}"))).collect()
}

/// The nodes' addresses as a `bootstrap.servers` value.
pub(crate) fn addresses<'a>(nodes: impl IntoIterator<Item = &'a Node>) -> String {
    let addresses: Vec<String> = nodes.into_iter().map(|node| node.addr.to_string()).collect();
    addresses.join(",")
}

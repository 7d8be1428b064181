//! Reports the node's state to systemd, for a unit with `Type=notify` (sd_notify(3)).

use std::ffi::OsStr;
use std::io;
#[cfg(target_os = "linux")]
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;
use tracing::warn;

/// Maximum wait for room in systemd's socket.
const SEND_TIMEOUT: Duration = Duration::from_secs(1);

/// What the node reports.
#[derive(Clone, Copy)]
pub enum State {
    /// The node cannot join its cluster until other nodes run. Its start counts as complete, because an
    /// operator who starts one node after another would otherwise wait for the first one forever.
    Waiting,
    Serving,
    Stopping,
}

/// Does nothing unless `NOTIFY_SOCKET` is set.
pub fn notify(state: State) {
    let Some(socket) = std::env::var_os("NOTIFY_SOCKET").filter(|name| !name.is_empty()) else { return };
    let message = match state {
        State::Waiting => "READY=1\nSTATUS=waiting for a majority of the controllers\n",
        State::Serving => "READY=1\nSTATUS=serving\n",
        State::Stopping => "STOPPING=1\nSTATUS=shutting down\n",
    };
    if let Err(error) = send(&socket, message) {
        warn!(?socket, %error, "cannot notify systemd");
    }
}

fn send(socket: &OsStr, message: &str) -> io::Result<()> {
    let address = match socket.as_bytes().strip_prefix(b"@") {
        #[cfg(target_os = "linux")]
        Some(name) => SocketAddr::from_abstract_name(name)?,
        _ => SocketAddr::from_pathname(socket)?,
    };
    let sender = UnixDatagram::unbound()?;
    sender.set_write_timeout(Some(SEND_TIMEOUT))?;
    sender.send_to_addr(message.as_bytes(), &address).map(drop)
}

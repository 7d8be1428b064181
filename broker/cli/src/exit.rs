//! The reasons why the process exits, and their exit codes, which scripts and supervisors rely on.
//!
//! A requested shutdown exits with 0, even if the clean-shutdown file could not be written or startup had not
//! finished. No acknowledged data is lost, a warning says that the next start runs log recovery, and a
//! supervisor has no reason to restart the process.

use formatter::StartError;
use runtime::OfflineReason;
use std::fmt;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// The exit code after a second signal.
pub(crate) const INTERRUPTED: u8 = 6;

/// A reason to exit with a non-zero code.
#[derive(Debug)]
pub enum Exit {
    /// Code 1: `tidemark status`, `doctor` or `log` found a problem and has already printed it.
    Unhealthy,
    /// Code 1: `tidemark schemas check` found the schema incompatible and has already printed why.
    Incompatible,
    /// Code 2: the command line or the settings are invalid. A restart does not help.
    Usage(String),
    /// Code 3: a listener's address is in use or cannot be bound.
    Address(String),
    /// Code 4: the data directory cannot be used, or another process is using it.
    Directory {
        /// The data directory.
        path: PathBuf,
        /// The reason why it cannot be used.
        why: String,
    },
    /// Code 5: the disk failed, a log or the metadata is unusable, or another process registered with this
    /// node ID. A restart recovers the acknowledged records.
    Fatal(OfflineReason),
    /// Code 6: a second signal interrupted the shutdown. The next start runs log recovery.
    ShutdownInterrupted,
    /// Code 6: a second signal interrupted a client command that was still finishing after the first one.
    ClientInterrupted(String),
    /// Code 7: a node of a local cluster failed.
    Node(String),
    /// Code 8: a client command failed.
    Client(String),
}

impl Exit {
    /// The exit for a failed broker start.
    pub fn start(error: &StartError, data_dir: &Path) -> Exit {
        match error {
            StartError::Settings(why) => Exit::Usage(why.clone()),
            StartError::Listen { error: why, .. } => {
                Exit::Address(format!("{error}{}", bind_error_hint(why.kind())))
            }
            _ => Exit::Directory { path: data_dir.to_owned(), why: error.to_string() },
        }
    }

    /// The process exit code.
    pub fn code(&self) -> ExitCode {
        ExitCode::from(match self {
            Exit::Unhealthy | Exit::Incompatible => 1,
            Exit::Usage(_) => 2,
            Exit::Address(_) => 3,
            Exit::Directory { .. } => 4,
            Exit::Fatal(_) => 5,
            Exit::ShutdownInterrupted | Exit::ClientInterrupted(_) => INTERRUPTED,
            Exit::Node(_) => 7,
            Exit::Client(_) => 8,
        })
    }
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Exit::Usage(why)
            | Exit::Address(why)
            | Exit::ClientInterrupted(why)
            | Exit::Node(why)
            | Exit::Client(why) => f.write_str(why),
            Exit::Directory { path, why } => write!(f, "data directory {}: {why}", path.display()),
            Exit::Unhealthy => f.write_str("the cluster is unhealthy"),
            Exit::Incompatible => f.write_str("the schema is incompatible"),
            Exit::ShutdownInterrupted => {
                f.write_str("a second signal interrupted the shutdown: the next start runs log recovery")
            }
            Exit::Fatal(OfflineReason::SyncFailed) => f.write_str(
                "an fsync failed: check the disk and the logged error; the next start runs log recovery",
            ),
            Exit::Fatal(OfflineReason::WriteFailed) => f.write_str(
                "a write failed: check the disk and the logged error; the next start runs log recovery",
            ),
            Exit::Fatal(OfflineReason::Unreadable) => f.write_str("a log cannot be read: check the disk"),
            Exit::Fatal(OfflineReason::Damaged) => f.write_str("a log is corrupt and cannot be used"),
            Exit::Fatal(OfflineReason::MetadataFailed) => {
                f.write_str("the cluster metadata cannot be read or applied")
            }
            Exit::Fatal(OfflineReason::Displaced) => {
                f.write_str("another process is registered under this node.id")
            }
        }
    }
}

/// The remedy to append to a bind error.
fn bind_error_hint(why: ErrorKind) -> &'static str {
    match why {
        ErrorKind::AddrInUse => {
            "; if another broker uses the address, stop it, or set listeners to a different address"
        }
        ErrorKind::AddrNotAvailable => {
            "; this machine does not have that address: set listeners to a local address, and \
             advertised.listeners to the address that clients connect to"
        }
        ErrorKind::PermissionDenied => "; ports below 1024 require root or CAP_NET_BIND_SERVICE",
        _ => "",
    }
}

#[cfg(test)]
#[path = "exit_test.rs"]
mod tests;

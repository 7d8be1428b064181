//! The reasons for which a broker cannot start.

use log::DirectoryError;
use std::io;
use std::net::SocketAddr;

/// Why a broker can't start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The settings are invalid or unsupported.
    #[error("{0}")]
    Settings(String),
    /// A listener cannot be bound.
    #[error("can't listen on {addr}: {error}")]
    Listen {
        /// The listener's address.
        addr: SocketAddr,
        /// The cause.
        error: io::Error,
    },
    /// The data directory is in use, unreadable, or another node's.
    #[error(transparent)]
    Directory(DirectoryError),
    /// The data directory belongs to another node or cluster.
    #[error("{0}")]
    Identity(String),
    /// The metadata can't be recovered.
    #[error("{0}")]
    Metadata(String),
}

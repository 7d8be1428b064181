//! The reasons for which a broker cannot start.

use log::DirectoryError;
use std::net::SocketAddr;
use std::{fmt, io};

/// Why a broker can't start.
#[derive(Debug)]
pub enum StartError {
    /// The settings are invalid or unsupported.
    Settings(String),
    /// A listener cannot be bound.
    Listen {
        /// The listener's address.
        addr: SocketAddr,
        /// The cause.
        error: io::Error,
    },
    /// The data directory is in use, unreadable, or another node's.
    Directory(DirectoryError),
    /// The data directory belongs to another node or cluster.
    Identity(String),
    /// The metadata can't be recovered.
    Metadata(String),
}

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StartError::Settings(why) => f.write_str(why),
            StartError::Listen { addr, error } => write!(f, "can't listen on {addr}: {error}"),
            StartError::Directory(error) => error.fmt(f),
            StartError::Identity(why) | StartError::Metadata(why) => f.write_str(why),
        }
    }
}

impl std::error::Error for StartError {}

//! Errors for connections and calls.

use protocol::{BodyError, EncodeError};
use std::{fmt, io};

/// A connection could not be opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConnectError {
    /// An OS error, such as connection refused, reset or unreachable.
    #[error("connect: {0}")]
    Failed(io::ErrorKind),
    /// The connection was not established before the deadline.
    #[error("connect: timed out")]
    TimedOut,
}

/// A call returned no response. Only `Encode`, `Unspoken` and `Busy` guarantee that the broker did not
/// process the request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The request cannot be encoded at that version. Nothing was sent.
    #[error("cannot encode the request: {0}")]
    Encode(EncodeError),
    /// The client and the broker support no common version of the request. Nothing was sent.
    #[error("the broker supports no version of the request that this client supports")]
    Unspoken,
    /// The connection has the maximum number of requests in flight. Nothing was sent.
    #[error("too many requests in flight")]
    Busy,
    /// Either side closed the connection, or it failed.
    #[error("{0}")]
    Closed(Ending),
    /// No response arrived before the deadline. The connection stays open, so the response may still arrive.
    #[error("request timed out")]
    TimedOut,
    /// The response cannot be decoded at the request's version.
    #[error("cannot decode the response: {0}")]
    Answer(BodyError),
}

/// The reason a connection ended, as seen by the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The client closed the connection.
    Here,
    /// The broker closed the connection without an I/O error.
    There,
    /// An I/O error occurred.
    Failed(io::ErrorKind),
    /// The broker sent a frame with an invalid length.
    Length(i32),
    /// The broker sent a response out of request order.
    Order {
        /// The expected correlation ID.
        due: i32,
        /// The received correlation ID.
        came: i32,
    },
}

impl Ending {
    /// Whether the invalid length is the start of a TLS alert or handshake record.
    pub(crate) fn is_tls_record(&self) -> bool {
        matches!(self, Ending::Length(length) if matches!(length.to_be_bytes(), [0x15 | 0x16, 3, ..]))
    }
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ending::Here => f.write_str("closed by the client"),
            Ending::There => f.write_str("closed by the broker"),
            Ending::Failed(kind) => write!(f, "connection lost: {kind}"),
            Ending::Length(_) if self.is_tls_record() => {
                f.write_str("the listener uses TLS: set security.protocol to SSL or SASL_SSL")
            }
            Ending::Length(length) => write!(f, "invalid response length of {length} bytes"),
            Ending::Order { due, came } => write!(f, "received correlation ID {came}, expected {due}"),
        }
    }
}

//! Errors for connections and calls.

use protocol::{BodyError, EncodeError};
use std::{fmt, io};

/// A connection could not be opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectError {
    /// An OS error, such as connection refused, reset or unreachable.
    Failed(io::ErrorKind),
    /// The connection was not established before the deadline.
    TimedOut,
}

/// A call returned no response. Only `Encode`, `Unspoken` and `Busy` guarantee that the broker did not
/// process the request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallError {
    /// The request cannot be encoded at that version. Nothing was sent.
    Encode(EncodeError),
    /// The client and the broker support no common version of the request. Nothing was sent.
    Unspoken,
    /// The connection has the maximum number of requests in flight. Nothing was sent.
    Busy,
    /// Either side closed the connection, or it failed.
    Closed(Ending),
    /// No response arrived before the deadline. The connection stays open, so the response may still arrive.
    TimedOut,
    /// The response cannot be decoded at the request's version.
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

impl fmt::Display for ConnectError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConnectError::Failed(kind) => write!(f, "connect: {kind}"),
            ConnectError::TimedOut => f.write_str("connect: timed out"),
        }
    }
}

impl fmt::Display for CallError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CallError::Encode(why) => write!(f, "cannot encode the request: {why}"),
            CallError::Unspoken => {
                f.write_str("the broker supports no version of the request that this client supports")
            }
            CallError::Busy => f.write_str("too many requests in flight"),
            CallError::Closed(ending) => ending.fmt(f),
            CallError::TimedOut => f.write_str("request timed out"),
            CallError::Answer(why) => write!(f, "cannot decode the response: {why}"),
        }
    }
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ending::Here => f.write_str("closed by the client"),
            Ending::There => f.write_str("closed by the broker"),
            Ending::Failed(kind) => write!(f, "connection lost: {kind}"),
            Ending::Length(length) => write!(f, "invalid response length of {length} bytes"),
            Ending::Order { due, came } => write!(f, "received correlation ID {came}, expected {due}"),
        }
    }
}

impl std::error::Error for ConnectError {}
impl std::error::Error for CallError {}

//! The socket of an HTTP connection, which can be reset.

use crate::node::Reader;
use std::io;
use tokio::io::AsyncWrite;

/// Both halves of a client's connection.
pub struct Socket {
    /// The read half.
    pub reader: Reader,
    /// The write half.
    pub writer: Box<dyn SocketWriter>,
}

/// The write half of a [`Socket`].
pub trait SocketWriter: AsyncWrite + Send + Unpin {
    /// Chooses whether the client gets a reset instead of the end of the stream, when the socket is dropped
    /// or the process is killed.
    fn set_reset_on_close(&mut self, resets: bool) -> io::Result<()>;
}

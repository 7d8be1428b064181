//! Shows an observer what processes write to and read from their sockets. A tap changes neither the run nor
//! its hash.

use super::connection::Side;
use crate::runtime::{NodeId, State, World};

/// Receives each socket call. It runs under the world's lock, so it must not call the world.
pub(super) type Tap = Box<dyn FnMut(&SocketCall<'_>) + Send>;

/// A successful call on one end of a connection.
pub struct SocketCall<'a> {
    /// True simulated time.
    pub at_nanos: u64,
    /// Number of the connection, unique in a world.
    pub connection: u64,
    /// The calling end: 0 is the client, 1 the server.
    pub side: usize,
    /// What the call did.
    pub transfer: Transfer<'a>,
}

/// What a socket call did.
pub enum Transfer<'a> {
    /// The kernel accepted these bytes.
    Written {
        /// The calling machine.
        from: NodeId,
        /// Its peer.
        to: NodeId,
        /// The bytes.
        data: &'a [u8],
    },
    /// The process read this many bytes.
    Read(usize),
    /// The process dropped its reading half or its writing half.
    Dropped,
}

impl World {
    /// Passes every later socket call to `tap`.
    pub fn tap_sockets(&self, tap: impl FnMut(&SocketCall<'_>) + Send + 'static) {
        self.shared.lock().net.tap = Some(Box::new(tap));
    }
}

impl State {
    pub(super) fn tap(&mut self, connection: u64, side: Side, transfer: Transfer<'_>) {
        if let Some(tap) = &mut self.net.tap {
            tap(&SocketCall { at_nanos: self.queue.now(), connection, side, transfer });
        }
    }
}

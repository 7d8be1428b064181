//! The sizes of the kernel's socket buffers.
//!
//! Kafka's defaults are fixed sizes, which limit the throughput of a link with a long round trip. Tidemark
//! reports the same defaults, but applies only a size that is set. The kernel adjusts the others.

use super::broker::BrokerSettings;
use super::static_configs::StaticConfigs;

/// The buffer sizes that are set, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SocketBuffers {
    /// `socket.send.buffer.bytes`, for accepted connections.
    pub send: Option<u32>,
    /// `socket.receive.buffer.bytes`, for accepted connections.
    pub receive: Option<u32>,
    /// `replica.socket.receive.buffer.bytes`, for the connections of replica fetchers.
    pub replica_receive: Option<u32>,
}

impl BrokerSettings {
    /// The sizes of the socket buffers.
    pub fn socket_buffers(&self) -> SocketBuffers {
        let given = StaticConfigs(&self.given);
        let size = |name| u32::try_from(given.optional(name)?.number()).ok().filter(|bytes| *bytes > 0);
        SocketBuffers {
            send: size("socket.send.buffer.bytes"),
            receive: size("socket.receive.buffer.bytes"),
            replica_receive: size("replica.socket.receive.buffer.bytes"),
        }
    }
}

#[cfg(test)]
#[path = "socket_buffers_test.rs"]
mod tests;

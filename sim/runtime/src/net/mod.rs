//! Simulated TCP: ordered streams over links that delay, lose, block and reset.
//!
//! Processes see the same behavior as on Linux. A connect to a closed port is refused after a round trip, and
//! one to an unreachable host hangs for 127 seconds. Writes block when the window is full. A killed peer
//! sends a reset, and one that lost power sends nothing. Loss and partitions delay data but never leave a gap
//! in a stream.

mod connection;
mod connections;
mod control;
mod dial;
mod fabric;
mod last_request;
mod listener;
mod params;
mod stream;
mod tap;
mod traffic;
mod wire;

pub use control::NetControl;
pub use dial::Dial;
pub use listener::SimListener;
pub use params::{Latency, LinkParams, NetParams};
pub use stream::{SimReader, SimStream, SimWriter};
pub use traffic::Traffic;

pub(crate) use fabric::{Fabric, NetDue};
pub use tap::{SocketCall, Transfer};

#[cfg(test)]
#[path = "net_test.rs"]
mod tests;

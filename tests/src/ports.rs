//! Chooses the loopback ports of the brokers under test.

use std::net::TcpListener;
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

/// Below the ephemeral ports, which the kernel may give to another socket before the broker binds them.
const PORTS: Range<u32> = 10_000..19_000;

/// The distance between the first ports of two test programs with consecutive process IDs.
const STRIDE: u32 = 487;

/// Returns a port that is free now. A process gets a port again only after all others in the range.
pub fn free_port() -> u16 {
    static TAKEN: AtomicU32 = AtomicU32::new(0);
    let count = PORTS.end - PORTS.start;
    let first = std::process::id() % count * STRIDE;
    (0..count)
        .map(|_| PORTS.start + (first + TAKEN.fetch_add(1, Ordering::Relaxed)) % count)
        .map(|port| u16::try_from(port).expect("a port number"))
        .find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok())
        .expect("a free port")
}

#[cfg(test)]
#[path = "ports_test.rs"]
mod tests;

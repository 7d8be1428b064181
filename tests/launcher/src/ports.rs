//! Chooses the loopback ports of the nodes.
//!
//! A node's port is unbound before its start and during a restart, and no other test may take it then. So a
//! process reserves blocks of TCP ports, by binding the UDP port with the block's first number until it
//! exits.

use socket2::{Domain, Socket, Type};
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::ops::Range;
use std::sync::Mutex;

/// Below the ephemeral ports, which the kernel may give to another socket before the node binds them.
const PORTS: Range<u16> = 10_000..19_000;

/// The number of ports in a block.
const BLOCK: u16 = 100;

/// Returns a port that is free now. Other processes do not get it while this one runs, and this one gets it
/// again only after all others in the range. Panics if there is none.
pub fn free_port() -> u16 {
    static ALLOCATOR: Mutex<Allocator> = Mutex::new(Allocator::new());
    let port = ALLOCATOR.lock().expect("the allocator does not panic").take();
    port.unwrap_or_else(|| panic!("no free port in {PORTS:?}"))
}

struct Allocator {
    reservations: Vec<UdpSocket>,
    /// The ports of all reserved blocks.
    ports: Vec<u16>,
    /// The index in `ports` of the next candidate.
    next: usize,
}

impl Allocator {
    const fn new() -> Allocator {
        Allocator { reservations: Vec::new(), ports: Vec::new(), next: 0 }
    }

    fn take(&mut self) -> Option<u16> {
        PORTS.map_while(|_| self.candidate()).find(|port| is_free(*port))
    }

    fn candidate(&mut self) -> Option<u16> {
        if self.next == self.ports.len() && !self.reserve_block() {
            self.next = 0;
        }
        let port = *self.ports.get(self.next)?;
        self.next += 1;
        Some(port)
    }

    /// Returns false if all blocks are reserved.
    fn reserve_block(&mut self) -> bool {
        for first in PORTS.step_by(BLOCK.into()) {
            if let Ok(reservation) = UdpSocket::bind((Ipv4Addr::LOCALHOST, first)) {
                self.reservations.push(reservation);
                self.ports.extend(first..first + BLOCK);
                return true;
            }
        }
        false
    }
}

/// Binds the port without listening. A child that another thread is spawning holds a copy of the socket until
/// its exec, and a listening copy would make the node's bind fail.
fn is_free(port: u16) -> bool {
    let bind = |socket: Socket| {
        socket.set_reuse_address(true)?;
        socket.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, port)).into())
    };
    Socket::new(Domain::IPV4, Type::STREAM, None).and_then(bind).is_ok()
}

#[cfg(test)]
#[path = "ports_test.rs"]
mod tests;

//! Who is connected from where, so that one address does not take everybody's places (`max.connections.per.ip`).

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

/// Addresses that are looked through for those that have left.
const SWEEP_FROM: usize = 1024;

/// A connection's share of its address. Dropped, it counts no more.
#[derive(Debug)]
pub struct Guest(#[expect(dead_code, reason = "it is counted by being there")] Arc<()>);

/// The addresses that have connections. Bound: twice as many as there are, but for the first thousand.
#[derive(Debug, Default)]
pub struct Guests {
    by_ip: BTreeMap<IpAddr, Arc<()>>,
    sweep_at: usize,
}

impl Guests {
    /// Takes in one more, unless `max` are there already from its address.
    pub fn admit(&mut self, ip: IpAddr, max: usize) -> Option<Guest> {
        if self.by_ip.len() >= self.sweep_at.max(SWEEP_FROM) {
            self.by_ip.retain(|_, there| Arc::strong_count(there) > 1);
            self.sweep_at = 2 * self.by_ip.len();
        }
        let there = self.by_ip.entry(ip).or_default();
        // One of them is the map's own.
        (Arc::strong_count(there) - 1 < max).then(|| Guest(there.clone()))
    }
}

#[cfg(test)]
#[path = "connections_per_ip_test.rs"]
mod tests;

//! Counts connections per IP address, so that one address cannot use all connection slots
//! (`max.connections.per.ip`).

use std::collections::BTreeMap;
use std::net::IpAddr;
use sync::{Permit, Permits};

/// The map size at which addresses without connections are first removed.
const SWEEP_THRESHOLD: usize = 1024;

/// The connection count of each address. Size limit: twice the number of connected addresses, or
/// [`SWEEP_THRESHOLD`] if that is larger.
#[derive(Debug, Default)]
pub struct ConnectionsPerIp {
    by_ip: BTreeMap<IpAddr, Permits>,
    sweep_at: usize,
}

impl ConnectionsPerIp {
    /// Admits one more connection, unless its address already has `max`.
    pub fn admit(&mut self, ip: IpAddr, max: usize) -> Option<Permit> {
        if self.by_ip.len() >= self.sweep_at.max(SWEEP_THRESHOLD) {
            self.by_ip.retain(|_, connections| connections.in_use() > 0);
            self.sweep_at = 2 * self.by_ip.len();
        }
        let connections = self.by_ip.entry(ip).or_default();
        (connections.in_use() < max).then(|| connections.take())
    }
}

#[cfg(test)]
#[path = "connections_per_ip_test.rs"]
mod tests;

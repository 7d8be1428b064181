//! Counts connections per IP address, so that one address cannot use all connection slots
//! (`max.connections.per.ip`).

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

/// The map size at which addresses without connections are first removed.
const SWEEP_THRESHOLD: usize = 1024;

/// One connection's permit for its address, released on drop.
#[derive(Debug)]
pub struct IpPermit(#[expect(dead_code, reason = "only its reference count is used")] Arc<()>);

/// The connection count of each address. Size limit: twice the number of connected addresses, or
/// [`SWEEP_THRESHOLD`] if that is larger.
#[derive(Debug, Default)]
pub struct ConnectionsPerIp {
    by_ip: BTreeMap<IpAddr, Arc<()>>,
    sweep_at: usize,
}

impl ConnectionsPerIp {
    /// Admits one more connection, unless its address already has `max`.
    pub fn admit(&mut self, ip: IpAddr, max: usize) -> Option<IpPermit> {
        if self.by_ip.len() >= self.sweep_at.max(SWEEP_THRESHOLD) {
            self.by_ip.retain(|_, refs| Arc::strong_count(refs) > 1);
            self.sweep_at = 2 * self.by_ip.len();
        }
        let refs = self.by_ip.entry(ip).or_default();
        // The map holds one of the references.
        (Arc::strong_count(refs) - 1 < max).then(|| IpPermit(refs.clone()))
    }
}

#[cfg(test)]
#[path = "connections_per_ip_test.rs"]
mod tests;

//! The connections of one listener that have not logged in yet, so that they cannot use up its slots.
//!
//! At the limit, a new connection replaces the oldest one of the address that has the most. It first waits
//! until that one has had time to log in, or a burst of clients would evict each other and none would finish.

use model::Instant;
use model::time::Duration;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, Weak};
use tokio::sync::SetOnce;

/// Maximum pending logins of a listener, however many connections it may have.
const PENDING_MAX: usize = 1024;

/// The time for which a connection cannot be evicted.
const EVICT_AFTER: Duration = Duration::from_millis(500);

/// One connection's place among the pending logins, released on drop.
pub(crate) struct PendingLogin(Arc<SetOnce<()>>);

impl PendingLogin {
    /// Completes when a new connection takes this place.
    pub(super) async fn evicted(&self) {
        self.0.wait().await;
    }
}

struct Entry {
    network: IpAddr,
    since: Instant,
    evict: Weak<SetOnce<()>>,
}

/// The pending logins of one listener, oldest first. Entries that have ended are removed at the limit.
#[derive(Default)]
pub(crate) struct PendingLogins(Vec<Entry>);

impl PendingLogins {
    /// Admits a connection, or returns `None` if the caller must try again later. Pending logins get at most
    /// half of `slots`, the listener's share of the connections.
    pub(crate) fn admit(&mut self, ip: IpAddr, now: Instant, slots: usize) -> Option<PendingLogin> {
        let max = (slots / 2).clamp(1, PENDING_MAX);
        if self.0.len() >= max {
            self.0.retain(|entry| entry.evict.strong_count() > 0);
        }
        if self.0.len() >= max {
            let mut counts: BTreeMap<IpAddr, usize> = BTreeMap::new();
            self.0.iter().for_each(|entry| *counts.entry(entry.network).or_default() += 1);
            let at = (0..self.0.len()).min_by_key(|at| Reverse(counts[&self.0[*at].network]))?;
            if now < self.0[at].since + EVICT_AFTER {
                return None;
            }
            if let Some(evict) = self.0.remove(at).evict.upgrade() {
                let _ = evict.set(());
            }
        }
        let evict = Arc::new(SetOnce::new());
        self.0.push(Entry { network: network(ip), since: now, evict: Arc::downgrade(&evict) });
        Some(PendingLogin(evict))
    }
}

/// The address, or its /64 network for IPv6, where one machine has all addresses of such a network.
fn network(ip: IpAddr) -> IpAddr {
    match ip.to_canonical() {
        IpAddr::V6(ip) => Ipv6Addr::from_bits(ip.to_bits() >> 64 << 64).into(),
        ip => ip,
    }
}

#[cfg(test)]
#[path = "pending_test.rs"]
mod tests;

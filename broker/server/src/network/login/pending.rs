//! The connections of one listener that have not logged in yet, so that they cannot use up its slots.
//!
//! At the limit, a new connection replaces the oldest one of the address that has the most. Among addresses
//! with equal shares, that connection first gets time to log in, or a burst of clients would evict each other
//! and none would finish. The listener never waits for an address that already has a place, because the
//! connections of other addresses would wait behind it.

use crate::security::login_limits::AddressQueue;
use model::Instant;
use model::time::Duration;
use runtime::Runtime;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;
use sync::{Generation, Generations};
use tokio::sync::SetOnce;

/// Maximum pending logins of a listener, however many connections it may have.
const PENDING_MAX: usize = 1024;

/// The time for which a connection cannot be evicted, unless its address has more than its share.
const EVICT_AFTER: Duration = Duration::from_millis(500);

/// Interval between the attempts of a connection that waits for a place.
const RETRY_INTERVAL: Duration = Duration::from_millis(5);

/// One connection's place among the pending logins, released on drop.
pub(crate) struct PendingLogin {
    evict: Arc<SetOnce<()>>,
    _login: Generations,
    /// Shared with the other pending logins of the address.
    pub(super) queue: AddressQueue,
}

impl PendingLogin {
    /// Completes when a new connection takes this place.
    pub(crate) async fn evicted(&self) {
        self.evict.wait().await;
    }
}

/// What becomes of a new connection.
pub(crate) enum Admission {
    /// It may log in.
    Admitted(PendingLogin),
    /// It is closed, because its address has its share of the places.
    Rejected,
    /// The caller must try again later: each place belongs to a recent connection of another address.
    Wait,
}

struct Entry {
    network: IpAddr,
    since: Instant,
    evict: Arc<SetOnce<()>>,
    /// Current until the login has ended.
    login: Generation,
    queue: AddressQueue,
}

/// The pending logins of one listener, oldest first. Entries that have ended are removed at the limit.
#[derive(Default)]
pub(crate) struct PendingLogins(Vec<Entry>);

impl PendingLogins {
    /// Like [`PendingLogins::admit`], but it waits until the connection has a place or is rejected.
    pub(crate) async fn wait_for_place(
        &mut self,
        rt: &impl Runtime,
        ip: IpAddr,
        slots: usize,
    ) -> Option<PendingLogin> {
        loop {
            match self.admit(ip, rt.now(), slots) {
                Admission::Admitted(pending) => return Some(pending),
                Admission::Rejected => return None,
                Admission::Wait => rt.sleep_until(rt.now() + RETRY_INTERVAL).await,
            }
        }
    }

    /// Decides on a new connection. Pending logins get at most half of `slots`, the listener's share of the
    /// connections.
    pub(crate) fn admit(&mut self, ip: IpAddr, now: Instant, slots: usize) -> Admission {
        let (network, max) = (network(ip), (slots / 2).clamp(1, PENDING_MAX));
        if self.0.len() >= max {
            self.0.retain(|entry| entry.login.is_current());
        }
        let same_network = self.0.iter().rev().find(|entry| entry.network == network);
        let queue = same_network.map(|entry| entry.queue.clone()).unwrap_or_default();
        if self.0.len() >= max {
            let mut counts: BTreeMap<IpAddr, usize> = BTreeMap::new();
            self.0.iter().for_each(|entry| *counts.entry(entry.network).or_default() += 1);
            let count = |at: &usize| counts[&self.0[*at].network];
            let at = (0..self.0.len()).min_by_key(|at| Reverse(count(at))).expect("the limit is at least 1");
            let own = counts.get(&network).copied().unwrap_or(0);
            if now < self.0[at].since + EVICT_AFTER && count(&at) <= own + 1 {
                return if own > 0 { Admission::Rejected } else { Admission::Wait };
            }
            let _ = self.0.remove(at).evict.set(());
        }
        let (evict, login) = (Arc::new(SetOnce::new()), Generations::default());
        self.0.push(Entry {
            network,
            since: now,
            evict: evict.clone(),
            login: login.current(),
            queue: queue.clone(),
        });
        Admission::Admitted(PendingLogin { evict, _login: login, queue })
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

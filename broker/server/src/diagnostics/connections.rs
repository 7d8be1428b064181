//! The table of a broker's open connections.
//!
//! The table's lock is taken only to open, close and list connections. A request takes the lock of its own
//! connection, which no other client uses, and allocates nothing unless its client ID has changed.

use super::truncated;
use crate::support::principal::Principal;
use model::Instant;
use model::time::Duration;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use sync::{Counter, Locked};

/// What a connection's reading task records.
#[derive(Clone, Debug)]
pub struct Activity {
    pub address: SocketAddr,
    /// The index of its listener in `listeners`.
    pub listener: usize,
    pub principal: Principal,
    /// Whether the client is a replica fetcher.
    pub is_follower: bool,
    pub client_id: String,
    pub software: String,
    pub opened: Instant,
    /// The arrival of the latest request.
    pub last_active: Instant,
    /// The API key and version of that request.
    pub last_request: Option<(i16, i16)>,
    pub requests: u64,
    pub bytes_in: u64,
    pub throttled: Duration,
    pub muted_until: Instant,
}

impl Activity {
    /// Counts a request of `bytes`.
    pub fn received(&mut self, api: (i16, i16), client_id: &str, bytes: usize, now: Instant) {
        let client_id = truncated(client_id);
        if self.client_id != client_id {
            client_id.clone_into(&mut self.client_id);
        }
        (self.last_request, self.last_active) = (Some(api), now);
        self.requests += 1;
        self.bytes_in += bytes as u64;
    }

    /// Sets the software that an ApiVersions request names.
    pub fn set_software(&mut self, name: &str, version: &str) {
        if !name.is_empty() {
            self.software = format!("{} {}", truncated(name), truncated(version));
        }
    }

    /// Records that a quota mutes the connection from `now` to `until`.
    pub fn muted(&mut self, now: Instant, until: Instant) {
        self.throttled += until.since(now);
        self.muted_until = until;
    }
}

/// The statistics of one connection.
#[derive(Debug)]
pub struct ConnectionStats {
    pub activity: Locked<Activity>,
    /// Bytes of responses, which the writing task counts.
    pub bytes_out: Counter,
}

impl ConnectionStats {
    pub fn new(address: SocketAddr, listener: usize) -> ConnectionStats {
        let activity = Activity {
            address,
            listener,
            principal: Principal::Anonymous,
            is_follower: false,
            client_id: String::new(),
            software: String::new(),
            opened: Instant(0),
            last_active: Instant(0),
            last_request: None,
            requests: 0,
            bytes_in: 0,
            throttled: Duration::ZERO,
            muted_until: Instant(0),
        };
        ConnectionStats { activity: Locked::new(activity), bytes_out: Counter::default() }
    }
}

/// The open connections. Size limit: `max.connections`.
pub struct ConnectionTable(Locked<Entries>);

#[derive(Default)]
struct Entries {
    next_id: u64,
    open: BTreeMap<u64, Arc<ConnectionStats>>,
}

/// Keeps a connection in the table until it is dropped.
pub struct Registration {
    table: Arc<ConnectionTable>,
    id: u64,
}

impl Default for ConnectionTable {
    fn default() -> ConnectionTable {
        ConnectionTable(Locked::new(Entries::default()))
    }
}

impl ConnectionTable {
    /// Adds a connection whose client uses `port`.
    pub fn register(self: &Arc<Self>, stats: Arc<ConnectionStats>, port: u16, now: Instant) -> Registration {
        stats.activity.with(|activity| {
            activity.address.set_port(port);
            (activity.opened, activity.last_active) = (now, now);
        });
        let id = self.0.with(|entries| {
            entries.next_id += 1;
            entries.open.insert(entries.next_id, stats);
            entries.next_id
        });
        Registration { table: self.clone(), id }
    }

    /// The open connections, oldest first.
    pub fn all(&self) -> Vec<Arc<ConnectionStats>> {
        self.0.with(|entries| entries.open.values().cloned().collect())
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.table.0.with(|entries| entries.open.remove(&self.id));
    }
}

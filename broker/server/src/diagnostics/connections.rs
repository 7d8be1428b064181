//! The table of a broker's open connections.
//!
//! The table's lock is taken only to open, close and list connections, and to change a client ID. A request
//! takes the lock of its own connection, which no other client uses. The table's lock is taken first.

use super::clients::ClientTable;
use super::meter::{Meter, Traffic};
use super::truncated;
use crate::support::principal::Principal;
use model::Instant;
use model::time::Duration;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use sync::Locked;

/// The least time between two searches for expired clients that no query causes.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(60);

/// What a connection's tasks record.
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
    /// The traffic under the current client ID.
    pub meter: Meter,
    pub muted_until: Instant,
}

impl Activity {
    /// Counts a request of `bytes`, unless it has another client ID than the one before it.
    fn received(&mut self, api: (i16, i16), client_id: &str, bytes: usize, now: Instant) -> bool {
        if self.last_request.is_none() {
            client_id.clone_into(&mut self.client_id);
        } else if self.client_id != client_id {
            return false;
        }
        (self.last_request, self.last_active) = (Some(api), now);
        self.meter.add(Traffic { requests: 1, bytes_in: bytes as u64, ..Traffic::default() }, now);
        true
    }

    /// Counts the `bytes` of some responses, of which `errors` have an error.
    pub fn responded(&mut self, bytes: usize, errors: u64, now: Instant) {
        self.meter.add(Traffic { bytes_out: bytes as u64, errors, ..Traffic::default() }, now);
    }

    /// Sets the software that an ApiVersions request names.
    pub fn set_software(&mut self, name: &str, version: &str) {
        if !name.is_empty() {
            self.software = format!("{} {}", truncated(name), truncated(version));
        }
    }

    /// Records that a quota mutes the connection from `now` to `until`.
    pub fn muted(&mut self, now: Instant, until: Instant) {
        let throttled_ms = (until.since(now).as_secs_f64() * 1e3).round() as u64;
        self.meter.add(Traffic { throttled_ms, ..Traffic::default() }, now);
        self.muted_until = until;
    }
}

/// The statistics of one connection.
#[derive(Debug)]
pub struct ConnectionStats {
    pub activity: Locked<Activity>,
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
            meter: Meter::default(),
            muted_until: Instant(0),
        };
        ConnectionStats { activity: Locked::new(activity) }
    }
}

/// The open connections. Size limit: `max.connections`.
pub struct ConnectionTable(Locked<Entries>);

#[derive(Default)]
struct Entries {
    next_id: u64,
    open: BTreeMap<u64, Arc<ConnectionStats>>,
    /// The traffic of the connections that have closed.
    closed: ClientTable,
    expired_at: Instant,
}

impl Entries {
    fn add_closed(&mut self, stats: &ConnectionStats, now: Instant) {
        if now.since(self.expired_at) >= EXPIRY_INTERVAL {
            self.expire(now);
        }
        stats.activity.with(|activity| {
            self.closed.add_closed(activity, now);
            (activity.meter, activity.last_request) = (Meter::default(), None);
        });
    }

    fn expire(&mut self, now: Instant) {
        for stats in self.open.values() {
            stats.activity.with(|activity| self.closed.mark_seen(activity, now));
        }
        self.closed.expire(now);
        self.expired_at = now;
    }
}

/// Keeps a connection in the table until it is dropped.
pub struct Registration {
    table: Arc<ConnectionTable>,
    id: u64,
    clock: Box<dyn Fn() -> Instant + Send + Sync>,
}

impl Default for ConnectionTable {
    fn default() -> ConnectionTable {
        ConnectionTable(Locked::new(Entries::default()))
    }
}

impl ConnectionTable {
    /// Adds a connection whose client uses `port`.
    pub fn register(
        self: &Arc<Self>,
        stats: Arc<ConnectionStats>,
        port: u16,
        clock: impl Fn() -> Instant + Send + Sync + 'static,
    ) -> Registration {
        let now = clock();
        stats.activity.with(|activity| {
            activity.address.set_port(port);
            (activity.opened, activity.last_active) = (now, now);
        });
        let id = self.0.with(|entries| {
            entries.next_id += 1;
            entries.open.insert(entries.next_id, stats);
            entries.next_id
        });
        Registration { table: self.clone(), id, clock: Box::new(clock) }
    }

    /// Counts a request of `bytes` on the connection of `stats`.
    pub fn count(
        &self,
        stats: &ConnectionStats,
        api: (i16, i16),
        client_id: &str,
        bytes: usize,
        now: Instant,
    ) {
        let count = || stats.activity.with(|it| it.received(api, truncated(client_id), bytes, now));
        if !count() {
            self.0.with(|entries| entries.add_closed(stats, now));
            count();
        }
    }

    /// The clients that are connected or have just left, without the replica fetchers.
    pub fn clients(&self, now: Instant) -> ClientTable {
        // Under the lock, so that a connection that closes meanwhile counts once.
        self.0.with(|entries| {
            entries.expire(now);
            let mut clients = entries.closed.clone();
            for stats in entries.open.values() {
                stats.activity.with(|activity| clients.add_open(activity, now));
            }
            clients
        })
    }

    /// The open connections, oldest first.
    pub fn all(&self) -> Vec<Arc<ConnectionStats>> {
        self.0.with(|entries| entries.open.values().cloned().collect())
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        let now = (self.clock)();
        self.table.0.with(|entries| {
            let stats = entries.open.remove(&self.id).expect("only its registration removes a connection");
            entries.add_closed(&stats, now);
        });
    }
}

//! The traffic of each client, which is a user with a client ID.
//!
//! A connection counts its own traffic, so that requests share no lock. Its counts move here when it closes
//! or changes its client ID. A query adds the open connections to them.

use super::connections::Activity;
use super::meter::Meter;
use inspection::LoadWindow;
use model::Instant;
use model::time::Duration;
use std::collections::BTreeMap;
use std::net::IpAddr;

/// The time for which a client is kept after its last connection has closed.
const KEPT_FOR: Duration = Duration::from_secs(LoadWindow::Long.seconds());
/// The client IDs that are kept for one user. The traffic of further ones is kept without a client ID.
const IDS_PER_USER_MAX: usize = 1_024;
/// The client IDs that are kept for all users, with the same outcome. Beyond twice that number, the traffic
/// of further users is dropped.
const IDS_MAX: usize = 16_384;

/// What is known of a client.
#[derive(Clone, Debug)]
pub struct Client {
    pub meter: Meter,
    pub connections: usize,
    /// The arrival of its latest request, and the software and the address of that connection.
    pub latest: (Instant, String, IpAddr),
    /// The last time at which it was known to have a connection.
    pub seen: Instant,
}

impl Client {
    fn of(activity: &Activity, connections: usize, now: Instant) -> Client {
        let latest = (activity.last_active, activity.software.clone(), activity.address.ip());
        Client { meter: activity.meter.clone(), connections, latest, seen: now }
    }

    fn merge(&mut self, other: Client) {
        self.meter.merge(&other.meter);
        self.connections += other.connections;
        self.seen = self.seen.max(other.seen);
        if other.latest.0 >= self.latest.0 {
            self.latest = other.latest;
        }
    }
}

/// Clients by user and client ID. `None` has the client IDs beyond the limits.
#[derive(Clone, Debug, Default)]
pub struct ClientTable {
    users: BTreeMap<String, BTreeMap<Option<String>, Client>>,
    len: usize,
}

impl ClientTable {
    pub fn iter(&self) -> impl Iterator<Item = (&str, Option<&str>, &Client)> {
        let users = self.users.iter();
        users.flat_map(|(user, ids)| ids.iter().map(|(id, client)| (user.as_str(), id.as_deref(), client)))
    }

    /// Adds the counts of a connection that has stopped counting for this client.
    pub(super) fn add_closed(&mut self, activity: &Activity, now: Instant) {
        let (ids, id) = (self.users.get(activity.principal.name()), Some(activity.client_id.clone()));
        let has_room = ids.map_or(0, BTreeMap::len) < IDS_PER_USER_MAX && self.len < IDS_MAX;
        let is_kept = has_room || ids.is_some_and(|ids| ids.contains_key(&id));
        if ids.is_some() || self.len < 2 * IDS_MAX {
            self.add(activity, id.filter(|_| is_kept), 0, now);
        }
    }

    pub(super) fn add_open(&mut self, activity: &Activity, now: Instant) {
        self.add(activity, Some(activity.client_id.clone()), 1, now);
    }

    fn add(&mut self, activity: &Activity, id: Option<String>, connections: usize, now: Instant) {
        if activity.is_follower || activity.last_request.is_none() {
            return;
        }
        let client = Client::of(activity, connections, now);
        let ids = self.users.entry(activity.principal.name().to_owned()).or_default();
        match ids.get_mut(&id) {
            Some(known) => known.merge(client),
            None => self.len += usize::from(ids.insert(id, client).is_none()),
        }
    }

    /// Keeps the client of an open connection, so that its totals do not fall.
    pub(super) fn mark_seen(&mut self, activity: &Activity, now: Instant) {
        let ids = self.users.get_mut(activity.principal.name());
        if let Some(client) = ids.and_then(|ids| ids.get_mut(&Some(activity.client_id.clone()))) {
            client.seen = now;
        }
    }

    /// Removes the clients that have left [`KEPT_FOR`] ago.
    pub(super) fn expire(&mut self, now: Instant) {
        self.users.retain(|_, ids| {
            ids.retain(|_, client| now.since(client.seen) < KEPT_FOR);
            !ids.is_empty()
        });
        self.len = self.users.values().map(BTreeMap::len).sum();
    }
}

//! Selects a broker's connections for a query, and merges the selections of all brokers into a page.

use crate::diagnostics::connections::{ConnectionStats, ConnectionTable};
use inspection::{CONNECTIONS_LISTED_MAX, Connection, ConnectionOrder, ConnectionQuery, Connections};
use model::{BrokerId, Instant};
use serde::{Deserialize, Serialize};

/// One broker's part of the result.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct NodeConnections {
    /// The number of its connections that match.
    total: usize,
    /// Those that may be on the page or before it.
    first: Vec<Connection>,
}

/// The broker that has the connections.
pub(super) struct Node<'a> {
    pub(super) id: BrokerId,
    pub(super) listeners: &'a [&'a str],
    pub(super) now: Instant,
}

pub(super) fn select(table: &ConnectionTable, node: &Node<'_>, query: &ConnectionQuery) -> NodeConnections {
    let search = query.search.to_lowercase();
    let described =
        table.all().into_iter().filter_map(|stats| describe(&stats, node, query.includes_followers));
    let mut first: Vec<Connection> = described.filter(|connection| contains(connection, &search)).collect();
    let total = first.len();
    keep_first(&mut first, query);
    NodeConnections { total, first }
}

pub(super) fn merge(parts: impl Iterator<Item = NodeConnections>, query: &ConnectionQuery) -> Connections {
    let (mut total, mut first) = (0usize, Vec::new());
    for part in parts {
        total = total.saturating_add(part.total);
        first.extend(part.first);
    }
    keep_first(&mut first, query);
    Connections { total, connections: first.into_iter().skip(query.skip).collect(), ..Connections::default() }
}

fn describe(stats: &ConnectionStats, node: &Node<'_>, includes_followers: bool) -> Option<Connection> {
    let activity = stats.activity.with(|it| (includes_followers || !it.is_follower).then(|| it.clone()))?;
    let since = |then: Instant| super::millis_since(then, node.now);
    Some(Connection {
        node: node.id.0,
        address: activity.address,
        listener: node.listeners[activity.listener].to_owned(),
        principal: activity.principal.as_str().to_owned(),
        client_id: activity.client_id,
        software: activity.software,
        age_ms: since(activity.opened),
        idle_ms: since(activity.last_active),
        last_request: activity.last_request,
        requests: activity.meter.total.requests,
        bytes_in: activity.meter.total.bytes_in,
        bytes_out: activity.meter.total.bytes_out,
        throttled_ms: activity.meter.total.throttled_ms,
        is_throttled: activity.muted_until > node.now,
    })
}

/// Whether one of the connection's names contains `search`, which is in lower case.
fn contains(connection: &Connection, search: &str) -> bool {
    let Connection { principal, client_id, software, listener, address, .. } = connection;
    search.is_empty()
        || [principal, client_id, software, listener, &address.to_string()]
            .iter()
            .any(|name| name.to_lowercase().contains(search))
}

/// Sorts the connections, and drops those after the page.
fn keep_first(connections: &mut Vec<Connection>, query: &ConnectionQuery) {
    connections.sort_by_cached_key(|connection| {
        let rank = match query.order {
            ConnectionOrder::Requests => !connection.requests,
            ConnectionOrder::BytesIn => !connection.bytes_in,
            ConnectionOrder::BytesOut => !connection.bytes_out,
            ConnectionOrder::Throttled => !connection.throttled_ms,
            ConnectionOrder::Newest => connection.age_ms,
        };
        (rank, connection.node)
    });
    connections.truncate(query.skip.saturating_add(query.limit).min(CONNECTIONS_LISTED_MAX));
}

#[cfg(test)]
#[path = "connections_test.rs"]
mod tests;

//! Selects a broker's clients for a query, and adds up the selections of all brokers.

use crate::diagnostics::clients::ClientTable;
use inspection::{ClientGrouping, ClientLoad, ClientQuery, Clients, Rates};
use model::Instant;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

/// The entries that all brokers together send for one query. Each sends its first ones.
const COLLECTED_MAX: usize = 200_000;
/// The most entries in a result.
const LISTED_MAX: usize = 20_000;

/// The query for each of so many brokers.
pub(super) fn part_query(query: &ClientQuery, brokers: usize) -> ClientQuery {
    ClientQuery { limit: COLLECTED_MAX / brokers.max(1), ..query.clone() }
}

/// This broker's part of the result.
pub(super) fn select(table: &ClientTable, query: &ClientQuery, now: Instant) -> Clients {
    let search = query.search.to_lowercase();
    let loads = table.iter().filter_map(|(user, client_id, client)| {
        let (at, software, address) = &client.latest;
        let address = address.to_string();
        let names = [user, client_id.unwrap_or_default(), software, &address];
        let is_selected = query.user.as_deref().is_none_or(|only| only == user)
            && query.client_id.as_deref().is_none_or(|only| Some(only) == client_id)
            && (search.is_empty() || names.iter().any(|name| name.to_lowercase().contains(&search)));
        is_selected.then(|| ClientLoad {
            user: (query.grouping != ClientGrouping::ClientId).then(|| user.to_owned()),
            client_id: client_id.filter(|_| query.grouping != ClientGrouping::User).map(str::to_owned),
            software: software.clone(),
            address,
            connections: client.connections,
            idle_ms: super::millis_since(*at, now),
            rates: client.meter.rates(query.window, now),
        })
    });
    first(loads, query, query.limit)
}

pub(super) fn merge(parts: Vec<Clients>, query: &ClientQuery) -> Clients {
    let is_partial = parts.iter().any(|part| part.total > part.clients.len());
    let mut sum = Rates::default();
    parts.iter().for_each(|part| sum += part.sum);
    let loads = parts.into_iter().flat_map(|part| part.clients);
    Clients { sum, is_partial, ..first(loads, query, query.limit.min(LISTED_MAX)) }
}

/// Adds up the loads with the same names, and keeps the first `limit` in the query's order.
fn first(loads: impl Iterator<Item = ClientLoad>, query: &ClientQuery, limit: usize) -> Clients {
    let (mut sum, mut by_name) = (Rates::default(), BTreeMap::<_, ClientLoad>::new());
    for mut load in loads {
        sum += load.rates;
        match by_name.entry((load.user.take(), load.client_id.take())) {
            Entry::Vacant(new) => drop(new.insert(load)),
            Entry::Occupied(known) => {
                let known = known.into_mut();
                if load.idle_ms < known.idle_ms {
                    std::mem::swap(known, &mut load);
                }
                known.rates += load.rates;
                known.connections += load.connections;
            }
        }
    }
    let named = by_name.into_iter().map(|((user, client_id), load)| ClientLoad { user, client_id, ..load });
    let mut clients = Vec::from_iter(named);
    let total = clients.len();
    let rank = |load: &ClientLoad| load.rates.of(query.order);
    clients.sort_by(|a, b| rank(b).total_cmp(&rank(a)).then(a.idle_ms.cmp(&b.idle_ms)));
    clients.truncate(limit);
    Clients { total, sum, clients, ..Clients::default() }
}

#[cfg(test)]
#[path = "clients_test.rs"]
mod tests;

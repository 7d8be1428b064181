//! Tests of the load of clients, from the connections of several brokers to a list.

use super::*;
use crate::diagnostics::connections::{ConnectionStats, ConnectionTable, Registration};
use crate::support::principal::Principal;
use inspection::{ClientOrder, LoadWindow};
use model::security::KafkaPrincipal;
use std::sync::Arc;

fn second(number: u64) -> Instant {
    Instant(number * 1_000_000_000)
}

/// Opens a connection that sends a request of `bytes` for each client ID at `at`, and would close then.
fn open(table: &Arc<ConnectionTable>, user: &str, ids: &[&str], bytes: usize, at: u64) -> Registration {
    let stats = Arc::new(ConnectionStats::new(([10, 0, 0, 7], 0).into(), 0));
    let principal = Principal::new(KafkaPrincipal::parse(&format!("User:{user}")).unwrap(), false).unwrap();
    stats.activity.with(|it| it.principal = principal);
    let registration = table.register(stats.clone(), 4000, move || second(at));
    ids.iter().for_each(|id| table.count(&stats, (0, 9), id, bytes, second(at)));
    registration
}

/// Each entry as `user/client ID`, its connections and its bytes per second.
fn list(tables: &[&Arc<ConnectionTable>], query: &ClientQuery, at: u64) -> Vec<(String, usize, f64)> {
    let part = |table: &&Arc<ConnectionTable>| {
        select(&table.clients(second(at)), &part_query(query, tables.len()), second(at))
    };
    let row = |it: ClientLoad| {
        let [user, id] = [it.user, it.client_id].map(|name| name.unwrap_or("*".into()));
        (format!("{user}/{id}"), it.connections, it.rates.bytes_in)
    };
    merge(tables.iter().map(part).collect(), query).clients.into_iter().map(row).collect()
}

fn all() -> ClientQuery {
    ClientQuery { limit: 5_000, order: ClientOrder::BytesIn, ..ClientQuery::default() }
}

#[test]
fn clients_are_added_up_over_connections_and_brokers() {
    let (one, two) = (Arc::default(), Arc::default());
    let _open = [
        open(&one, "ann", &["a"], 100, 100),
        open(&one, "ann", &["b"], 150, 100),
        open(&two, "ann", &["a"], 100, 100),
        open(&two, "bob", &["b"], 10, 100),
    ];
    let tables = [&one, &two];
    let expected = [("ann/a".into(), 2, 20.0), ("ann/b".into(), 1, 15.0), ("bob/b".into(), 1, 1.0)];
    assert_eq!(list(&tables, &all(), 110), expected);
    let grouped = |grouping| list(&tables, &ClientQuery { grouping, ..all() }, 110);
    assert_eq!(grouped(ClientGrouping::User), [("ann/*".into(), 3, 35.0), ("bob/*".into(), 1, 1.0)]);
    assert_eq!(grouped(ClientGrouping::ClientId), [("*/a".into(), 2, 20.0), ("*/b".into(), 2, 16.0)]);
    assert_eq!(list(&tables, &ClientQuery { search: "BO".into(), ..all() }, 110), expected[2..]);
    assert_eq!(list(&tables, &ClientQuery { limit: 1, ..all() }, 110), expected[..1]);
}

#[test]
fn client_that_has_left_stays_for_five_minutes() {
    let table = Arc::default();
    drop(open(&table, "ann", &["a", "b", "a"], 1_000, 100));
    assert_eq!(list(&[&table], &all(), 110), [("ann/a".into(), 0, 200.0), ("ann/b".into(), 0, 100.0)]);
    assert_eq!(list(&[&table], &all(), 200)[0], ("ann/a".into(), 0, 0.0));
    let long = ClientQuery { window: LoadWindow::Long, ..all() };
    assert_eq!(list(&[&table], &long, 200)[0], ("ann/a".into(), 0, 20.0));
    assert_eq!(list(&[&table], &long, 400), []);
}

#[test]
fn totals_of_a_connected_client_do_not_fall() {
    let table: Arc<ConnectionTable> = Arc::default();
    let _open = open(&table, "ann", &["a"], 1, 100);
    drop(open(&table, "ann", &["a"], 10, 100));
    let clients = table.clients(second(9_000));
    assert_eq!(Vec::from_iter(clients.iter().map(|(_, _, it)| it.meter.total.bytes_in)), [11]);
}

#[test]
fn user_with_endless_client_ids_takes_no_entry_of_another() {
    let table = Arc::default();
    (0..2_000).for_each(|id| drop(open(&table, "ann", &[&id.to_string()], 1, 100)));
    drop(open(&table, "bob", &["b"], 500, 100));
    let listed = list(&[&table], &all(), 101);
    assert_eq!(listed[..2], [("ann/*".into(), 0, 976.0), ("bob/b".into(), 0, 500.0)]);
    assert_eq!(listed.len(), 1_026);
}

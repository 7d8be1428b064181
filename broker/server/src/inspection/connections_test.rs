//! Tests of the connections from the tables of several brokers to a page.

use super::*;
use crate::diagnostics::connections::Registration;
use std::sync::Arc;

const SECOND: u64 = 1_000_000_000;

/// Opens a connection at second 1, which sends `requests` of 10 bytes at second 2.
fn open(
    table: &Arc<ConnectionTable>,
    client_id: &str,
    requests: usize,
) -> (Arc<ConnectionStats>, Registration) {
    let stats = Arc::new(ConnectionStats::new(([10, 0, 0, 7], 0).into(), 0));
    let registration = table.register(stats.clone(), 4000, || Instant(SECOND));
    (0..requests).for_each(|_| table.count(&stats, (0, 9), client_id, 10, Instant(2 * SECOND)));
    (stats, registration)
}

/// The page at second 5.
fn page(tables: &[&ConnectionTable], query: &ConnectionQuery) -> Connections {
    let node = |id| Node { id: BrokerId(id), listeners: &["CLIENT"], now: Instant(5 * SECOND) };
    merge((1..).zip(tables).map(|(id, table)| select(table, &node(id), query)), query)
}

fn all() -> ConnectionQuery {
    ConnectionQuery { limit: 100, ..ConnectionQuery::default() }
}

#[test]
fn connection_is_listed_with_its_totals_until_it_closes() {
    let table = Arc::default();
    let (stats, registration) = open(&table, "app", 3);
    stats.activity.with(|it| {
        it.responded(7, 0, Instant(2 * SECOND));
        it.set_software("librdkafka", "2.3.0");
        it.set_software("", "");
        it.muted(Instant(2 * SECOND), Instant(6 * SECOND));
    });
    let expected = Connection {
        node: 1,
        address: ([10, 0, 0, 7], 4000).into(),
        listener: "CLIENT".into(),
        principal: "User:ANONYMOUS".into(),
        client_id: "app".into(),
        software: "librdkafka 2.3.0".into(),
        age_ms: 4000,
        idle_ms: 3000,
        last_request: Some((0, 9)),
        requests: 3,
        bytes_in: 30,
        bytes_out: 7,
        throttled_ms: 4000,
        is_throttled: true,
    };
    assert_eq!(page(&[&table], &all()).connections, [expected]);
    drop(registration);
    assert_eq!(page(&[&table], &all()).total, 0);
}

#[test]
fn page_is_cut_from_the_matching_connections_of_all_brokers() {
    let (one, two) = (Arc::default(), Arc::default());
    let follower = open(&one, "fetcher", 50);
    follower.0.activity.with(|it| it.is_follower = true);
    let _open = [open(&one, "App", 1), open(&one, "App", 4), open(&two, "App", 3), open(&two, "other", 2)];
    let found = |query| {
        let page = page(&[&one, &two], &query);
        (page.total, page.connections.iter().map(|it| it.requests).collect::<Vec<_>>())
    };
    assert_eq!(found(ConnectionQuery { skip: 1, limit: 2, ..all() }), (4, vec![3, 2]));
    assert_eq!(found(ConnectionQuery { search: "aPP".into(), ..all() }), (3, vec![4, 3, 1]));
    assert_eq!(found(ConnectionQuery { includes_followers: true, limit: 1, ..all() }), (5, vec![50]));
    assert_eq!(found(ConnectionQuery { skip: usize::MAX, ..all() }), (4, vec![]));
}

//! The list of the brokers' open connections.

use super::{optional_number, rows_before, selected, warn_of_silent};
use crate::prelude::*;
use crate::ui::paging::PAGE_ROWS;
use http::inspection::{CONNECTIONS_LISTED_MAX, Connection, ConnectionOrder, ConnectionQuery, Connections};
use protocol::ApiKey;

pub(super) const PATH: &str = "/console/connections";

const ORDERS: &[(&str, &str, ConnectionOrder)] = &[
    ("", "Most requests", ConnectionOrder::Requests),
    ("in", "Most bytes in", ConnectionOrder::BytesIn),
    ("out", "Most bytes out", ConnectionOrder::BytesOut),
    ("throttled", "Longest throttled", ConnectionOrder::Throttled),
    ("newest", "Newest", ConnectionOrder::Newest),
];

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Parameters {
    node: String,
    order: String,
    followers: Option<String>,
    page: Option<usize>,
}

#[derive(Template)]
#[template(path = "diagnosis/connections.html")]
struct List<'a> {
    query: &'a ConnectionQuery,
    found: &'a Connections,
    pager: Pager,
}

pub(super) async fn page(cx: Context, paging: Paging, Query(parameters): Query<Parameters>) -> Result<Page> {
    let mut query = ConnectionQuery {
        search: paging.query.clone(),
        node: optional_number("node", &parameters.node)?,
        includes_followers: parameters.followers.is_some(),
        order: selected("order", &parameters.order, ORDERS)?,
        skip: rows_before(parameters.page),
        limit: PAGE_ROWS,
    };
    let (inspection, identity) = (cx.session.node().inspection(), cx.session.identity());
    let mut found = inspection.connections(identity, query.clone()).await?;
    let listed = found.total.min(CONNECTIONS_LISTED_MAX);
    // Connections may have closed since the link to this page was made.
    if query.skip >= listed && listed > 0 {
        query.skip = rows_before(Some(listed.div_ceil(PAGE_ROWS)));
        found = inspection.connections(identity, query.clone()).await?;
    }
    let (_, pager) = paging.cut(vec![(); listed]);
    let mut page = Page::new("Connections", &List { query: &query, found: &found, pager })
        .subtitle(format::counted(found.total, "open Kafka connection"))
        .live();
    if found.total > CONNECTIONS_LISTED_MAX {
        let listed = format::count(CONNECTIONS_LISTED_MAX);
        page = page
            .warning(format!("The list has the first {listed} connections. Use the filter to find others."));
    }
    Ok(warn_of_silent(page, &found.silent, "connections"))
}

/// The address, without the port 0 of a client that uses HTTP.
fn address(connection: &Connection) -> String {
    match connection.address.port() {
        0 => format!("{} over HTTP", connection.address.ip()),
        _ => connection.address.to_string(),
    }
}

/// The latest request, such as `Fetch v17`.
fn last_request(connection: &Connection) -> String {
    let Some((key, version)) = connection.last_request else { return "None".to_owned() };
    match ApiKey::from_key(key) {
        Some(api) => format!("{api:?} v{version}"),
        None => format!("API {key} v{version}"),
    }
}

//! The load that each client causes, the metrics that it pushes, and their subscriptions.

mod subscriptions;

use crate::diagnosis::{selected, warn_of_silent};
use crate::partial;
use crate::prelude::*;
use client::inspection::{
    ClientGrouping, ClientInstance, ClientLoad, ClientOrder, ClientQuery, LoadWindow, PushedMetric, Rates,
};

const LIST: &str = "/console/clients";
const CLIENT: &str = "/console/clients/client";
const SUBSCRIPTIONS: &str = "/console/clients/subscriptions";
/// The clients that the list has. The filter finds the others.
const LISTED_MAX: usize = 1_000;

const GROUPINGS: &[(&str, &str, ClientGrouping)] = &[
    ("", "By user and client ID", ClientGrouping::Client),
    ("user", "By user", ClientGrouping::User),
    ("client-id", "By client ID", ClientGrouping::ClientId),
];
const ORDERS: &[(&str, &str, ClientOrder)] = &[
    ("", "Most bytes", ClientOrder::Bytes),
    ("in", "Most bytes in", ClientOrder::BytesIn),
    ("out", "Most bytes out", ClientOrder::BytesOut),
    ("requests", "Most requests", ClientOrder::Requests),
    ("errors", "Most errors", ClientOrder::Errors),
    ("throttled", "Most throttled", ClientOrder::Throttled),
];
const WINDOWS: &[(&str, &str, LoadWindow)] =
    &[("", "Last 10 seconds", LoadWindow::Short), ("5m", "Last 5 minutes", LoadWindow::Long)];

pub(crate) fn routes() -> Router {
    Router::new()
        .route(LIST, get(list))
        .route(CLIENT, get(client))
        .route(SUBSCRIPTIONS, get(subscriptions::list).post(subscriptions::save))
        .route(subscriptions::DELETE, post(subscriptions::delete))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Choices {
    by: String,
    sort: String,
    window: String,
}

#[derive(Template)]
#[template(path = "clients/list.html")]
struct List {
    choices: Choices,
    sum: Rates,
    rows: Vec<ClientLoad>,
    pager: Pager,
}

#[derive(Deserialize)]
struct Named {
    user: String,
    id: String,
}

#[derive(Template)]
#[template(path = "clients/client.html")]
struct Client<'a> {
    /// `None` once the client has been gone for five minutes.
    load: Option<ClientLoad>,
    has_pushed: bool,
    rows: Vec<(&'a ClientInstance, &'a PushedMetric)>,
    pager: Pager,
}

async fn list(cx: Context, paging: Paging, Query(choices): Query<Choices>) -> Result<Page> {
    let query = ClientQuery {
        search: paging.query.clone(),
        grouping: selected("grouping", &choices.by, GROUPINGS)?,
        order: selected("order", &choices.sort, ORDERS)?,
        window: selected("window", &choices.window, WINDOWS)?,
        limit: LISTED_MAX,
        ..ClientQuery::default()
    };
    let found = partial::admin(&cx).await?.client_loads(query).await?;
    let (rows, pager) = paging.cut(found.clients);
    let mut page = Page::new("Clients", &List { choices, sum: found.sum, rows, pager })
        .subtitle("Rates per second on all brokers. A client stays for five minutes after it has left.")
        .secondary("Metrics subscriptions", SUBSCRIPTIONS)
        .live();
    if found.is_partial || found.total > LISTED_MAX {
        page = page.warning("The list has only the busiest clients. Use the filter to find others.");
    }
    Ok(warn_of_silent(page, &found.silent, "clients"))
}

async fn client(cx: Context, paging: Paging, Query(Named { user, id }): Query<Named>) -> Result<Page> {
    let mut admin = partial::admin(&cx).await?;
    let query = ClientQuery {
        user: Some(user.clone()),
        client_id: Some(id.clone()),
        limit: 1,
        ..ClientQuery::default()
    };
    let (load, pushed) =
        (admin.client_loads(query).await?.clients.pop(), admin.client_telemetry(&user, &id).await?);
    let all = pushed
        .instances
        .iter()
        .flat_map(|instance| instance.metrics.iter().map(move |metric| (instance, metric)));
    let (rows, pager) = paging.cut(all.filter(|(_, metric)| paging.matches(&metric.name)).collect());
    let content = Client { load, has_pushed: !pushed.instances.is_empty(), rows, pager };
    let mut page = Page::new(if id.is_empty() { "No client ID" } else { &id }, &content)
        .crumb("Clients", LIST)
        .subtitle(format!("User {user}, over the last 10 seconds"))
        .secondary("Connections", url::with_query("/console/connections", &[("q", &id)]))
        .secondary("Quotas", "/console/quotas")
        .live();
    if pushed.is_partial {
        page = page.warning("The client has further instances. The brokers' /metrics have them.");
    }
    Ok(warn_of_silent(page, &pushed.silent, "rates and metrics"))
}

/// The page of the row's client, unless the row adds up several.
fn client_url(load: &ClientLoad) -> Option<String> {
    Some(url::with_query(CLIENT, &[("user", load.user.as_ref()?), ("id", load.client_id.as_ref()?)]))
}

/// The label and the text of each rate.
fn shown_rates(rates: &Rates) -> [(&'static str, String); 5] {
    let bytes = |rate: f64| format!("{}/s", format::bytes(rate as u64));
    let count = |rate: f64| format!("{}/s", format::scaled(rate, 1e3, &["", "k", "M"]));
    [
        ("In", bytes(rates.bytes_in)),
        ("Out", bytes(rates.bytes_out)),
        ("Requests", count(rates.requests)),
        ("Errors", count(rates.errors)),
        ("Throttled", format!("{} ms/s", format::count(rates.throttled_ms.round() as u64))),
    ]
}

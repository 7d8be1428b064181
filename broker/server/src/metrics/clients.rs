//! The traffic of the busiest clients, and the metrics that clients have pushed.

use super::prometheus::{MetricType, MetricsWriter};
use crate::context::Context;
use crate::diagnostics::clients::Client;
use inspection::{ClientOrder, LoadWindow};
use std::collections::BTreeSet;

/// The clients that have series because of one rate. Each of [`ORDERS`] selects that many.
const CLIENTS_PER_ORDER: usize = 50;
const ORDERS: [ClientOrder; 4] =
    [ClientOrder::Bytes, ClientOrder::Requests, ClientOrder::Errors, ClientOrder::Throttled];
/// The pushed series on the page. The instances with the latest pushes come first.
const PUSHED_SERIES_MAX: usize = 20_000;

type Family = (&'static str, MetricType, &'static str, fn(&Client) -> f64);

#[rustfmt::skip]
const FAMILIES: [Family; 6] = [
    ("tidemark_client_bytes_in_total", MetricType::Counter, "Bytes of the client's requests.", |it| it.meter.total.bytes_in as f64),
    ("tidemark_client_bytes_out_total", MetricType::Counter, "Bytes of the responses to the client.", |it| it.meter.total.bytes_out as f64),
    ("tidemark_client_requests_total", MetricType::Counter, "Requests of the client.", |it| it.meter.total.requests as f64),
    ("tidemark_client_errors_total", MetricType::Counter, "Responses to the client that have an error.", |it| it.meter.total.errors as f64),
    ("tidemark_client_throttled_seconds_total", MetricType::Counter, "Time for which quotas have muted the client's connections.", |it| it.meter.total.throttled_ms as f64 / 1e3),
    ("tidemark_client_connections", MetricType::Gauge, "Open connections of the client.", |it| it.connections as f64),
];

pub(super) fn write_traffic(text: &mut MetricsWriter, context: &Context) {
    let now = context.now();
    let table = context.diagnostics.connections.clients(now);
    let all = Vec::from_iter(table.iter().filter_map(|(user, id, client)| Some((user, id?, client))));
    let mut rates = Vec::from_iter(all.iter().map(|it| it.2.meter.rates(LoadWindow::Long, now)).enumerate());
    let mut busiest = BTreeSet::new();
    for order in ORDERS {
        rates.sort_by(|a, b| b.1.of(order).total_cmp(&a.1.of(order)));
        busiest.extend(rates.iter().take(CLIENTS_PER_ORDER).map(|(at, _)| *at));
    }
    for (name, kind, help, value) in FAMILIES {
        text.family(name, kind, help);
        for (user, client_id, client) in busiest.iter().map(|at| all[*at]) {
            text.sample(name, &[("user", user), ("client_id", client_id)], value(client));
        }
    }
}

/// A client chooses only labels, so it cannot imitate a metric of the broker.
pub(super) fn write_pushed(text: &mut MetricsWriter, context: &Context) {
    let (mut instances, mut series) = (context.telemetry.pushed(context.now()), 0);
    instances.retain(|(_, _, instance)| {
        series += instance.metrics.len();
        series <= PUSHED_SERIES_MAX
    });
    let families = [
        ("tidemark_client_telemetry_value", MetricType::Gauge, "A value that a client instance has pushed."),
        (
            "tidemark_client_telemetry_total",
            MetricType::Counter,
            "A total that a client instance has pushed.",
        ),
    ];
    for (family, kind, help) in families {
        text.family(family, kind, help);
        for (user, id, instance) in &instances {
            let id = id.to_string();
            for metric in instance.metrics.iter().filter(|it| it.is_total == (kind == MetricType::Counter)) {
                let mut labels = vec![("user", &**user), ("client_id", &instance.client_id)];
                labels.extend([("client_instance_id", &*id), ("name", &metric.name)]);
                labels.extend(metric.labels.iter().map(|(label, value)| (&**label, &**value)));
                text.sample(family, &labels, metric.value);
            }
        }
    }
}
